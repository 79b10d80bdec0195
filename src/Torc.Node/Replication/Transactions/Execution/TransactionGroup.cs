namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>
/// Builds one group of transactions that commit together. It runs them on a <see cref="Workspace"/> (private copies of
/// their rows), and remembers which transactions have run there.
/// </summary>
/// <remarks>
/// There is no undo log, because a transaction rarely stops halfway. When one does, after changing a row that others
/// use, the earlier transactions run again on fresh rows, and the group accepts no more.
/// </remarks>
internal sealed class TransactionGroup(Workspace workspace)
{
    private readonly List<(TransactionSeries Series, int Count)> _members = [];
    private bool _needsRerun;

    public IReadOnlyList<(TransactionSeries Series, int Count)> Members => _members;

    public int Size { get; private set; }

    /// <summary>The number of rows that the first transaction uses. They come first in the workspace.</summary>
    public int FirstTransactionRows { get; private set; }

    public int SizeMax { get; set; } = int.MaxValue;

    public bool IsFull => _needsRerun || Size >= SizeMax || workspace.IsFull;

    /// <summary>
    /// Runs the next transactions of a series (an ordered pipeline). Returns the obstacle if not even the first could
    /// run.
    /// </summary>
    public Obstacle Add(TransactionSeries series, int countMax = int.MaxValue)
    {
        // Prefetching starts at the second transaction, because it would be wasted if the first cannot run.
        int count = 0, prefetched = series.CommittedCount + 1;
        Obstacle obstacle;
        do
        {
            if (series.CommittedCount + count == prefetched)
                prefetched = series.Prefetch(prefetched, workspace.Shard.Prefetcher);
            obstacle = Run(series, series.CommittedCount + count);
            count += obstacle == Obstacle.None ? 1 : 0;
        }
        while (obstacle == Obstacle.None && !IsFull && count < countMax && series.CommittedCount + count < series.Count);
        if (count == 0)
            return obstacle;
        _members.Add((series, count));
        return Obstacle.None;
    }

    /// <summary>
    /// Finalizes the rows for the commit. If the transactions have to run again, those that no longer succeed leave the
    /// group. Returns false if a value is too large for a group commit, so that the members must instead run with holds
    /// (pessimistic locks on their keys).
    /// </summary>
    public bool TrySeal()
    {
        workspace.AllowsDryRun = false; // a dry run only discovers which rows to fetch, and cannot commit
        while (_needsRerun)
        {
            (TransactionSeries Series, int Count)[] earlier = [.. _members];
            Clear();
            foreach ((TransactionSeries series, int count) in earlier)
            {
                if (!_needsRerun)
                    Add(series, count);
            }
        }
        return workspace.TryBuildPatches(); // turns the edits of large rows into patches
    }

    public void Clear()
    {
        workspace.Clear();
        _members.Clear();
        _needsRerun = false;
        Size = 0;
    }

    private Obstacle Run(TransactionSeries series, int index)
    {
        workspace.BeginTransaction();
        if (!workspace.Shard.Commits.IsIdle) // some key is locked or reserved
            series.DeclareKeys(index, workspace);
        if (workspace.Obstacle == Obstacle.None && series.TryRun(index, workspace)
            && workspace.Obstacle == Obstacle.None)
        {
            if (Size++ == 0)
                FirstTransactionRows = workspace.Rows.Count;
            return Obstacle.None;
        }
        _needsRerun = workspace.HasChangedSharedRow;
        // A dry run treats unfetched rows as missing keys, so a script may fail in a way that it would not on the real
        // rows.
        Obstacle failure = workspace.IsDryRun ? Obstacle.Fetching : Obstacle.NeedsHolds;
        workspace.DiscardTransaction();
        return workspace.Obstacle is Obstacle.None or Obstacle.NeedsHolds ? failure : workspace.Obstacle;
    }
}
