using Torc.Core.Clocks;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// The part of a shard that every protocol may use. Each protocol's folder has a subclass, such as
/// <see cref="Hints.ShardForHints"/>, that adds its other dependencies. All members forward to the
/// <see cref="Shards.Shard"/> or its node, and are documented there.
/// </summary>
/// <remarks>
/// These are classes with non-virtual members instead of C# interfaces, so that the compiler can inline the calls that
/// every command makes.
/// </remarks>
internal class ShardCore(Shard shard)
{
    protected Shard Shard { get; } = shard;

    // Configuration.
    public NodeOptions Options => Shard.Options;
    public int RecordBytesMax => Shard.RecordBytesMax;
    public bool IsPersistent => Shard.IsPersistent;

    // Time.
    public Instant Now => Shard.Now;
    public HybridClock Clock => Shard.Clock;
    public long Deadline(int timeoutMs) => Shard.Deadline(timeoutMs); // in monotonic microseconds

    // The cluster, and this shard's place in it.
    public ClusterView View => Shard.View;
    public int Index => Shard.Index;
    public int ShardCount => Shard.ShardCount;
    public int ClusterPartitionCount => Shard.ClusterPartitionCount;
    public bool OwnsPartition(int partition) => Shard.OwnsPartition(partition); // it maps to this shard
    public bool IsReplicaOf(int partition) => Shard.IsReplicaOf(partition);
    public bool IsMemberOf(int partition) => Shard.IsMemberOf(partition); // a current or future replica
    public bool IsInSync(int partition) => Shard.IsInSync(partition); // the replica is not catching up

    /// <summary>Counts the partition's replicas that are up and in sync.</summary>
    public int CountUsableReplicas(ushort partition)
    {
        int usable = 0;
        foreach (ushort node in View.Map!.ReplicasOf(partition))
        {
            if (node == View.Self ? IsInSync(partition) : View.IsUp(node) && View.IsPeerInSync(node, partition))
                usable++;
        }
        return usable;
    }

    // Stored data.
    public LocalRows Rows => Shard.Rows;
    public ShardStore Store => Shard.Store;
    // The timestamp up to which the replica has every write of every node, or 0 if none is known.
    public ulong CompleteUpTo(int partition) =>
        IsInSync(partition) ? Shard.ReplicaRequests.GcFence.WatermarkOfAllNodes((ushort)partition) : 0;

    // Effects, and work that waits.
    public bool MayAnswerReadAtOnce => Shard.MayAnswerReadAtOnce; // the rows that the input has read are durable
    public Outbox Outbox => Shard.Outbox; // the messages, replies and I/O for the server to carry out
    public OperationTable Operations => Shard.Operations; // the operations that wait for peers or storage
    public Paxos.LongReplies LongReplies => Shard.LongReplies; // the replies that rows only refer to
    public ReplyCursors Cursors => Shard.Cursors; // the replies that are being streamed
    public void Emit(in NodeEvent nodeEvent) => Shard.Emit(nodeEvent);
    // Suspends work until the given disk read finishes. If that is null, it waits for log space or the next tick.
    public void Park(IResumable resumable, ColdRead? cold) => Shard.Park(resumable, cold);
}
