using Torc.Commands.Json;
using Torc.Commands.Json.Fragments;
using Torc.Commands.Streaming;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Dumps;

/// <summary>
/// RESTORE of a long payload. The client's node converts it and sends the value's chunks or tree nodes to the replicas,
/// and a short transaction then stores the value. The errors and their order are those of the ordinary handler.
/// </summary>
internal sealed class LongRestore(PlanSteps steps)
{
    private const int KeyAt = 1;

    private ValueUpload? _upload;

    private CommandBuffer Arguments => steps.Context.Arguments;

    private ReadOnlySpan<byte> Payload => Arguments[DumpCommands.PayloadAt];

    private TorcNode Node => steps.Context.Session.Node;

    private Instant Now => steps.Context.Session.View.Clock.Correct(steps.Context.Session.Now);

    public IEnumerable<PlanStep> Run()
    {
        DumpCommands.TryParse(Arguments, out DumpCommands.Options options);
        if (!options.Replaces)
            yield return FailIfKeyExists();
        if (DumpCommands.TryParseTtl(Arguments, Now, out long ttlMs) is { } error)
            yield return steps.Fail(error);
        bool isIntact = false, refusesUnknownVersions = steps.Options.Commands.RefusesUnknownRdbVersions;
        yield return steps.Yield(() => isIntact = DumpCommands.TryOpen(Payload, 0, refusesUnknownVersions, out _));
        if (!isIntact)
            yield return steps.Fail(DumpCommands.BadChecksumError);
        if (ValueDump.TypeOf(Payload) is not { } type)
            yield return steps.Fail(DumpCommands.MalformedError(Payload));
        else
            yield return PlanStep.Run(
                DumpedElements.CanRead((DumpType)Payload[0]) ? LoadElements(type) : LoadValue(type));
        long expiryMs = options.IsAbsolute || ttlMs == 0 ? ttlMs : Now.LatestMs + ttlMs;
        bool isExpired = expiryMs != 0 && expiryMs <= Now.EarliestMs;
        if (isExpired && !options.Replaces)
        {
            steps.Context.Reply.Ok();
            yield break;
        }
        FetchedValue value = isExpired ? new FetchedValue(RowKind.None, default) : _upload!.ToValue(expiryMs);
        steps.Write = new PreparedWrite(KeyAt, value, "+OK\r\n"u8.ToArray())
        {
            ExistsReply = options.Replaces ? null : [(byte)'-', .. DumpCommands.BusyKeyError, .. "\r\n"u8],
        };
    }

    private PlanStep FailIfKeyExists()
    {
        Request request = steps.Context.NewRequest(InternalCommands.ReadMetadata);
        request.Arguments.Add(Arguments[KeyAt]);
        return steps.Await(steps.Context.Issue(request), reply =>
        {
            if (steps.Succeeds(reply) && !ReplyReader.IsNull(reply))
                steps.Fail(DumpCommands.BusyKeyError);
        });
    }

    private IEnumerable<PlanStep> LoadElements(DataType type)
    {
        _upload = new ValueUpload(steps, KeyAt, type.Kind);
        // A node without files sorts in memory, so it must stop before the upload would find the value too large.
        long bytesMax =
            Node.Shards[0].IsPersistent ? long.MaxValue : Node.Shards[0].Chunks.BytesMaxOf(Arguments[KeyAt]);
        IPieceSource elements = new DumpedElements(steps, type.Kind, bytesMax);
        if (!type.Kind.IsPlainList())
            elements = new SortedPieces(steps, elements, type.Kind, ElementOrder.ByName)
            {
                DuplicateError = DumpCommands.BadDataError,
            };
        yield return PlanStep.Run(type.Kind == RowKind.SortedSet
            ? _upload.FromElements(new SortedPieces(steps, elements, type.Kind, ElementOrder.ByScore), names: elements)
            : _upload.FromElements(elements));
        if (_upload.Count == 0)
            yield return steps.Fail(DumpCommands.BadDataError);
    }

    /// <summary>Converts the payload in one piece, which takes several times its size in memory.</summary>
    private IEnumerable<PlanStep> LoadValue(DataType type)
    {
        int recordBytes = Node.Shards[0].RecordBytesMax, indexedBytesMin = Node.Shards[0].Store.LargeBytesMin;
        long bytesMax = type.Kind == RowKind.String ? RespLimits.BulkBytesHardMax
            : type is ModuleType && Payload.Length <= recordBytes ? recordBytes
            : Math.Clamp(
                Node.TransactionMemory.ValueBytesMax, recordBytes, Math.Max(RespLimits.BulkBytesHardMax, recordBytes));
        var value = new ByteWriter();
        bool isTooLong = Payload.Length > bytesMax, isValid = false;
        if (!isTooLong)
            yield return steps.Yield(() => isValid = TryConvert(value, bytesMax, indexedBytesMin, out isTooLong));
        FragmentShape shape = steps.Options.Commands.JsonFragments;
        if (isValid && !isTooLong && type.Kind == RowKind.Json && value.Length > shape.TextBytesMax)
        {
            type = DataTypes.Of(RowKind.JsonFragments);
            yield return steps.Yield(() => isTooLong = !JsonDocumentType.TryFragment(value, shape, 2 * bytesMax));
        }
        if (isTooLong)
        {
            yield return steps.Fail($"{CommandErrors.StringOverLimit}: RESTORE can create a value of this type with "
                + $"{bytesMax} bytes; use torc import, or raise maxmemory");
        }
        if (!isValid)
            yield return steps.Fail(DumpCommands.MalformedError(Payload));
        _upload = new ValueUpload(steps, KeyAt, type.Kind);
        yield return PlanStep.Run(_upload.FromValue(value.WrittenMemory, type.MayBeChunked(value.Written)));
        value.Dispose();
    }

    private bool TryConvert(ByteWriter value, long bytesMax, int indexedBytesMin, out bool isTooLong)
    {
        var dump = new DumpReader(Payload[..^DumpReader.FooterBytes], bytesMax);
        bool isValid = ValueDump.TryRead(ref dump, value, out RowKind kind);
        isTooLong = dump.IsTooLong || value.Length > bytesMax;
        if (!isValid || isTooLong || kind != RowKind.Hash || !ElementReader.HasExpiries(value.Written))
            return isValid;
        // A large hash with field TTLs needs its deadlines.
        var fields = new ElementTable(RowKind.Hash, value.Written.ToArray(), wallMs: 0);
        value.Clear();
        fields.Pack(value, isIndexed: fields.IndexedBytes() >= indexedBytesMin);
        fields.Dispose();
        return true;
    }
}
