using Torc.Base;

namespace Torc.Simulator.Checkers;

/// <summary>
/// Checks which replicas a coordinator counts toward a write's quorum. The write itself must have reached each of them;
/// an acknowledgment of any other write does not count (invariant 3). The replica must also not have had a newer epoch
/// for the partition than the coordinator, because it has to refuse the write in that case (invariant 9).
/// </summary>
public sealed class ArrivalChecker
{
    /// <summary>
    /// For each write and replica, the replica's lowest epoch for the partition at any arrival of the write.
    /// </summary>
    private readonly Dictionary<(Unsigned128 Version, int Node), ulong> _arrived = [];

    private readonly List<Violation> _violations = [];

    public IReadOnlyList<Violation> Violations => _violations;

    /// <summary>Records that a write has reached a replica.</summary>
    /// <param name="node">The replica.</param>
    /// <param name="version">The write's unique version.</param>
    /// <param name="epoch">
    /// The epoch at which the partition last changed, according to the replica's cluster map.
    /// </param>
    public void Arrived(int node, Unsigned128 version, ulong epoch) =>
        _arrived[(version, node)] = Math.Min(epoch, _arrived.GetValueOrDefault((version, node), ulong.MaxValue));

    /// <summary>Checks a write that was acknowledged to its client.</summary>
    /// <param name="write">The coordinator's report of the replicas that it counted.</param>
    /// <param name="version">The write's version.</param>
    /// <param name="epoch">
    /// The epoch at which the partition last changed, according to the coordinator's cluster map.
    /// </param>
    public void Decided(WriteDecided write, Unsigned128 version, ulong epoch)
    {
        foreach (int node in write.Counted)
        {
            if (node == write.Coordinator)
                continue;
            if (_arrived.TryGetValue((version, node), out ulong replicaEpoch) && replicaEpoch > epoch)
                _violations.Add(new Violation(9, $"{write} in epoch {epoch}: counted node {node}, which was in epoch {replicaEpoch}"));
            else if (!_arrived.ContainsKey((version, node)))
                _violations.Add(new Violation(3, $"{write}: counted node {node}, which had not received the write"));
        }
    }
}
