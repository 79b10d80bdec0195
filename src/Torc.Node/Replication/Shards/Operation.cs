using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Storage;

namespace Torc.Node.Replication.Shards;

/// <summary>Work that waits for a disk read or for log space; see <see cref="ParkedOperations"/>.</summary>
internal interface IResumable
{
    /// <summary>Continues the work.</summary>
    /// <param name="finished">The disk read that has finished, or null after waiting for log space or a tick.</param>
    void Resume(ColdRead? finished);
}

/// <summary>
/// Work in progress that waits for peers, such as a quorum write or a repair exchange. The <see cref="OperationTable"/>
/// gives it an ID, and <see cref="PeerReplies"/> delivers the answers that carry this ID. The ID includes a generation,
/// so a late answer never counts for another operation in the same slot.
/// </summary>
/// <remarks>
/// An operation often replies in a later turn (batch of shard inputs) than the one in which it read or appended a
/// record. It therefore remembers the log offset past those records, and its reply is held back until the log is
/// durable up to that offset. So a local write can count toward a quorum at once, before it is on disk.
/// </remarks>
internal abstract class Operation(ShardCore shard)
{
    /// <summary>The size of the part of an operation that is prefetched before an answer is handled.</summary>
    public const int PrefetchBytes = 192;

    private long _logBarrier;

    public ulong Id { get; set; }

    /// <summary>
    /// Whether the operation is in the table, where answers and timeouts find it. An operation that finishes
    /// immediately is never added.
    /// </summary>
    public bool IsRegistered { get; set; }

    /// <summary>A sequence number that rises with each operation that is added to the table.</summary>
    public ulong Number { get; set; }

    public long DeadlineMicros { get; set; }

    /// <summary>The single-key request that this operation runs or has forwarded, if any.</summary>
    public virtual Request? KeyRequest => null;

    /// <summary>Prefetches the other objects that handling an answer will touch.</summary>
    public virtual void Prefetch()
    {
    }

    public virtual void OnWriteReply(ushort from, in WriteReply reply)
    {
    }

    public virtual void OnHintReply(ushort from, in HintReply reply)
    {
    }

    public virtual void OnReadReply(ushort from, in ReadReply reply)
    {
    }

    public virtual void OnScanReply(ushort from, in ScanReplyView reply)
    {
    }

    /// <summary>
    /// A peer has listed a range of its rows for a repair. The next two replies carry Merkle tree hashes.
    /// </summary>
    public virtual void OnListReply(ushort from, in ListReply reply)
    {
    }

    public virtual void OnTreeRootsReply(ushort from, in TreeRootsReply reply)
    {
    }

    public virtual void OnTreeNodesReply(ushort from, in TreeNodesReply reply)
    {
    }

    /// <summary>
    /// A peer has answered a step in agreeing on the timestamp up to which tombstones may be collected.
    /// </summary>
    public virtual void OnWatermarkReply(ushort from, in WatermarkReply reply)
    {
    }

    public virtual void OnForwardReply(ushort from, in ForwardReply reply)
    {
    }

    /// <summary>
    /// The shard has adopted a new map. An operation that counts replica answers must restart if its partition has
    /// changed.
    /// </summary>
    public virtual void OnMapChanged(ClusterMap previous, ClusterMap map)
    {
    }

    /// <summary>A peer has gone down, and will not answer.</summary>
    public abstract void OnPeerDown(ushort node);

    public abstract void OnTimeout();

    /// <summary>Called when the deadline has passed. By default, the operation times out.</summary>
    public virtual void OnDeadline() => OnTimeout();

    public virtual void OnTick()
    {
    }

    /// <summary>
    /// Records the log offset that the reply depends on. Call it after reading or writing the local replica if the
    /// reply may be sent in a later turn.
    /// </summary>
    internal void DelayReplyUntilDurable() => _logBarrier = Math.Max(_logBarrier, SeenLogOffset);

    /// <summary>The end of the records that the operation may have seen in this turn.</summary>
    protected virtual long SeenLogOffset => shard.Outbox.RequiredLogOffset;

    /// <summary>Makes this turn's replies wait for the records that the operation saw in earlier turns.</summary>
    protected void RequireSeenRecords() => shard.Outbox.RequireDurable(_logBarrier);

    protected void Unregister()
    {
        RequireSeenRecords();
        _logBarrier = 0;
        if (IsRegistered)
            shard.Operations.Remove(this);
    }
}
