using System.Runtime.InteropServices;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Replication.Transactions.Execution;

internal enum SeriesState
{
    Waiting,
    Committing,

    /// <summary>The series runs again after the next tick.</summary>
    BackingOff,
    Ended,
}

/// <summary>
/// An ordered series of transactions in the queue of <see cref="TransactionGroups"/>, with its copies of other shards'
/// rows and its claims on keys. A claim makes newer transactions wait, so that this series does not starve.
/// </summary>
internal sealed class WaitingSeries(ShardForExecution shard, TransactionSeries series)
{
    private List<FetchedRow>? _copies;
    private List<ClaimedKey>? _claims;

    public TransactionSeries Series => series;

    public Version Priority { get; } = // a timestamp; older series go first
        series.Priority.IsNone ? shard.Clock.Stamp(shard.Now, Version.None) : series.Priority;

    public SeriesState State { get; set; }

    /// <summary>When the series stops waiting for its keys, unless it makes progress first.</summary>
    public long DeadlineMicros { get; set; }

    public int Aborts { get; set; }

    /// <summary>The number of aborts because a commit took too long.</summary>
    public int SlowAborts { get; set; }

    /// <summary>
    /// How often the next transaction, at the head of a group commit, had to run again because the group used
    /// undeclared keys whose rows had not been copied yet.
    /// </summary>
    public int KeyDiscoveryRuns { get; set; }

    /// <summary>
    /// The copies that are still missing after a dry run, which runs a group of transactions only to discover their
    /// keys. All series of that run share the stack, and run again together when it is empty. No other series may join
    /// them, because it could need further copies and delay them again.
    /// </summary>
    public Stack<FetchedRow>? DryRunRows { get; set; }

    public bool HasClaims => _claims is not null;

    private FetchedRows Fetched => shard.Transactions.Fetched;

    /// <summary>Requests copies, which stay until the series ends. Returns whether any request is new.</summary>
    public bool Fetch(List<FetchedRow> rows, Version priority)
    {
        int before = _copies?.Count ?? 0;
        foreach (FetchedRow row in rows)
        {
            if (Fetched.Request(row, priority))
                (_copies ??= []).Add(row);
        }
        return _copies?.Count > before;
    }

    /// <summary>Whether a copy that its dry run has asked for is still missing.</summary>
    public bool AwaitsDryRunRows()
    {
        while (DryRunRows?.TryPeek(out FetchedRow? row) == true && !Fetched.IsAwaited(row))
            DryRunRows.Pop();
        return DryRunRows?.Count > 0;
    }

    /// <summary>Repeats the requests that are overdue.</summary>
    public void RepeatRequests()
    {
        foreach (FetchedRow row in CollectionsMarshal.AsSpan(_copies))
        {
            if (Fetched.IsAwaited(row))
                Fetched.Request(row, Priority);
        }
    }

    public void Claim(List<ClaimedKey> keys, bool notifyReplicas)
    {
        foreach (ClaimedKey key in keys)
        {
            if (shard.Commits.Claims.Add(key, Claimants.Optimistic, Priority, notifyReplicas))
                (_claims ??= []).Add(key);
        }
    }

    public void WithdrawClaims()
    {
        foreach (ClaimedKey key in CollectionsMarshal.AsSpan(_claims))
            shard.Commits.Claims.Remove(key, Claimants.Optimistic, Priority);
        _claims = null;
    }

    public void DropCopies()
    {
        foreach (FetchedRow row in CollectionsMarshal.AsSpan(_copies))
            Fetched.Drop(row);
        _copies = null;
    }
}
