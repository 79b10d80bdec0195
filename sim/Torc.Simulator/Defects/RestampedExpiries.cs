using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Storage.Deadlines;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: a replica replaces an expired row with a tombstone of a new version, which also covers the writes
/// that the replica has missed.
/// </summary>
internal static class RestampedExpiries
{
    /// <summary>Call this just before a tick, in which the shard removes the expired keys itself.</summary>
    public static void Run(Shard shard)
    {
        QueuedDeadline entry = new(DeadlineLane.Scheduled, 0, 0, 0, 0);
        while (shard.Store.Deadlines.TryFindNext(entry, out entry) && entry.DeadlineMs <= shard.Now.EarliestMs)
        {
            ColdRead? unused = null;
            FindOutcome found = shard.Store.FindKey(
                entry.Keyspace, entry.Partition, entry.Hash, null, ref unused, out ReadOnlySpan<byte> name);
            if (found != FindOutcome.Found || entry.Keyspace >= KeyspaceSettings.UserKeyspacesMax)
                continue;
            var key = new RecordKey(entry.Keyspace, entry.Partition, name.ToArray());
            if (shard.Rows.TryPeek(key, out RowView row) && row.IsExpired(shard.Now.EarliestMs))
                shard.ApplyReplicated(key, RowView.Tombstone(shard.Clock.Stamp(shard.Now, row.MaxVersion)), null);
        }
    }
}
