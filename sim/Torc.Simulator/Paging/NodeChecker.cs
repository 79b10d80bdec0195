using Torc.Node.Replication.Shards;
using Torc.Simulator.Checkers;
using Torc.Simulator.Cluster;
using Torc.Simulator.Topology;

namespace Torc.Simulator.Paging;

/// <summary>
/// Checks the tree nodes of paged collections. Every node that is reachable from a row's manifest, or from a lease
/// (which pins a tree that is still in use), must be stored. At the end of the run, no other node may remain. The
/// checker reads the stores directly during the run, because a replica fetches a missing node from a peer, so clients
/// rarely notice.
/// </summary>
/// <param name="machines">The machines of the run.</param>
/// <param name="isCorrupted">
/// Returns whether bits were flipped on a machine's disks, which exempts the machine from the checks.
/// </param>
internal sealed class NodeChecker(Machines machines, Func<int, bool> isCorrupted)
{
    public const int Invariant = 25;

    private const long IntervalMicros = 700_000;

    private readonly List<Violation> _violations = [];
    private long _nextMicros;
    private int _nextMachine;

    public IReadOnlyList<Violation> Violations => _violations;

    /// <summary>The number of levels of the tallest tree so far.</summary>
    public int HeightMax { get; private set; }

    private IEnumerable<SimulatedMachine> Intact => machines.Members.Where(machine => !isCorrupted(machine.Id));

    /// <summary>Checks one machine per interval, in round-robin order.</summary>
    public void Sample(long nowMicros)
    {
        if (nowMicros < _nextMicros)
            return;
        _nextMicros = nowMicros + IntervalMicros;
        CheckReachable(machines.InService[_nextMachine++ % machines.InService.Count], nowMicros);
    }

    public void CheckReachable(SimulatedMachine machine, long nowMicros)
    {
        foreach (StoredTrees trees in isCorrupted(machine.Id) ? [] : WalkShards(machine))
        {
            HeightMax = Math.Max(HeightMax, trees.HeightMax);
            if (trees.Gaps is [string gap, ..])
                _violations.Add(new Violation(Invariant, $"at {nowMicros} us: on machine {machine.Id}, {gap}"));
        }
    }

    /// <summary>Describes the cleanup that is still under way, or returns null if there is none.</summary>
    public string? FindPendingCleanup() => Intact
        .SelectMany(static machine => machine.Host?.Shards ?? [], static (machine, host) => (machine.Id, host.Shard))
        .Where(static each => !each.Shard.Paging.Scrub.IsIdle || HasLeasesOrSweeps(each.Shard))
        .Select(static each => $"machine {each.Id} is {(each.Shard.Paging.Scrub.IsIdle ? "sweeping" : "scrubbing")}")
        .FirstOrDefault();

    public void CheckNoOrphans()
    {
        foreach (SimulatedMachine machine in Intact)
        {
            if (WalkShards(machine).SelectMany(static trees => trees.Unreached()).ToArray() is [var first, ..] orphans)
            {
                _violations.Add(new Violation(Invariant,
                    $"machine {machine.Id} keeps {orphans.Length} orphaned nodes, such as one of {first.Key}"));
            }
        }
    }

    private static bool HasLeasesOrSweeps(Shard shard) => shard.Chunks.Owners.Any(static owner =>
        owner.Trees.Leases.Count > 0 || owner.Trees.Marks.Count > 0 || owner.IsCheckpointing);

    private static IEnumerable<StoredTrees> WalkShards(SimulatedMachine machine) => (machine.Host?.Shards ?? [])
        .Select(host => new StoredTrees(host.Shard, machine.Disks[host.Shard.Index]).WalkRows().WalkLeases());
}
