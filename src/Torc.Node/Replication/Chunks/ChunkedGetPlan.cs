using System.Text;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// GET for a string that is longer than a log record. The coordinator returns only the chunk manifest. The client's
/// node then fetches the chunks, which later writes cannot change, and sends the string in slices, yielding to other
/// work after each. This keeps the event loop responsive and every peer message short. Nothing is sent until all chunks
/// have arrived, because an error could not be reported in the middle of the reply.
/// </summary>
internal sealed class ChunkedGetPlan : CommandPlan
{
    private const int SliceBytes = 256 * 1024;

    /// <summary>
    /// Limits the sending rate, because this class cannot see how much output the client has yet to read.
    /// </summary>
    private const int BytesPerMicroMax = 512;

    /// <summary>The bytes that are sent before that limit applies.</summary>
    private const int HeadStartBytes = 8 << 20;

    private readonly FetchedString _text;
    private readonly Queue<ChunkId> _chunks;
    private readonly Dictionary<int, ByteWriter> _received = []; // chunks that arrived out of order
    private readonly Queue<int> _asked = []; // the numbers of the requests whose chunks are not appended yet
    private int _sent, _inFlightMax;
    private long _nextSliceMicros;

    public ChunkedGetPlan(ReadOnlySpan<byte> manifest)
    {
        // The manifest is an encoded row. Decoding needs a version, but any valid one will do.
        Check.That(RowView.TryDecode(new Version(1, 0), manifest, out RowView row));
        var large = (LargeRow)row.Large!;
        _text = new FetchedString(large);
        _chunks = new Queue<ChunkId>(large.Manifest!.AllChunks);
    }

    /// <summary>The error for a multi-step command that reads such a string in one of its steps.</summary>
    public static ReadOnlySpan<byte> TooLongError =>
        "-ERR the value is too long for this command; read it with GET or GETRANGE\r\n"u8;

    public static bool AppliesTo(ShardCore shard, Request request, in RowView row) =>
        row.IsChunked && row.Length > shard.RecordBytesMax && row.Kind == RowKind.String
        && request.Spec.Has(CommandTraits.ReturnsString);

    /// <summary>Like <see cref="ReadContext.Run"/>, but answers a long string with its manifest.</summary>
    public static PageFaultException? Read(ShardCore shard, in ReadContext context, in PageFaults faults)
    {
        if (context.Row.Large is null || !context.IsLive || !AppliesTo(shard, context.Request, context.Row))
            return context.Run(faults);
        context.Reply.Write(context.Row.Encoded);
        return null;
    }

    // Other commands of the connection may run at the same time.
    public override bool IsExclusive(CommandBuffer arguments) => false;

    public override void Start(PlanContext context) => Advance(context);

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_asked.Count > 0 && ReplyReader.IsError(reply))
        {
            End(context, reply);
            return;
        }
        if (_asked.TryPeek(out int next) && next == part)
        {
            _text.Append(ReplyReader.BulkOf(reply));
            _asked.Dequeue();
        }
        else if (_asked.Count > 0)
        {
            _received.Add(part, new ByteWriter(reply.Length));
            _received[part].Write(ReplyReader.BulkOf(reply));
        }
        for (; _asked.TryPeek(out int first) && _received.Remove(first, out ByteWriter? bytes); _asked.Dequeue())
        {
            _text.Append(bytes.Written);
            bytes.Dispose();
        }
        Advance(context);
    }

    private static void End(PlanContext context, ReadOnlySpan<byte> reply)
    {
        context.Reply.Write(reply);
        context.Finish();
    }

    /// <summary>
    /// Fetches or sends the next piece. The work starts only when all earlier replies have been sent, so that a
    /// connection has at most one long string in memory.
    /// </summary>
    private void Advance(PlanContext context)
    {
        // A muted client has turned replies off with CLIENT REPLY, so there is no need to fetch the value.
        if (context.Call.IsMuted)
            End(context, "+OK\r\n"u8);
        else if (context.Session.IsNextToReply(context.Call))
            FetchOrSend(context);
        if (context.Finished || context.Outstanding > 0)
            return;
        bool isSliceDue = _sent > 0 && context.Session.Now.MonotonicMicros >= _nextSliceMicros;
        Request pause = context.NewRequest(isSliceDue ? InternalCommands.Yield : InternalCommands.AwaitTick);
        context.IssueToPartition(pause, context.Call.Partition);
    }

    private void FetchOrSend(PlanContext context)
    {
        if (_inFlightMax == 0)
            _inFlightMax = ChunkCommand.InFlightMaxFor(context.Session, isWriting: false);
        while (_asked.Count < _inFlightMax && _chunks.TryDequeue(out ChunkId chunk))
            _asked.Enqueue(ChunkCommand.Issue(context, context.Call.Keyspace, context.Arguments[1], chunk));
        if (_asked.Count > 0)
            return;
        if (_sent == 0 && !_text.TryEnd())
        {
            End(context, "-DAMAGED the chunks of this value are inconsistent; write the key again to replace it\r\n"u8);
            return;
        }
        ByteWriter output = context.Session.Output;
        if (_sent == 0)
        {
            output.Write(Encoding.ASCII.GetBytes($"${_text.Length}\r\n"));
            context.Reply.Write("\r\n"u8);
            _nextSliceMicros = context.Session.Now.MonotonicMicros - HeadStartBytes / BytesPerMicroMax;
        }
        int slice = Math.Min(SliceBytes, _text.Length - _sent);
        _text.CopyTo(_sent, output.GetSpan(slice)[..slice]);
        output.Advance(slice);
        context.Session.Login.Throttle?.ChargeBytes(slice, context.Session.Now);
        _sent += slice;
        context.StreamedBytes = _sent;
        _nextSliceMicros += slice / BytesPerMicroMax;
        // Until the last slice, queue pub/sub messages after the final CRLF, so that they cannot split the string.
        context.Session.Broker.DeferredPushBuffer = _sent < _text.Length ? context.Reply : null;
        if (_sent < _text.Length)
            return;
        _text.Release();
        context.Finish();
    }
}
