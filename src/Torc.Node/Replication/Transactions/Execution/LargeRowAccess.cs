using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Homes;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>
/// Decides how to run a transaction that needs large rows of other shards.
/// If its keys are busy (contended), the transaction moves to one of those shards, its home, which keeps cached copies
/// (mirrors) of the other rows (<see cref="RowMirrors"/>). Otherwise it takes holds (pessimistic locks on its keys),
/// and a row is mirrored only once repeated holds have cost more than copying it would.
/// A route names the home of some keys. It is pinned if the home has a row that cannot be mirrored.
/// </summary>
internal sealed class LargeRowAccess(ShardForExecution shard, Workspace workspace, FetchedRows fetched)
{
    // The last series handled here: when it arrived, when it was handled, and which keys it needed.
    private (Version Priority, Version At, List<ClaimedKey> Keys) _previous = (default, default, []);

    /// <summary>
    /// Handles the <see cref="Workspace.LargeRows"/> of the next transaction in a series (one connection's pipelined
    /// transactions). Returns true if it can wait for mirrors on this shard. Otherwise it cannot run here, and has
    /// either been rerouted or needs holds.
    /// </summary>
    public bool TryMirror(WaitingSeries waiter)
    {
        TransactionSeries series = waiter.Series;
        List<FetchedRow> rows = [.. workspace.LargeRows.Distinct()];
        FetchedRow? unmirrorable = rows.Find(static row => row.MirrorBytes == 0);
        HomeRoute route = RouteOf(waiter, rows, unmirrorable);
        if (!shard.Homes.IsHome(route) && series.TryReroute(route))
            return false;
        if (route.IsBusy && unmirrorable is null && shard.Homes.IsHome(route)
            && rows.TrueForAll(row => fetched.Mirrors.TryReserve(row.DbKeyHash, row.MirrorBytes)))
        {
            rows.ForEach(fetched.Drop);
            return true;
        }
        foreach (FetchedRow row in rows.Where(static row => row.MirrorBytes > 0))
            fetched.Mirrors.CountFallback(row.DbKeyHash, row.MirrorBytes);
        return false;
    }

    private HomeRoute RouteOf(WaitingSeries waiter, List<FetchedRow> rows, FetchedRow? unmirrorable)
    {
        TransactionSeries series = waiter.Series;
        workspace.BeginTransaction();
        series.DeclareKeys(series.CommittedCount, workspace);
        List<ClaimedKey> keys =
            [.. rows.Select(static row => new ClaimedKey(row.Partition, row.DbKeyHash)), .. workspace.WantedKeys];
        DetectContention(waiter, keys);
        HomeRoute? known = HomeRoute.Better(series.Route, shard.Homes.Routes.Find(keys));
        return known is not null && (unmirrorable is null || known.IsPinned)
            ? known
            : shard.Homes.Routes.OnLargeRow((unmirrorable ?? rows[0]).Partition, canMirror: unmirrorable is null, keys);
    }

    /// <summary>
    /// Reports keys as busy if two series need them at the same time. Commit conflicts would not reveal this
    /// contention, because both series would take holds, and a burst of transactions would just queue for those.
    /// </summary>
    private void DetectContention(WaitingSeries waiter, List<ClaimedKey> keys)
    {
        // A priority is an arrival time, so this series was already waiting when the previous series was handled.
        if (waiter.Priority != _previous.Priority && waiter.Priority < _previous.At
            && keys.Intersect(_previous.Keys).Any())
            shard.Homes.Routes.OnContention(keys, _previous.Keys);
        _previous = (waiter.Priority, shard.Clock.Stamp(shard.Now, Version.None), keys);
    }
}
