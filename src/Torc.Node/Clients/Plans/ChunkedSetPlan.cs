using System.Text;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Plans;

/// <summary>
/// Runs SET and its variants for a value that is too large for one log record. The client's node first sends the
/// value's chunks to the replicas, a few at a time. An ordinary write of the <see cref="ChunkManifest"/>, which lists
/// the chunks, then replaces the key's value atomically.
/// </summary>
internal sealed class ChunkedSetPlan : CommandPlan
{
    private readonly List<ChunkId> _chunks = [];
    private int _sentBytes, _inFlightMax;
    private bool _isWriting; // all chunks are stored, and the manifest is being written

    /// <summary>
    /// Checks a command that may not fit into a log record, and marks it to run as this plan if it is a large SET. If
    /// an argument is too large to be stored at all, writes the error and returns false.
    /// </summary>
    public static bool TryAdmit(Session session, Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        Shard shard = session.Node.Shards[0];
        bool isPlainClientCommand = request is { CommandSequence: > 0, RequestId.IsNone: true, NeedsTransaction: false }
            && session.MultiQueue is null;
        bool isLong = isPlainClientCommand && ValueAt(request) > 0
            && shard.Chunks.BytesMaxOf(arguments[1]) > shard.RecordBytesMax;
        for (int at = 1; at < arguments.Count; at++)
        {
            int bytesMax = isLong && at == ValueAt(request) ? shard.Chunks.BytesMaxOf(arguments[1]) : shard.RecordBytesMax;
            if (arguments[at].Length <= bytesMax)
                continue;
            reply.LimitError(
                $"ERR argument too long: {arguments[at].Length} bytes are over the limit of {bytesMax} bytes, "
                + "which segment-bytes sets. Only SET and its variants accept more than half a segment, "
                + "and only outside MULTI and scripts");
            return false;
        }
        if (isLong && arguments[ValueAt(request)].Length + arguments[1].Length > session.Node.SingleRecordCommandBytes)
            request.Kind = CommandKind.Plan;
        return true;
    }

    public override void Start(PlanContext context)
    {
        _inFlightMax = ChunkCommand.InFlightMaxFor(context.Session, isWriting: true);
        Advance(context);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        bool isError = ReplyReader.IsError(reply);
        if (!_isWriting && !isError)
        {
            Advance(context);
            return;
        }
        if (!isError && context.Call.Spec.SetForm!.RepliesWithInteger)
            context.Reply.Integer(ReplyReader.IsNull(reply) ? 0 : 1);
        else
            context.Reply.Write(reply);
        context.Finish();
    }

    /// <summary>
    /// Returns the index of the value argument, or 0 if the command is not SET or a variant. Only those commands have a
    /// SetForm, which describes their arguments and reply.
    /// </summary>
    private static int ValueAt(Request request) => request.Spec.SetForm?.ValueAt ?? 0;

    private void Advance(PlanContext context)
    {
        ReadOnlySpan<byte> value = context.Arguments[ValueAt(context.Call)];
        for (; _sentBytes < value.Length && context.Outstanding < _inFlightMax; _sentBytes += _chunks[^1].Length)
        {
            ReadOnlySpan<byte> chunk = context.Session.Node.Shards[0].Chunks.Splitter.FirstChunk(value[_sentBytes..]);
            _chunks.Add(ChunkId.Of(chunk));
            ChunkCommand.Issue(
                context, context.Databases.StorageIdOf(context.Call.Keyspace), context.Arguments[1],
                _chunks[^1], chunk);
        }
        _isWriting = context.Outstanding == 0;
        if (_isWriting)
            Write(context);
    }

    private void Write(PlanContext context)
    {
        using ByteWriter summary = new(), manifest = new();
        // A manifest begins with a row header. Its version is a placeholder, because the write assigns the real one.
        RowWriter.BeginValue(summary, new Version(1, 0), RowKind.String, expiryMs: 0);
        // The chunks form the checkpoint (a complete copy of the value), and there is no journal of later edits yet.
        new ChunkManifest().WithCheckpoint([], _chunks, journalBytes: 0)
            .WriteManifest(manifest, summary.Written, _sentBytes);
        Request request = context.NewRequest(InternalCommands.SetChunked);
        request.Arguments.Add(context.Arguments[1]);
        request.Arguments.Add(manifest.Written);
        if (context.Call.Spec.SetForm!.Option is { Length: > 0 } option)
            request.Arguments.Add(Encoding.ASCII.GetBytes(option));
        for (int at = 2; at < context.Arguments.Count; at++)
        {
            if (at != ValueAt(context.Call))
                request.Arguments.Add(context.Arguments[at]);
        }
        context.Issue(request);
    }
}
