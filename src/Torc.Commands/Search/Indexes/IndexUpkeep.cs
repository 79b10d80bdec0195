using Torc.Core.Rows;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Commands.Search.Indexes;

/// <summary>
/// A shard's background work on search indexes, in priority order: stale keys (those that await reindexing), builds,
/// and then the search engine's own maintenance. Each tick grants a budget of rows, and the work yields between steps.
/// One scan of a partition serves all indexes that still need it.
/// </summary>
internal sealed class IndexUpkeep(Shard shard, ShardIndexes indexes) : PendingIo(shard.For.Chunks)
{
    /// <summary>
    /// The work yields after RowsPerStep rows. Every BytesPerRow bytes of a value count as one more row.
    /// </summary>
    private const int RowsPerStep = 64, BytesPerRow = 1_024;

    /// <summary>
    /// A build queues longer rows as stale keys, because indexing many of them in one scan step would block the shard.
    /// </summary>
    private const int InlineRowBytesMax = 16 << 10;

    private const int StalePerTickMax = 4_096;

    /// <summary>The budget for one step of the search engine's maintenance.</summary>
    private const int EngineWork = Torc.Search.Running.QueryRun.StepWork;

    private long _rowsLeft, _rowsSinceYield, _pathStepsEnd;
    private bool _isSleeping = true;
    private ushort _next;

    private PendingIoWait Sleep
    {
        get
        {
            _isSleeping = true;
            return PendingIoWait.ForPeers; // no peer is involved: this wait lasts until OnTick calls Resume
        }
    }

    /// <summary>
    /// Whether JSONPath evaluation has used up this step's budget. A schema's paths can make even a short row
    /// expensive.
    /// </summary>
    private bool IsPathBudgetSpent => indexes.PathSteps >= _pathStepsEnd;

    public void OnTick()
    {
        long perTick = Math.Max((long)shard.Options.Search.BuildRowsPerSecondMax * shard.Options.TickIntervalMs
            / 1_000 / shard.ShardCount, 1);
        _rowsLeft = Math.Min(_rowsLeft, 0) + perTick;
        if (!_isSleeping || _rowsLeft <= 0)
            return;
        _isSleeping = false;
        _pathStepsEnd = indexes.PathSteps + ShardIndexes.PathStepsPerSliceMax;
        Resume(null);
    }

    protected override IEnumerable<PendingIoWait> Run()
    {
        while (true)
        {
            foreach (PendingIoWait wait in RefreshStale())
                yield return wait;
            while (_rowsLeft > 0 && NextUnbuilt() is { } partition)
            {
                foreach (PendingIoWait wait in Build(partition))
                    yield return wait;
            }
            while (_rowsLeft > 0 && indexes.All.FirstOrDefault(static index => index.Part.NeedsMaintenance) is { } due)
            {
                due.Part.RunMaintenance(EngineWork);
                _rowsLeft -= RowsPerStep;
                yield return PendingIoWait.Yield;
            }
            yield return Sleep;
        }
    }

    private IEnumerable<PendingIoWait> RefreshStale()
    {
        if (!indexes.Stale.IsAnyDue(shard.Now.EarliestMs))
            yield break;
        foreach (StaleKey stale in indexes.RefreshableKeys(StalePerTickMax))
        {
            int bytes = indexes.Refresh(stale, null, out ColdRead? cold);
            while (cold is not null)
            {
                yield return new PendingIoWait(cold);
                bytes = indexes.Refresh(stale, CompletedRead, out cold);
            }
            if (ShouldYield(1 + (bytes / BytesPerRow)))
                yield return PendingIoWait.Yield;
        }
    }

    private ushort? NextUnbuilt()
    {
        if (!indexes.All.Any(static index => index is { UnbuiltPartitions: > 0, Unloaded: null }))
            return null;
        for (int visited = 0; visited < shard.ClusterPartitionCount;
            visited++, _next = (ushort)((_next + 1) % shard.ClusterPartitionCount))
        {
            if (indexes.All.Any(index => index.Unloaded is null && index.StateOf(_next) != BuildState.Built))
                return _next;
        }
        return null;
    }

    private IEnumerable<PendingIoWait> Build(ushort partition)
    {
        ShardIndex[] building = [.. indexes.All.Where(index => index.Unloaded is null && index.StateOf(partition) != BuildState.Built)];
        foreach (ShardIndex index in building)
        {
            index.Part.RemovePartition(partition);
            index.SetState(partition, BuildState.Building);
        }
        var walk = new RowWalk(shard, indexes.Keyspace, partition, key => IsCovered(building, key),
            (ReadOnlySpan<byte> key, in RowView row) =>
                indexes.IndexRow(key, partition, row, defers: row.Large is not null || row.Length > InlineRowBytesMax || IsPathBudgetSpent, isBuildScan: true));
        ColdRead? finished = null;
        while (building.Any(index => index.StateOf(partition) == BuildState.Building && indexes.All.Contains(index)))
        {
            long before = shard.Store.ScannedTotal;
            if (walk.Step(finished) is { } disk)
            {
                yield return disk;
                finished = CompletedRead;
                continue;
            }
            finished = null;
            walk.RepeatIfDamaged();
            long rows = shard.Store.ScannedTotal - before;
            _rowsLeft -= rows;
            foreach (ShardIndex index in walk.IsFinished ? building.Where(index => index.StateOf(partition) == BuildState.Building) : [])
                index.SetState(partition, BuildState.Built);
            indexes.KeepWithinMemory();
            if (_rowsLeft <= 0 || ShouldYield(rows + 1))
                yield return _rowsLeft <= 0 ? Sleep : PendingIoWait.Yield;
        }
    }

    private static bool IsCovered(ShardIndex[] building, ReadOnlySpan<byte> key)
    {
        foreach (ShardIndex index in building)
        {
            if (index.Entry.Definition.Covers(key))
                return true;
        }
        return false;
    }

    private bool ShouldYield(long rows)
    {
        _rowsSinceYield = _rowsSinceYield + rows >= RowsPerStep || IsPathBudgetSpent ? 0 : _rowsSinceYield + rows;
        if (_rowsSinceYield == 0)
            _pathStepsEnd = indexes.PathSteps + ShardIndexes.PathStepsPerSliceMax;
        return _rowsSinceYield == 0;
    }
}
