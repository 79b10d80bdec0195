using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// A copy of a peer's message that <see cref="Rows.ReplicaRequests"/> cannot handle yet, because it waits for a disk
/// read, log space, a newer cluster map, or a transaction (write batch) that has locked its key. When it resumes, the
/// message is handled again from the start.
/// </summary>
internal sealed class ParkedMessage(ShardForRows shard, ushort from, in PeerMessage message) : IBatchWaiter
{
    private readonly PeerMessageKind _kind = message.Kind;
    private readonly ushort _partition = message.Partition;
    private readonly ulong _epoch = message.Epoch;

    // A message that waits for log space may be parked again many times a second, so it keeps its first copy.
    private readonly byte[] _body =
        shard.ReplicaRequests.ResumedBody is { } body && message.Body == body ? body : message.Body.ToArray();

    /// <summary>
    /// The transfer of a large value's chunks that the message waits for, if any. A transfer can take minutes, so the
    /// message is not retried until it ends.
    /// </summary>
    public ChunkFetch? Transfer { get; init; }

    /// <summary>The key for which the message counts in <see cref="ReplicaRequests.StalledEdits"/>, if any.</summary>
    public ulong? StalledKeyHash { get; init; }

    private PeerMessage Message => new(_kind, _partition, _epoch, _body);

    /// <summary>Drops the message after its wait has timed out. The sender no longer expects an answer.</summary>
    public void GiveUp()
    {
        Unpark();
        shard.ReplicaRequests.OnDropped(Message);
    }

    public void Resume(ColdRead? finished)
    {
        if (Transfer is { IsTransferring: true } && Transfer.DelaysMessagesFrom(from))
        {
            shard.Park(this, null); // until the next tick
            return;
        }
        Unpark();
        shard.ReplicaRequests.ResumedBody = _body;
        shard.ReplicaRequests.Handle(from, Message, finished);
        shard.ReplicaRequests.ResumedBody = null;
        shard.PeerContacts.OnMessageFrom(from, Message); // records when this peer's last message was handled
    }

    private void Unpark()
    {
        shard.ReplicaRequests.ParkedCount--;
        if (StalledKeyHash is { } hash && --shard.ReplicaRequests.StalledEdits[hash] == 0)
            shard.ReplicaRequests.StalledEdits.Remove(hash);
    }
}
