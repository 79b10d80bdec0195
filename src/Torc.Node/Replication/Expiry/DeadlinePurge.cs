using Torc.Core.Rows;
using Torc.Storage;
using Torc.Storage.Deadlines;

namespace Torc.Node.Replication.Expiry;

/// <summary>
/// Removes the entries of flushed and moved keys from the deadline queue. Those keys disappear a partition at a time,
/// without being visited, so this walks the queue and checks the entries of such partitions. It never reads the disk.
/// </summary>
internal sealed class DeadlinePurge(ShardForExpiry shard)
{
    /// <summary>Passing an entry of another partition costs this many times less than checking an entry.</summary>
    private const int CheckCost = 4;

    private HashSet<int> _inThisWalk = [], _inNextWalk = [];
    private QueuedDeadline _last;

    public void OnEmptied(byte keyspace, ushort partition)
    {
        if (shard.Store.Deadlines.MeanDeadlineMs(keyspace) is not null)
            _inNextWalk.Add(IdOf(keyspace, partition));
    }

    public void OnTick()
    {
        if (_inThisWalk.Count == 0)
        {
            (_inThisWalk, _inNextWalk) = (_inNextWalk, _inThisWalk);
            _last = default;
        }
        DeadlineQueue queue = shard.Store.Deadlines;
        for (int budget = CheckCost * shard.Options.ExpiryRecordsPerTickMax; budget > 0 && _inThisWalk.Count > 0;)
        {
            if (!queue.TryFindNext(_last, out _last))
            {
                _inThisWalk.Clear();
                return;
            }
            bool isSuspect = _inThisWalk.Contains(IdOf(_last.Keyspace, _last.Partition));
            if (isSuspect && IsObsolete(_last))
                queue.Remove(_last);
            budget -= isSuspect ? CheckCost : 1;
        }
    }

    private static int IdOf(byte keyspace, ushort partition) => (keyspace << 16) | partition;

    private bool IsObsolete(in QueuedDeadline entry)
    {
        ColdRead? unused = null;
        FindOutcome found = shard.Store.FindKey(
            entry.Keyspace, entry.Partition, entry.Hash, null, ref unused, out ReadOnlySpan<byte> name);
        if (found != FindOutcome.Found)
            return found == FindOutcome.NotFound;
        var key = new RecordKey(entry.Keyspace, entry.Partition, entry.Hash, name);
        found = shard.Rows.FindValue(key, null, shard.Outbox, out RowView row, out _);
        return found == FindOutcome.NotFound
            || (found == FindOutcome.Found && !entry.IsFor(Expirations.EarliestMs(row)));
    }
}
