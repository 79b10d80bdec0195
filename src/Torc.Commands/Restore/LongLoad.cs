using Torc.Commands.Types;
using Torc.Core.Cells;
using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Large;
using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;

namespace Torc.Commands.Restore;

/// <summary>
/// <c>TORC.RESTORE LONG key head piece…</c>. The receiving node joins the pieces a few at a time, and another thread
/// validates and splits the value. A value that needs chunks is then written like a <see cref="LongSet"/>.
/// </summary>
internal sealed class LongLoad : CommandPlan
{
    private const int KeyAt = 2, HeadAt = 3, PiecesAt = 4;
    private const int StepBytes = 4 << 20;

    private readonly List<ChunkId> _parts = [];
    private IEnumerator<bool> _steps = null!;
    private ValueHead _head;
    private byte[] _value = [];
    private bool _isRight;

    /// <summary>The length of the value's header, which precedes the content that is stored in chunks.</summary>
    private int HeaderBytes => ValuePatch.HeaderBytesOf(_head.Kind, _value);

    public override void Start(PlanContext context)
    {
        _steps = Run(context).GetEnumerator();
        GoOn(context);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (ReplyReader.IsError(reply))
        {
            context.Reply.Write(reply);
            context.Finish();
        }
        else if (context.Outstanding == 0)
        {
            GoOn(context);
        }
    }

    private void GoOn(PlanContext context)
    {
        if (!_steps.MoveNext())
            context.Finish();
    }

    /// <summary>The command's steps as a coroutine, which yields to wait for all its outstanding requests.</summary>
    private IEnumerable<bool> Run(PlanContext context)
    {
        CommandBuffer arguments = context.Arguments;
        Shard limits = context.Session.Node.Shards[0];
        int length = Enumerable.Range(PiecesAt, arguments.Count - PiecesAt).Sum(at => arguments[at].Length);
        if (!ValueHead.TryRead(arguments[HeadAt], out _head))
        {
            context.Reply.Error(RestoreCommands.HeadError);
            yield break;
        }
        _value = GC.AllocateUninitializedArray<byte>(length);
        for (int at = PiecesAt, filled = 0; at < arguments.Count;)
        {
            for (int start = filled; at < arguments.Count && filled - start < StepBytes; filled += arguments[at++].Length)
                arguments[at].CopyTo(_value.AsSpan(filled));
            TaskCommand.Pause(context);
            yield return true;
        }
        int partedBytesMax = Math.Min(limits.Chunks.BytesMaxOf(arguments[KeyAt]), _head.Kind == RowKind.String ? RespLimits.RefusedBulkBytesMax : int.MaxValue);
        bool keepsSiblings = context.Session.View.Map!.Keyspaces[context.Call.Keyspace].Policy == KeyspacePolicy.Siblings;
        bool isInParts = !keepsSiblings && _head.MayBeInParts(_value) && length >= limits.Chunks.BytesMin
            && length <= partedBytesMax && partedBytesMax > limits.RecordBytesMax;
        if (!isInParts && length + arguments[KeyAt].Length > limits.RecordBytesMax)
        {
            context.Reply.Error($"ERR a value of {length} bytes is too large for this cluster's segment-bytes; restore "
                + "into a cluster whose segments are at least as large as those of the backup");
            yield break;
        }
        Chunker? cutter = isInParts ? limits.Chunks.Splitter : null;
        TaskCommand.Pause(context, () => CheckAndCut(cutter));
        yield return true;
        if (!_isRight)
        {
            context.Reply.Error(RestoreCommands.ValueError);
            yield break;
        }
        if (DataTypes.Find(_head.Kind)?.CheckClusterLevel(context.Call, _value, context.Reply) == false)
            yield break;
        for (int next = 0, offset = HeaderBytes; next < _parts.Count;)
        {
            for (; next < _parts.Count && context.Outstanding < ChunkCommand.InFlightMax; offset += _parts[next++].Length)
                ChunkCommand.Issue(context, context.Databases.PlaceOf(context.Call.Keyspace), arguments[KeyAt],
                    _parts[next], _value.AsSpan(offset, _parts[next].Length));
            yield return true;
        }
        context.Issue(isInParts ? OfStub(context) : OfValue(context));
        yield return true;
        context.Reply.Ok();
    }

    private void CheckAndCut(Chunker? cutter)
    {
        _isRight = _head.Takes(_value);
        if (!_isRight || cutter is null)
            return;
        for (int offset = HeaderBytes; offset < _value.Length; offset += _parts[^1].Length)
            _parts.Add(ChunkId.Of(cutter.Value.First(_value.AsSpan(offset))));
    }

    private Request OfValue(PlanContext context)
    {
        Request request = context.NewRequest(RestoreCommands.Load);
        request.Arguments.Add(context.Arguments[KeyAt]);
        request.Arguments.Add(context.Arguments[HeadAt]);
        request.Arguments.Add(_value);
        return request;
    }

    private Request OfStub(PlanContext context)
    {
        using ByteWriter summary = new(), stub = new();
        byte[] header = _value[..HeaderBytes];
        RowWriter.Value(summary, new Version(1, 0), _head.Kind, header, deadlineMs: 0);
        new ChunkManifest().With(header, _parts, journalBytes: 0).WriteStub(stub, summary.Written, _value.Length - header.Length);
        Request request = context.NewRequest(InternalCommands.Put);
        request.Arguments.Add(context.Arguments[KeyAt]);
        NumberArgument.Add(request.Arguments, (ulong)((int)_head.Kind + InternalCommands.ManifestKind));
        request.Arguments.Add(stub.Written);
        NumberArgument.Add(request.Arguments, (ulong)_head.DeadlineMs);
        return request;
    }
}
