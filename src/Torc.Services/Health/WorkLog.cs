using Torc.Commands.Administration;
using Torc.Core.Maps;

namespace Torc.Services.Health;

/// <summary>
/// Tracks the progress of topology changes, repairs and catch-ups. The cluster map shows only the remaining work of a
/// change, so the total has to be remembered from its start. One thread updates the log, and any thread may read it.
/// </summary>
internal sealed class WorkLog
{
    internal const int EndedMax = 8;

    private readonly List<Work> _ended = [];
    private Work? _change, _repair, _catchUp;
    private long _rowsSeen, _rowsBeforeRepair, _rowsBeforeCatchUp;
    private volatile Work[] _all = [];

    /// <summary>Raised when an operation finishes.</summary>
    internal event Action<Work>? Ended;

    /// <summary>The running operations, followed by the most recently finished ones, newest first.</summary>
    internal IReadOnlyList<Work> All => _all;

    internal void ObserveMap(ClusterMap map, long wallMs)
    {
        int remaining = Enumerable.Range(0, map.PartitionCount).Count(partition => map.MoveOf(partition) is not null);
        if (map.IsChanging)
            _change ??= new Work(Work.Change, Describe(map), wallMs);
        Update(ref _change, _change is null ? null : WithRemaining(_change, remaining), map.IsChanging, wallMs);
    }

    /// <param name="hasRequestEnded">
    /// Whether a manually requested repair has finished since the last call, possibly without ever being observed.
    /// </param>
    internal void ObserveRepairs(RepairObservation observed, bool hasRequestEnded, long wallMs)
    {
        if (_repair is null && (observed.IsRequested || hasRequestEnded))
            (_repair, _rowsBeforeRepair) = (new Work(Work.Repair, "Repair", wallMs), _rowsSeen);
        Update(ref _repair, _repair is null ? null : _repair with
        {
            Total = observed.Pairs,
            Done = observed.Done,
            Skipped = observed.Skipped,
            Rows = observed.Rows - _rowsBeforeRepair
        }, observed.IsRequested, wallMs);

        if (_catchUp is null && observed.CatchingUp > 0)
            (_catchUp, _rowsBeforeCatchUp) = (new Work(Work.CatchUp, "Catching up", wallMs), _rowsSeen);
        Update(ref _catchUp, _catchUp is null
            ? null
            : WithRemaining(_catchUp, observed.CatchingUp) with { Rows = observed.Rows - _rowsBeforeCatchUp },
            observed.CatchingUp > 0, wallMs);
        _rowsSeen = observed.Rows;
    }

    private static Work WithRemaining(Work work, int remaining) => work with { Total = Math.Max(work.Total, remaining), Done = Math.Max(work.Total - remaining, 0) };

    private static string Describe(ClusterMap map)
    {
        string[] parts = [.. map.Nodes.Where(static node => node.State != NodeState.Normal).GroupBy(static node => node.State).Select(static nodes =>
            $"{nodes.Key switch { NodeState.Joining => "Join", NodeState.Leaving => "Leave", _ => "Removal" }} of "
            + $"{HealthText.Nodes(nodes.Select(static node => (int)node.Id), "node")}")];
        return parts.Length > 0 ? string.Join("; ", parts) : "Rebalancing";
    }

    private void Update(ref Work? tracked, Work? latest, bool isRunning, long wallMs)
    {
        if (latest is null)
            return;
        tracked = isRunning ? latest : null;
        if (!isRunning)
        {
            _ended.Insert(0, latest with { EndedMs = wallMs });
            if (_ended.Count > EndedMax)
                _ended.RemoveAt(EndedMax);
            Ended?.Invoke(_ended[0]);
        }
        _all = [.. new[] { _change, _repair, _catchUp }.OfType<Work>(), .. _ended];
    }
}

/// <summary>
/// The part of <see cref="RepairFigures"/> that <see cref="WorkLog"/> needs: the progress of the last requested repair,
/// the rows fetched since startup, and the number of replicas that are catching up.
/// </summary>
/// <remarks>A repair's progress is counted in pairs of replicas to compare.</remarks>
internal readonly record struct RepairObservation(bool IsRequested, long Pairs, long Done, long Skipped, long Rows, int CatchingUp)
{
    internal static RepairObservation Of(RepairFigures figures) =>
        new(figures.IsRequested, figures.RequestedPairs, figures.RequestedPairsDone, figures.RequestedPairsSkipped, figures.RowsFetched, figures.CatchingUpReplicas);
}
