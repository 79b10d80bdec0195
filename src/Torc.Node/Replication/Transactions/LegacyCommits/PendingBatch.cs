using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

/// <summary>
/// The state of one unfinished batch (a transaction's writes to one partition) in <see cref="PendingBatches"/>, and the
/// peer messages that wait for it. A batch is finished once a quorum has applied it.
/// </summary>
internal sealed class PendingBatch(LegacyBatch batch, int slot)
{
    private readonly List<(IBatchWaiter Waiter, long SinceMicros)> _waiting = [];
    private int _next; // the index of the next entry to apply

    public LegacyBatch Batch { get; set; } = batch;

    /// <summary>The number in the key of the log record that stores the batch.</summary>
    public int Slot { get; } = slot;

    /// <summary>The value of <see cref="From"/> for a batch that was loaded from the log after a restart.</summary>
    public const ushort UnknownSender = ushort.MaxValue;

    /// <summary>The node that sent the batch.</summary>
    public ushort From { get; set; } = UnknownSender;

    /// <summary>
    /// Whether the batch is coordinated by an operation on this shard, which has locked the keys itself.
    /// </summary>
    public bool IsLocal { get; set; }

    /// <summary>Whether the batch is committed, and this replica has applied all of its rows.</summary>
    public bool IsApplied { get; private set; }

    /// <summary>The time when the batch was stored, or of the last attempt to finish it.</summary>
    public long SinceMicros { get; set; }

    /// <summary>The number of failed attempts to finish the batch.</summary>
    public int Attempts { get; set; }

    public bool IsBeingFinished { get; set; }

    /// <summary>The next entry to apply, or null if all are applied.</summary>
    public BatchEntry? Next => _next < Batch.Entries.Length ? Batch.Entries[_next] : null;

    public void Advance()
    {
        _next++;
        IsApplied = _next == Batch.Entries.Length;
    }

    /// <summary>Replaces the batch with a retry that has new versions, so all entries must be applied again.</summary>
    public void Replace(LegacyBatch batch)
    {
        Batch = batch;
        _next = 0;
        IsApplied = false;
    }

    /// <summary>Adds a waiter, which is resumed when the batch has finished.</summary>
    public void Add(IBatchWaiter waiter, long nowMicros) => _waiting.Add((waiter, nowMicros));

    /// <summary>
    /// Removes and returns the waiters that were added before the given time (by default, all of them).
    /// </summary>
    public List<IBatchWaiter> TakeWaiting(long beforeMicros = long.MaxValue)
    {
        List<IBatchWaiter> taken = [];
        while (_waiting.Count > taken.Count && _waiting[taken.Count].SinceMicros < beforeMicros)
            taken.Add(_waiting[taken.Count].Waiter);
        _waiting.RemoveRange(0, taken.Count);
        return taken;
    }
}
