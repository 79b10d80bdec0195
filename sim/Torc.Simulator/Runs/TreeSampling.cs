using Torc.Simulator.Checkers;
using Torc.Simulator.Cluster;
using Torc.Simulator.Topology;

namespace Torc.Simulator.Runs;

/// <summary>
/// Compares one node's Merkle trees with its rows every few seconds during a run. The invariant of
/// <see cref="TreeChecker"/> must hold at all times, and a check at the end alone would miss errors, because trees are
/// eventually rebuilt.
/// </summary>
/// <param name="machines">The run's machines. Those in service are checked in round-robin order.</param>
/// <param name="isExempt">Returns whether a node is exempt because it may have unreadable records.</param>
internal sealed class TreeSampling(Machines machines, Func<int, bool> isExempt)
{
    private const long IntervalMicros = 4_000_000;
    private readonly List<Violation> _violations = [];
    private long _nextMicros;
    private int _nextMachine;

    public IReadOnlyList<Violation> Violations => _violations;

    public void Sample(long nowMicros)
    {
        if (nowMicros < _nextMicros)
            return;
        _nextMicros = nowMicros + IntervalMicros;
        SimulatedMachine machine = machines.InService[_nextMachine++ % machines.InService.Count];
        if (machine.Host is not { Node.View.Map: not null } host || isExempt(machine.Id))
            return;
        var trees = new List<ReplicaTree>();
        var contents = new ReplicaContents(host.Node.Identity.Self.Id, [], trees, []);
        foreach (ShardHost shard in host.Shards)
            contents.Collect(shard.Shard, machine.Disks[shard.Shard.Index], host.Node);
        foreach (Violation violation in TreeChecker.Check(trees.Where(tree => tree.WereRead && host.Node.IsInSyncHere(tree.Partition))))
            _violations.Add(violation with { What = $"at {nowMicros} us: {violation.What}" });
    }
}
