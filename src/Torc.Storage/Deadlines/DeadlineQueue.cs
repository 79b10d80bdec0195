// The keys of a store that have a deadline (an expiry time), in the order of their deadlines. Rows are opaque to the
// store, so the store's owner fills the queue. The store only counts its memory and frees it. Nothing is persisted.
//
// An entry takes 16 bytes, and is in one of four lanes, each of which is ordered by itself:
//
//   lane 2 bits | deadline 42 bits | keyspace 5 bits | partition 15 bits | the key's hash 64 bits

using Torc.Base;

namespace Torc.Storage.Deadlines;

/// <summary>What an entry of the <see cref="DeadlineQueue"/> is waiting for.</summary>
public enum DeadlineLane
{
    /// <summary>It is due, and waits for its turn to be read from disk or deleted by a quorum.</summary>
    Backlog,

    /// <summary>It is due, and waits for another replica to delete it, or for a command to release its key.</summary>
    Deferred,

    /// <summary>It is due, but its removal is in progress, has failed, or needs nodes that are down.</summary>
    Blocked,

    /// <summary>It has not been examined yet. Every entry starts here.</summary>
    Scheduled,
}

/// <summary>An entry of the <see cref="DeadlineQueue"/>. The deadline is in Unix milliseconds.</summary>
public readonly record struct QueuedDeadline(
    DeadlineLane Lane, long DeadlineMs, byte Keyspace, ushort Partition, ulong Hash)
{
    /// <summary>Whether a row with this deadline, or with <see cref="DeadlineQueue.None"/>, has this entry.</summary>
    public bool IsFor(long deadlineMs) =>
        deadlineMs != DeadlineQueue.None && DeadlineMs == Math.Clamp(deadlineMs, 1, DeadlineQueue.DeadlineMsMax);
}

/// <summary>What has happened in a <see cref="DeadlineQueue"/> since the store was opened.</summary>
/// <param name="Added">Entries that writes have added.</param>
/// <param name="NewKeys">Those among them that did not replace another entry, and did not arrive late.</param>
/// <param name="RemovedDue">Entries that were removed after they had left their first lane.</param>
/// <param name="RemovedLate">Those among them below <see cref="DeadlineQueue.LateBeforeMs"/>.</param>
public record struct DeadlineTotals(long Added, long NewKeys, long RemovedDue, long RemovedLate);

public sealed class DeadlineQueue : IDisposable
{
    /// <summary>Stands for a key without a deadline.</summary>
    public const long None = long.MaxValue;

    /// <summary>Later deadlines, from the year 2109 on, are queued as this one.</summary>
    public const long DeadlineMsMax = (1L << DeadlineBits) - 1;

    private const int PartitionBits = 15, KeyspaceBits = 5, DeadlineBits = 42;
    private const int DeadlineShift = PartitionBits + KeyspaceBits, LaneShift = DeadlineShift + DeadlineBits;

    /// <summary>Five bits hold the keyspaces below this one, and the last eight of a byte's range.</summary>
    private const int LowKeyspaces = 24, KeyspaceMask = (1 << KeyspaceBits) - 1;

    /// <summary>Sums of deadlines are split at this bit, so that they cannot overflow.</summary>
    private const int SumShift = DeadlineBits / 2;

    private readonly DeadlineTree _tree = new();
    private readonly long[] _counts = new long[(int)DeadlineLane.Scheduled + 1];
    private readonly (long Count, long High, long Low)[] _sums = new (long, long, long)[KeyspaceMask + 1];
    private DeadlineTotals _totals;
    private long _movedUpToMs = -1; // no later deadline has ever left the first lane

    public long Count { get; private set; }

    public ref readonly DeadlineTotals Totals => ref _totals;

    /// <summary>The removal of an entry with an earlier deadline counts as late.</summary>
    public long LateBeforeMs { get; set; }

    public long Bytes => _tree.Bytes;

    public long CountOf(DeadlineLane lane) => _counts[(int)lane];

    /// <summary>The mean deadline of a keyspace's entries, or null if it has none.</summary>
    public double? MeanDeadlineMs(byte keyspace) => _sums[keyspace & KeyspaceMask] is { Count: > 0 } sum
        ? (((double)sum.High * (1 << SumShift)) + sum.Low) / sum.Count
        : null;

    /// <summary>
    /// Replaces a key's deadline. Either deadline may be <see cref="None"/>. <paramref name="isOldWrite"/> says that
    /// the write arrives long after it was made, for example from a hint or a repair.
    /// </summary>
    public void Change(in RecordKey key, long oldMs, long newMs, bool isOldWrite = false)
    {
        if (oldMs == newMs)
            return;
        if (oldMs != None)
            Remove(EntryOf(key, oldMs));
        if (newMs == None)
            return;
        Add(EntryOf(key, newMs));
        _totals.Added++;
        _totals.NewKeys += oldMs == None && !isOldWrite ? 1 : 0;
    }

    /// <summary>Adds the deadline of a key that was stored before the start, unless it is already queued.</summary>
    public void Load(in RecordKey key, long deadlineMs)
    {
        if (deadlineMs != None)
            Add(EntryOf(key, deadlineMs));
    }

    /// <summary>Removes an entry from whichever lane it is in, if any.</summary>
    public void Remove(in QueuedDeadline entry)
    {
        DeadlineLane lane = entry.Lane;
        if (!_tree.Remove(KeyOf(entry, lane)) && !(TryFindLane(entry, out lane) && _tree.Remove(KeyOf(entry, lane))))
            return;
        _counts[(int)lane]--;
        Tally(entry, -1);
        if (lane == DeadlineLane.Scheduled)
            return;
        _totals.RemovedDue++;
        _totals.RemovedLate += entry.DeadlineMs < LateBeforeMs ? 1 : 0;
    }

    /// <summary>Moves an entry to another lane. Does nothing unless the entry is still in its own lane.</summary>
    public void Move(in QueuedDeadline entry, DeadlineLane to)
    {
        if (entry.Lane == to || !_tree.Remove(KeyOf(entry, entry.Lane)))
            return;
        Check.That(_tree.Add(KeyOf(entry, to)));
        _counts[(int)entry.Lane]--;
        _counts[(int)to]++;
        _movedUpToMs = Math.Max(_movedUpToMs, entry.DeadlineMs);
    }

    /// <summary>Finds the entry with the earliest deadline in a lane.</summary>
    public bool TryPeek(DeadlineLane lane, out QueuedDeadline first)
    {
        first = default;
        return CountOf(lane) > 0 && TrySeek(new TreeKey((ulong)lane << LaneShift, 0), out first);
    }

    /// <summary>
    /// Finds the next entry in the order of lanes and deadlines. <paramref name="after"/> need not be queued.
    /// </summary>
    public bool TryFindNext(QueuedDeadline after, out QueuedDeadline next)
    {
        TreeKey key = KeyOf(after, after.Lane);
        var from = new TreeKey(key.Low == ulong.MaxValue ? key.High + 1 : key.High, key.Low + 1);
        next = default;
        return key.IsBelow(from) && TrySeek(from, out next);
    }

    public void Dispose() => _tree.Dispose();

    private static QueuedDeadline EntryOf(in RecordKey key, long deadlineMs) =>
        new(DeadlineLane.Scheduled, Math.Clamp(deadlineMs, 1, DeadlineMsMax), key.Keyspace, key.Partition, key.Hash);

    private static TreeKey KeyOf(in QueuedDeadline entry, DeadlineLane lane) => new(
        ((ulong)lane << LaneShift) | ((ulong)entry.DeadlineMs << DeadlineShift)
        | ((ulong)(entry.Keyspace & KeyspaceMask) << PartitionBits) | entry.Partition,
        entry.Hash);

    private void Add(in QueuedDeadline entry)
    {
        Check.That(entry.Partition >> PartitionBits == 0
            && entry.Keyspace is < LowKeyspaces or >= (~KeyspaceMask & byte.MaxValue) + LowKeyspaces);
        if ((entry.DeadlineMs <= _movedUpToMs && TryFindLane(entry, out _)) || !_tree.Add(KeyOf(entry, entry.Lane)))
            return;
        _counts[(int)entry.Lane]++;
        Tally(entry, 1);
    }

    private bool TryFindLane(in QueuedDeadline entry, out DeadlineLane lane)
    {
        for (lane = 0; lane <= DeadlineLane.Scheduled; lane++)
        {
            TreeKey key = KeyOf(entry, lane);
            if (CountOf(lane) > 0 && _tree.TrySeek(key, out TreeKey found) && found == key)
                return true;
        }
        return false;
    }

    private bool TrySeek(TreeKey from, out QueuedDeadline entry)
    {
        bool isFound = _tree.TrySeek(from, out TreeKey key);
        int keyspace = (int)(key.High >> PartitionBits) & KeyspaceMask;
        entry = new QueuedDeadline(
            (DeadlineLane)(key.High >> LaneShift), (long)(key.High >> DeadlineShift) & DeadlineMsMax,
            (byte)(keyspace < LowKeyspaces ? keyspace : keyspace | ~KeyspaceMask),
            (ushort)(key.High & ((1 << PartitionBits) - 1)), key.Low);
        return isFound;
    }

    private void Tally(in QueuedDeadline entry, int sign)
    {
        ref (long Count, long High, long Low) sum = ref _sums[entry.Keyspace & KeyspaceMask];
        sum.Count += sign;
        sum.High += sign * (entry.DeadlineMs >> SumShift);
        sum.Low += sign * (entry.DeadlineMs & ((1 << SumShift) - 1));
        Count += sign;
    }
}
