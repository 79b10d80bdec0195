using Torc.Core.Maps;

namespace Torc.Simulator.Checkers;

/// <summary>
/// Checks that removed nodes stay fenced (invariant 9). No later cluster map may list a removed node's ID or the ID of
/// its data directory (<c>Birth</c>). A node that knows of its removal must not assign a timestamp to a write or
/// acknowledge a write.
/// </summary>
public sealed class FenceChecker
{
    private const int Invariant = 9;
    private readonly Dictionary<ushort, ulong> _removedIds = [];
    private readonly Dictionary<ulong, ulong> _removedBirths = [];
    private readonly HashSet<(int Node, ulong Incarnation)> _awareOfRemoval = [];
    private readonly List<Violation> _violations = [];

    public IReadOnlyList<Violation> Violations => _violations;

    /// <summary>Checks a newly decided cluster map.</summary>
    public void Decided(ClusterMap map)
    {
        foreach (RemovedNode removed in map.Removed)
        {
            _removedIds[removed.Id] = Math.Min(map.Epoch, _removedIds.GetValueOrDefault(removed.Id, ulong.MaxValue));
            _removedBirths[removed.Birth] = Math.Min(map.Epoch, _removedBirths.GetValueOrDefault(removed.Birth, ulong.MaxValue));
        }
        foreach (NodeInfo node in map.Nodes)
        {
            if (_removedIds.GetValueOrDefault(node.Id, ulong.MaxValue) <= map.Epoch
                || _removedBirths.GetValueOrDefault(node.Birth, ulong.MaxValue) <= map.Epoch)
                _violations.Add(new Violation(Invariant, $"the map of epoch {map.Epoch} lists node {node.Id}, which was removed"));
        }
        foreach ((ushort id, ulong epoch) in _removedIds)
        {
            if (epoch < map.Epoch && !map.IsRemoved(id))
                _violations.Add(new Violation(Invariant, $"the map of epoch {map.Epoch} has forgotten that node {id} was removed"));
        }
    }

    /// <summary>
    /// Records that a node's process knows of its removal, because it reported so or has a cluster map that says so.
    /// </summary>
    public void Learned(int node, ulong incarnation) => _awareOfRemoval.Add((node, incarnation));

    /// <summary>
    /// Checks that a process which timestamped or acknowledged a write did not know of its own removal.
    /// </summary>
    public void Acted(long atMicros, int node, ulong incarnation, string what)
    {
        if (_awareOfRemoval.Contains((node, incarnation)))
            _violations.Add(new Violation(Invariant, $"at {atMicros} us node {node} {what} after it knew that it was removed"));
    }
}
