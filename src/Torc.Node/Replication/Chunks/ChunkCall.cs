using Torc.Core.Rows.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// One <see cref="ChunkCommand"/> to another node, which fetches or stores a chunk of a large value. It resumes its
/// <see cref="PendingIo"/>, the shard's suspended task, when the node answers, fails or times out.
/// </summary>
internal sealed class ChunkCall : Operation
{
    private readonly PendingIo _task;
    private readonly ushort _node;

    public ChunkCall(
        PendingIo task, ushort node, IChunkStore store, ChunkId chunk, ReadOnlySpan<byte> bytes = default,
        ChunkFlags flags = ChunkFlags.None)
        : base(task.Shard)
    {
        Shard = task.Shard;
        (_task, _node) = (task, node);
        var request = new Request { Kind = CommandKind.Chunk };
        request.Arguments.Add(ChunkCommand.NameBytes);
        // A large collection's B-tree nodes are transferred like chunks. store.Owner.Key is the value's key.
        flags |= store.HoldsTreeNodes ? ChunkFlags.TreeNode : ChunkFlags.None;
        ChunkCommand.Add(request.Arguments, store.Owner.Key.Keyspace, store.Owner.Key.Key, chunk, flags, bytes);
        request.RouteByKey(1, Shard.View.Map!);
        Shard.Operations.Add(this, Shard.Deadline(Shard.Options.OperationTimeoutMs));
        ForwardMessage.Write(Shard.Outbox.Immediate(node), Id, request);
        request.Arguments.Dispose();
    }

    private ShardForChunks Shard { get; }

    public bool IsOver { get; private set; }

    /// <summary>The chunk that the node returned, or null.</summary>
    public byte[]? Bytes { get; private set; }

    /// <summary>Returns the key's other replicas that are up, nearest first.</summary>
    public static ushort[] OtherLiveReplicasOf(ChunkOwner owner) =>
    [
        .. owner.Shard.View.Map!.MembersOf(owner.Key.Partition).ToArray()
        .Where(node => node != owner.Shard.View.Self && owner.Shard.View.IsUp(node))
        .OrderBy(node => owner.Shard.View.PeerOf(node)!.Distance),
    ];

    /// <summary>Requests a chunk from all replicas that the task may wait for, and waits until they reply.</summary>
    public static IEnumerable<PendingIoWait> AskEveryPeer(
        PendingIo task, IChunkStore store, ChunkId chunk, ChunkFlags flags = ChunkFlags.None)
    {
        ChunkCall[] calls = [.. OtherLiveReplicasOf(store.Owner).Where(task.MayWaitFor)
            .TakeWhile(_ => !task.Shard.Operations.IsFull)
            .Select(peer => new ChunkCall(task, peer, store, chunk, flags: flags))];
        while (Array.Exists(calls, static call => !call.IsOver))
            yield return PendingIoWait.ForPeers;
    }

    public override void OnForwardReply(ushort from, in ForwardReply reply)
    {
        if (from != _node)
            return;
        Bytes = reply.Reply.StartsWith("$"u8) ? ReplyReader.BulkOf(reply.Reply).ToArray() : null;
        OnTimeout();
    }

    public override void OnPeerDown(ushort node)
    {
        if (node == _node)
            OnTimeout();
    }

    /// <summary>
    /// Ends the call and resumes the task. This also runs after a reply, and when the node goes down.
    /// </summary>
    public override void OnTimeout()
    {
        Unregister();
        IsOver = true;
        _task.Resume(null);
    }
}
