// A row records the reply of each request, so that a retry can return it. A long reply, such as a large job, would make
// every later write of the row carry it. So the coordinator of a forwarded request sends such a reply to the other
// replicas, ahead of the write on the same link, and the row records only a reference to it. If the coordinator then
// fails to answer, the replica that runs the retry finds the reference, and has the reply in memory.
//
// A reference is itself a reply: the error that the client gets if no node can resolve it. It ends with a hash of the
// long reply, because different attempts of one request can have different replies.

using System.Text;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Paxos;

internal sealed class LongReplies(ShardCore shard)
{
    /// <summary>A longer reply gets no reference.</summary>
    private const int ReplyBytesMax = 4 << 20;

    /// <summary>
    /// The limit is for each coordinator, so that the others cannot push out the last replies of one that has failed.
    /// </summary>
    private const int BytesPerCoordinatorMax = 2 * ReplyBytesMax;

    private const int HashDigits = 16;

    private readonly SortedDictionary<ushort, Kept> _byCoordinator = [];

    private static ReadOnlySpan<byte> Prefix => "-TIMEOUT the write was applied, but its long reply was lost: "u8;

    public static bool IsReference(ReadOnlySpan<byte> reply) =>
        reply.Length == Prefix.Length + HashDigits + "\r\n".Length && reply.StartsWith(Prefix);

    public static byte[] ReferenceTo(ReadOnlySpan<byte> reply) =>
        [.. Prefix, .. Encoding.ASCII.GetBytes($"{StableHash.Hash64(reply):x16}\r\n")];

    public bool CanShare(Request request, int replyBytes) =>
        request is { Session: null, Owner: null, RequestId.HasTime: true } && replyBytes <= ReplyBytesMax
        && shard.View.Map is { Level: >= ClusterLevel.LongReplies };

    /// <summary>Call this before the write is sent. Returns the reference to record, or nothing.</summary>
    public ReadOnlySpan<byte> Share(Request request, ReadOnlySpan<byte> reply)
    {
        if (!CanShare(request, reply.Length))
            return default;
        ClusterMap map = shard.View.Map!;
        foreach (ushort node in map.MembersOf(request.Partition))
        {
            bool mayRunRetry = !request.HasLocalLevel || map.DataCenterOf(node) == map.DataCenterOf(shard.View.Self);
            if (node == shard.View.Self || !shard.View.IsUp(node) || !mayRunRetry)
                continue;
            PeerBuffer to = shard.Outbox.Immediate(node);
            ByteWriter body = to.Begin(PeerMessageKind.LongReply, request.Partition);
            body.WriteUInt16(request.RequestId.Node);
            body.WriteUInt64(request.RequestId.Number);
            body.Write(reply);
            to.End();
        }
        Keep(shard.View.Self, request.RequestId, reply);
        return ReferenceTo(reply);
    }

    public void Handle(ushort from, in PeerMessage message)
    {
        var body = new ByteReader(message.Body);
        var id = new RequestId(body.ReadUInt16(), body.ReadUInt64());
        if (body.Failed || body.Remaining is <= ReadModifyWriteOperation.RecordedReplyBytesMax or > ReplyBytesMax)
            shard.Emit(new(NodeEventKind.PeerRefused, message.Partition, Node: from, Detail: "malformed long reply"));
        else
            Keep(from, id, body.TakeRest());
    }

    /// <summary>Returns the long reply if this is a reference to one that is kept here, and otherwise null.</summary>
    public byte[]? Resolve(Request request, ReadOnlySpan<byte> reply) =>
        IsReference(reply) ? Find(request.RequestId, reply) : null;

    public void OnTick()
    {
        foreach (Kept kept in _byCoordinator.Count == 0 ? [] : _byCoordinator.Values.ToArray())
        {
            while (kept.Replies.TryPeek(out Entry oldest) && oldest.UntilMicros < shard.Now.MonotonicMicros)
                kept.DropOldest();
            if (kept.Replies.Count == 0)
                _byCoordinator.Remove(kept.Coordinator);
        }
    }

    private byte[]? Find(RequestId id, ReadOnlySpan<byte> reference)
    {
        foreach (Entry entry in _byCoordinator.Values.SelectMany(static kept => kept.Replies))
        {
            if (entry.Id == id && reference.SequenceEqual(ReferenceTo(entry.Reply)))
                return entry.Reply;
        }
        return null;
    }

    private void Keep(ushort coordinator, RequestId id, ReadOnlySpan<byte> reply)
    {
        if (!_byCoordinator.TryGetValue(coordinator, out Kept? kept))
            _byCoordinator.Add(coordinator, kept = new Kept(coordinator));
        kept.Bytes += reply.Length;
        while (kept.Bytes > BytesPerCoordinatorMax)
            kept.DropOldest();
        // A forwarding node gives up on a request after two timeouts.
        kept.Replies.Enqueue(new Entry(id, reply.ToArray(), shard.Deadline(2 * shard.Options.ForwardTimeoutMs)));
    }

    private readonly record struct Entry(RequestId Id, byte[] Reply, long UntilMicros);

    private sealed class Kept(ushort coordinator)
    {
        public ushort Coordinator => coordinator;

        public Queue<Entry> Replies { get; } = new();

        public int Bytes { get; set; }

        public void DropOldest() => Bytes -= Replies.Dequeue().Reply.Length;
    }
}
