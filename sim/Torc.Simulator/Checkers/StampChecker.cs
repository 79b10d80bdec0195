using Torc.Base;

namespace Torc.Simulator.Checkers;

/// <summary>A coordinator's report that it assigned a timestamp to a write.</summary>
/// <param name="AtMicros">The simulation time of the report.</param>
/// <param name="Node">The coordinator.</param>
/// <param name="Partition">The key's partition.</param>
/// <param name="Version">The new timestamp.</param>
public readonly record struct StampIssued(long AtMicros, int Node, int Partition, Unsigned128 Version);

/// <summary>
/// Checks invariant 2: within a partition, no timestamp is issued twice, and the timestamps of each actor (one run of a
/// node's process) only increase. The check is per partition, because each shard has its own clock, and only versions
/// of the same key are ever compared.
/// </summary>
public sealed class StampChecker
{
    private readonly Dictionary<(int Partition, Unsigned128 Version), StampIssued> _issued = [];
    private readonly Dictionary<(int Partition, ulong Actor), StampIssued> _newest = [];
    private readonly List<Violation> _violations = [];

    public IReadOnlyList<Violation> Violations => _violations;

    public void Issued(StampIssued stamp)
    {
        if (!_issued.TryAdd((stamp.Partition, stamp.Version), stamp))
            _violations.Add(new Violation(2, $"timestamp issued twice: {_issued[(stamp.Partition, stamp.Version)]} and {stamp}"));
        (int, ulong) actor = (stamp.Partition, stamp.Version.Low);
        if (_newest.TryGetValue(actor, out StampIssued before) && stamp.Version < before.Version)
            _violations.Add(new Violation(2, $"a node's timestamps went backward: {before}, then {stamp}"));
        _newest[actor] = stamp;
    }
}
