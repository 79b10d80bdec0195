using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>The versions that a transaction needs from a key's replica in addition to the row.</summary>
/// <param name="LowerBound">A write of the key must have a higher version.</param>
/// <param name="Watermark">The partition's tombstones up to this version may have been collected.</param>
/// <param name="Absence">
/// For a missing key, the versions by which WATCH detects that it was created and deleted again.
/// </param>
internal readonly record struct RowBounds(Version LowerBound, Version Watermark, Absence Absence)
{
    public static RowBounds Of(ShardForExecution shard, in RecordKey key, in RowView row) => new(
        Version.Max(row.MaxVersion, shard.Commits.Validation.LowerBoundOf(key)),
        shard.Commits.Validation.WatermarkOf(key.Partition),
        shard.AbsenceOf(key.Keyspace, key.Partition, row));

    /// <summary>
    /// Whether a transaction may run optimistically on this shard's row, without first reserving the key.
    /// </summary>
    public static bool MayRunOn(ShardForExecution shard, in RecordKey key)
    {
        ClusterMap map = shard.View.Map!;
        ulong dbKeyHash = Promises.DbKeyHashOf(key); // a hash of the database and the key
        // With several replicas, Paxos detects a conflict with a command that is running on the key. A single replica
        // does not use Paxos, so the transaction must not bypass that command.
        bool isInUse = shard.KeyGate.HolderOf(dbKeyHash) is not null && map.MembersOf(key.Partition).Length == 1;
        // A database is fenced while its conflict policy is being changed.
        return shard.IsReplicaOf(key.Partition) && shard.IsInSync(key.Partition) && !map.IsFenced(key.Keyspace)
            // no unfinished batch of the older commit protocol has the key
            && !isInUse && !shard.LegacyBatches.BlocksPromise(dbKeyHash, RequestId.None);
    }

    public static RowBounds Read(ref ByteReader from) =>
        new(from.ReadVersion(), from.ReadVersion(), new Absence(from.ReadVersion(), from.ReadVersion()));

    public void Write(ByteWriter to)
    {
        to.WriteVersion(LowerBound);
        to.WriteVersion(Watermark);
        to.WriteVersion(Absence.LastWrite);
        to.WriteVersion(Absence.Watermark);
    }
}
