using Torc.Commands.Types;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;

namespace Torc.Commands.Restore;

/// <summary>
/// <c>TORC.RESTORE LONG key head piece…</c> restores a value of any size. The head holds the value's type and expiry
/// time. The receiving node joins the pieces a few at a time, and another thread validates and splits the value. As for
/// a large SET (<see cref="ChunkedSetPlan"/>), any chunks are written first, and then the manifest that lists them.
/// </summary>
internal sealed class LargeValueLoad : CommandPlan
{
    private const int KeyAt = 2, HeadAt = 3, PiecesAt = 4;
    private const int StepBytes = 4 << 20;

    private readonly List<ChunkId> _chunks = [];
    private IEnumerator<bool> _steps = null!;
    private ValueHead _head;
    private byte[] _value = [];
    private bool _isValid;

    /// <summary>The length of the value's header, which precedes the content that is stored in chunks.</summary>
    private int HeaderBytes => ValuePatch.HeaderBytesOf(_head.Kind, _value);

    public override void Start(PlanContext context)
    {
        _steps = Run(context).GetEnumerator();
        Resume(context);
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
            Resume(context);
        }
    }

    private void Resume(PlanContext context)
    {
        if (!_steps.MoveNext())
            context.Finish();
    }

    /// <summary>The command's steps as a coroutine, which yields to wait for all its outstanding requests.</summary>
    private IEnumerable<bool> Run(PlanContext context)
    {
        CommandBuffer arguments = context.Arguments;
        Shard shard = context.Session.Node.Shards[0];
        int length = Enumerable.Range(PiecesAt, arguments.Count - PiecesAt).Sum(at => arguments[at].Length);
        if (!ValueHead.TryRead(arguments[HeadAt], out _head))
        {
            context.Reply.Error(RestoreCommands.InvalidHeaderError);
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
        int chunkedBytesMax = Math.Min(shard.Chunks.BytesMaxOf(arguments[KeyAt]), _head.Kind == RowKind.String ? RespLimits.BulkBytesHardMax : int.MaxValue);
        bool keepsSiblings = context.Session.View.Map!.Keyspaces[context.Call.Keyspace].Policy == KeyspacePolicy.Siblings;
        bool isChunked = !keepsSiblings && _head.MayBeChunked(_value) && length >= shard.Chunks.BytesMin
            && length <= chunkedBytesMax && chunkedBytesMax > shard.RecordBytesMax;
        if (!isChunked && length + arguments[KeyAt].Length > shard.RecordBytesMax)
        {
            context.Reply.Error($"ERR a value of {length} bytes is too large for this cluster's segment-bytes; restore "
                + "into a cluster whose segments are at least as large as those of the backup");
            yield break;
        }
        Chunker? chunker = isChunked ? shard.Chunks.Splitter : null;
        TaskCommand.Pause(context, () => ValidateAndSplit(chunker));
        yield return true;
        if (!_isValid)
        {
            context.Reply.Error(RestoreCommands.InvalidValueError);
            yield break;
        }
        if (DataTypes.Find(_head.Kind)?.CheckClusterLevel(context.Call, _value, context.Reply) == false)
            yield break;
        for (int next = 0, offset = HeaderBytes; next < _chunks.Count;)
        {
            for (; next < _chunks.Count && context.Outstanding < ChunkCommand.InFlightMax; offset += _chunks[next++].Length)
                ChunkCommand.Issue(context, context.Databases.StorageIdOf(context.Call.Keyspace), arguments[KeyAt],
                    _chunks[next], _value.AsSpan(offset, _chunks[next].Length));
            yield return true;
        }
        context.Issue(isChunked ? ManifestRequest(context) : ValueRequest(context));
        yield return true;
        context.Reply.Ok();
    }

    private void ValidateAndSplit(Chunker? chunker)
    {
        _isValid = _head.IsValidValue(_value);
        if (!_isValid || chunker is null)
            return;
        for (int offset = HeaderBytes; offset < _value.Length; offset += _chunks[^1].Length)
            _chunks.Add(ChunkId.Of(chunker.Value.FirstChunk(_value.AsSpan(offset))));
    }

    private Request ValueRequest(PlanContext context)
    {
        Request request = context.NewRequest(RestoreCommands.Load);
        request.Arguments.Add(context.Arguments[KeyAt]);
        request.Arguments.Add(context.Arguments[HeadAt]);
        request.Arguments.Add(_value);
        return request;
    }

    private Request ManifestRequest(PlanContext context)
    {
        using ByteWriter summary = new(), manifest = new();
        byte[] header = _value[..HeaderBytes];
        RowWriter.Value(summary, new Version(1, 0), _head.Kind, header, expiryMs: 0);
        new ChunkManifest().WithCheckpoint(header, _chunks, journalBytes: 0).WriteManifest(manifest, summary.Written, _value.Length - header.Length);
        Request request = context.NewRequest(InternalCommands.Put);
        request.Arguments.Add(context.Arguments[KeyAt]);
        NumberArgument.Add(request.Arguments, (ulong)((int)_head.Kind + InternalCommands.ManifestKind));
        request.Arguments.Add(manifest.Written);
        NumberArgument.Add(request.Arguments, (ulong)_head.ExpiryMs);
        return request;
    }
}
