using Torc.Core.Replication;

namespace Torc.Simulator.Checkers;

/// <summary>
/// A coordinator's report of an acknowledged write, with the replica sets of the cluster map that it used.
/// </summary>
/// <param name="StartedMicros">The time at which the coordinator began to count acknowledgments.</param>
/// <param name="DecidedMicros">The time at which the write was acknowledged to the client.</param>
/// <param name="Coordinator">The coordinator's node ID.</param>
/// <param name="Partition">The key's partition.</param>
/// <param name="Level">The write's consistency level.</param>
/// <param name="Counted">The replicas whose acknowledgments counted, including the coordinator.</param>
public sealed record WriteDecided(long StartedMicros, long DecidedMicros, int Coordinator, int Partition, ConsistencyLevel Level, IReadOnlyList<int> Counted)
{
    public required PartitionReplicaSets Sets { get; init; }

    /// <summary>Whether the coordinator's cluster map allowed sloppy quorums.</summary>
    public bool MayCountHints { get; init; }

    /// <summary>The replicas that counted because a fallback node stored a hint for them.</summary>
    public IReadOnlyList<int> HintedFor { get; init; } = [];

    public override string ToString() =>
        $"write of partition {Partition} at {Level} by node {Coordinator} in [{StartedMicros}, {DecidedMicros}], counted {string.Join(' ', Counted)}"
        + (HintedFor.Count == 0 ? "" : $" and hints for {string.Join(' ', HintedFor)}")
        + $" of {string.Join(' ', Sets.Present)}{(Sets.Pending.Count == 0 ? "" : $" moving to {string.Join(' ', Sets.Pending)}")}";
}

/// <summary>
/// Checks that each acknowledged write had a valid quorum (invariant 3). Only distinct replicas that were in sync at
/// some time during the write count. The consistency level must be met in the current replica set and, while the
/// partition moves, also in the new set. A hint counts only for a replica that was not counted itself, only with sloppy
/// quorums, and only below ALL. A new replica counts toward the new set even while it is catching up, because the
/// in-sync replicas of the current set have the row.
/// </summary>
public sealed class QuorumChecker
{
    private const int Invariant = 3;
    private readonly Dictionary<(int Node, int Partition, bool IsLocal), List<(long, bool)>> _syncHistory = [];
    private readonly List<Violation> _violations = [];

    public IReadOnlyList<Violation> Violations => _violations;

    /// <summary>Records whether a replica is in sync from this time on. Replicas are initially not in sync.</summary>
    /// <remarks>With <paramref name="isLocal"/>, the change concerns the local consistency levels only.</remarks>
    public void SetInSync(int node, int partition, bool isInSync, long atMicros, bool isLocal = false)
    {
        if (!_syncHistory.TryGetValue((node, partition, isLocal), out List<(long, bool)>? changes))
            _syncHistory[(node, partition, isLocal)] = changes = [];
        changes.Add((atMicros, isInSync));
    }

    public void Decided(WriteDecided write)
    {
        var nodes = new HashSet<int>();
        foreach (int node in write.Counted)
        {
            if (!write.Sets.Members.Contains(node))
                Report(write, $"counted node {node}, which is not a replica");
            else if (!write.Sets.IsNewcomer(node) && !WasInSync(node, write, isLocal: false)
                && !(Levels.IsLocal(write.Level) && WasInSync(node, write, isLocal: true)))
                Report(write, $"counted node {node}, which was catching up");
            if (!nodes.Add(node))
                Report(write, $"counted node {node} twice");
        }
        foreach (int target in write.HintedFor)
        {
            if (!write.MayCountHints || write.Level == ConsistencyLevel.All)
                Report(write, $"counted a hint for node {target}");
            else if (!write.Sets.Members.Contains(target) || !nodes.Add(target))
                Report(write, $"counted a hint for node {target}, which is not a replica or was already counted");
        }
        CheckSet(write, nodes, write.Sets.Present);
        if (write.Sets.Pending.Count > 0)
            CheckSet(write, nodes, write.Sets.Pending);
    }

    private void CheckSet(WriteDecided write, HashSet<int> nodes, IReadOnlyList<int> set)
    {
        Func<int, int> dataCenterOf = write.Sets.DataCenterOf;
        if (Levels.IsLocal(write.Level))
            CheckDataCenter(write, nodes, set, dataCenterOf(write.Coordinator), write.Level);
        else if (write.Level != ConsistencyLevel.EachQuorum)
            CheckCount(write, set.Count(nodes.Contains), Levels.Required(write.Level, set.Count));
        else
            foreach (int dataCenter in set.Select(dataCenterOf).Distinct())
                CheckDataCenter(write, nodes, set, dataCenter, ConsistencyLevel.Quorum);
    }

    private void CheckDataCenter(WriteDecided write, HashSet<int> nodes, IReadOnlyList<int> set, int dataCenter, ConsistencyLevel level)
    {
        int[] local = [.. set.Where(node => write.Sets.DataCenterOf(node) == dataCenter)];
        CheckCount(write, local.Count(nodes.Contains), Levels.Required(level, Math.Max(local.Length, 1)));
    }

    private void CheckCount(WriteDecided write, int counted, int required)
    {
        if (counted < required)
            Report(write, $"counted {counted} replicas of {required} required");
    }

    private void Report(WriteDecided write, string what) =>
        _violations.Add(new Violation(Invariant, $"{write}: {what}"));

    /// <summary>
    /// Returns whether the replica was in sync at some time during the write. A replica that fell out of sync in the
    /// same microsecond as the write began still counts, because the order of the two events is unknown.
    /// </summary>
    private bool WasInSync(int node, WriteDecided write, bool isLocal)
    {
        if (!_syncHistory.TryGetValue((node, write.Partition, isLocal), out List<(long, bool)>? changes))
            return false;
        bool before = false;
        foreach ((long at, bool isInSync) in changes)
        {
            if (at < write.StartedMicros)
                before = isInSync;
            else if (at <= write.DecidedMicros && isInSync)
                return true;
        }
        return before;
    }
}
