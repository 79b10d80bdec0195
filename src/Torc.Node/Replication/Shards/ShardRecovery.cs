using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Repair;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// Prepares a shard from its recovered log before it serves: loads the flush watermarks (the versions up to which
/// FLUSHDB has deleted data), and moves the clock past every stored version. It reads the disk synchronously, because
/// nothing else is running yet.
/// </summary>
/// <remarks>
/// If a flush watermark is unreadable, flushed rows would reappear, so the replica is marked out of sync and stops
/// counting toward quorums. It recovers by copying the watermark from another replica, or when a later scan
/// (<see cref="TreeBuilder"/>) succeeds in reading the record.
/// </remarks>
internal static class ShardRecovery
{
    private const int RecordsPerScan = 256;

    public static void Run(ShardStore store, IDisk disk, Shard shard, SyncState syncState, int partitionCount)
    {
        for (ushort partition = 0; partition < partitionCount; partition++)
        {
            for (byte keyspace = 0; keyspace < KeyspaceSettings.DataKeyspacesMax; keyspace++)
                shard.Clock.Observe(Version.FromNumber(store.Counts(keyspace, partition).VersionMax));
            shard.Clock.Observe(Version.FromNumber(store.Counts(KeyspaceSettings.SystemId, partition).VersionMax));
            LoadFlushWatermarks(store, disk, shard, syncState, partition);
        }
    }

    private static void LoadFlushWatermarks(ShardStore store, IDisk disk, Shard shard, SyncState syncState, ushort partition)
    {
        if (store.Counts(KeyspaceSettings.SystemId, partition).Records == 0)
            return;
        Span<byte> name = stackalloc byte[1];
        for (byte keyspace = 0; keyspace < KeyspaceSettings.UserKeyspacesMax; keyspace++)
        {
            name[0] = keyspace;
            var key = new RecordKey(KeyspaceSettings.SystemId, partition, name);
            FindOutcome outcome = Find(store, disk, key, out RecordView record, out _);
            if (outcome == FindOutcome.Damaged)
            {
                syncState.SetInSync(partition, false);
                shard.GcWatermarks.Invalidate(partition);
            }
            if (outcome == FindOutcome.Found
                && RowView.TryDecode(Version.FromNumber(record.Version), record.Row, out RowView row))
                shard.FlushWatermarks.Raise(keyspace, partition, row.BaseVersion, record.EndOffset);
        }
    }

    /// <summary>
    /// Finds a record, reading the disk synchronously if necessary. <paramref name="finished"/> is that disk read, or
    /// null.
    /// </summary>
    internal static FindOutcome Find(
        ShardStore store, IDisk disk, in RecordKey key, out RecordView record, out ColdRead? finished)
    {
        finished = null;
        FindOutcome outcome = store.Find(key, null, out record, out ColdRead? cold);
        while (outcome == FindOutcome.Cold) // the record is only on disk
        {
            store.ReadAtStartup(cold!, disk);
            finished = cold;
            outcome = store.Find(key, cold, out record, out cold);
        }
        return outcome;
    }

    /// <summary>
    /// Visits all readable records of a keyspace in a partition, reading the disk synchronously if necessary.
    /// </summary>
    /// <exception cref="UnreadableLogException">A read failed, and no other node has the data.</exception>
    internal static void Scan(ShardStore store, IDisk disk, byte keyspace, ushort partition, IScanVisitor visitor)
    {
        ulong from = 0;
        ColdRead? finished = null;
        do
        {
            ScanOutcome outcome = store.Scan(
                keyspace, partition, from, RecordsPerScan, finished, visitor, out ulong end, out ColdRead? cold);
            finished = outcome == ScanOutcome.Cold ? cold : null;
            if (finished is null)
                from = end;
            else
                store.ReadAtStartup(finished, disk);
        } while (from != 0 || finished is not null);
    }
}
