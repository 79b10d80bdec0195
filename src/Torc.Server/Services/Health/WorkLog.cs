using Torc.Commands.Administration;
using Torc.Core.Maps;

namespace Torc.Server.Services.Health;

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

    internal void SeeMap(ClusterMap map, long wallMs)
    {
        int left = Enumerable.Range(0, map.PartitionCount).Count(partition => map.MoveOf(partition) is not null);
        if (map.IsChanging)
            _change ??= new Work(Work.Change, Describe(map), wallMs);
        Follow(ref _change, _change is null ? null : WithLeft(_change, left), map.IsChanging, wallMs);
    }

    /// <param name="hasRequestEnded">
    /// Whether a manually requested repair has finished since the last call, possibly without ever being observed.
    /// </param>
    internal void SeeRepairs(RepairObservation sight, bool hasRequestEnded, long wallMs)
    {
        if (_repair is null && (sight.IsRequested || hasRequestEnded))
            (_repair, _rowsBeforeRepair) = (new Work(Work.Repair, "Repair", wallMs), _rowsSeen);
        Follow(ref _repair, _repair is null ? null : _repair with
        {
            Total = sight.Pairs,
            Done = sight.Done,
            Skipped = sight.Skipped,
            Rows = sight.Rows - _rowsBeforeRepair
        }, sight.IsRequested, wallMs);

        if (_catchUp is null && sight.Incomplete > 0)
            (_catchUp, _rowsBeforeCatchUp) = (new Work(Work.CatchUp, "Catching up", wallMs), _rowsSeen);
        Follow(ref _catchUp, _catchUp is null
            ? null
            : WithLeft(_catchUp, sight.Incomplete) with { Rows = sight.Rows - _rowsBeforeCatchUp },
            sight.Incomplete > 0, wallMs);
        _rowsSeen = sight.Rows;
    }

    private static Work WithLeft(Work work, int left) => work with { Total = Math.Max(work.Total, left), Done = Math.Max(work.Total - left, 0) };

    private static string Describe(ClusterMap map)
    {
        string[] parts = [.. map.Nodes.Where(static node => node.State != NodeState.Normal).GroupBy(static node => node.State).Select(static same =>
            $"{same.Key switch { NodeState.Joining => "Join", NodeState.Leaving => "Leave", _ => "Removal" }} of "
            + $"{HealthText.Nodes(same.Select(static node => (int)node.Id), "node")}")];
        return parts.Length > 0 ? string.Join("; ", parts) : "Rebalancing";
    }

    private void Follow(ref Work? kept, Work? now, bool goesOn, long wallMs)
    {
        if (now is null)
            return;
        kept = goesOn ? now : null;
        if (!goesOn)
        {
            _ended.Insert(0, now with { EndedMs = wallMs });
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
internal readonly record struct RepairObservation(bool IsRequested, long Pairs, long Done, long Skipped, long Rows, int Incomplete)
{
    internal static RepairObservation Of(RepairFigures figures) =>
        new(figures.IsRequested, figures.RequestedPairs, figures.RequestedPairsDone, figures.RequestedPairsSkipped, figures.RowsFetched, figures.Incomplete);
}
