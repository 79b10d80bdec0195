using Torc.Commands.Collections;
using Torc.Commands.Streaming;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings.Bits;

/// <summary>BITOP: combines strings bit by bit.</summary>
internal static class BitCombinationCommand
{
    private const int DestinationAt = 2;
    private const int SourcesAt = 3;

    public static IEnumerable<CommandSpec> Specs =>
    [
        BitCommands.Family.Plan("bitop", -4, "2.6.0",
            "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]",
            static () => new Plan(), new KeyPositions(2, -1, 1), ["OW update", "RO access"],
            "Combines strings bit by bit and writes the result to destkey. Shorter strings are padded with zeros.",
            isWrite: true, check: Check) with
        {
            EventsOfPlan = static _ => [new("set", KeyAt: DestinationAt)],
            IsTransaction = static _ => true,
            LongCommand = RunLong,
        },
    ];

    private static bool Check(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> name = request.Arguments[1];
        BitOperator operation = BitOperation.OperatorOf(name);
        int sources = request.Arguments.Count - SourcesAt;
        if (operation == BitOperator.Unknown)
            reply.Error(CommandErrors.Syntax);
        else if (BitOperation.ComparesFirstWithRest(operation) && sources < 2)
            reply.Error($"ERR BITOP {name.Text().ToUpperInvariant()} must be called with at least two source keys.");
        else if (operation == BitOperator.Not && sources != 1)
            reply.Error("ERR BITOP NOT must be called with a single source key."u8);
        else
            return true;
        return false;
    }

    /// <summary>Continues a command that has a long source, by combining its sources piece by piece.</summary>
    private static IEnumerable<PlanStep> RunLong(PlanSteps steps, IReadOnlyList<byte[]> parts)
    {
        CollectionSource[] sources = [.. parts.Select(part => new CollectionSource(steps, part))];
        if (Array.Exists(sources, static source => source.Kind is not (RowKind.None or RowKind.String)))
            yield return steps.Fail(CommandErrors.WrongType);
        var bits = new CombinedBits(
            BitOperation.OperatorOf(steps.Context.Arguments[1]),
            Array.ConvertAll(sources, static source => source.Elements));
        var upload = new ValueUpload(steps, DestinationAt, RowKind.String);
        yield return PlanStep.Run(upload.FromBytes(bits));
        using var reply = new ByteWriter();
        reply.Integer(bits.Length);
        steps.Write = new PreparedWrite(DestinationAt, upload.ToValue(), reply.Written.ToArray())
        {
            Sources = CollectionSource.VersionsOf(sources, SourcesAt),
        };
    }

    private sealed class Plan : CollectionsPlan
    {
        protected override void AddSources(CommandBuffer arguments, List<int> sources) =>
            sources.AddRange(Enumerable.Range(SourcesAt, arguments.Count - SourcesAt));

        protected override void AskForSource(PlanContext context, ReadOnlySpan<byte> key) =>
            CollectionSource.AskForString(context, key);

        protected override void Combine(PlanContext context, FetchedValue?[] rows)
        {
            if (!CheckTypes(context, rows, RowKind.String))
                return;
            var result = new byte[rows.Max(static row => row is null ? 0 : row.Value.Length)];
            BitOperation.Combine(
                BitOperation.OperatorOf(context.Arguments[1]), rows.Length,
                index => rows[index] is { } row ? row.Value : default, result);
            Store(context, DestinationAt, RowKind.String, result, result.Length);
        }
    }
}
