using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>What a replica knows about a key besides its row. It is encoded as four versions.</summary>
/// <param name="LowerBound">A write of the key must have a higher version.</param>
/// <param name="Watermark">The partition's tombstones up to this version may have been collected.</param>
/// <param name="Absence">The versions that WATCH compares if the key is missing.</param>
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
        ulong gateKey = Promises.GateKeyOf(key); // a hash of the database and the key
        // A single replica makes no Paxos promises, so only the key's queue protects commands that are in progress.
        bool isInUse = shard.KeyGate.HolderOf(gateKey) is not null && map.MembersOf(key.Partition).Length == 1;
        // A database is fenced while its conflict policy is being changed.
        return shard.IsReplicaOf(key.Partition) && shard.IsInSync(key.Partition) && !map.IsFenced(key.Keyspace)
            && !isInUse && !shard.LegacyBatches.BlocksPromise(gateKey, RequestId.None); // the older commit protocol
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
