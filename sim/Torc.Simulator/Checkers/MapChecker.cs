using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Placement;

namespace Torc.Simulator.Checkers;

/// <summary>
/// Checks invariant 9 for cluster maps: all nodes that have a map of the same epoch have identical bytes, and no node
/// persists an older map after a newer one.
/// </summary>
public sealed class MapChecker
{
    private const int Invariant = 9;
    private readonly Dictionary<ulong, (ulong Hash, int Node)> _decided = [];
    private readonly Dictionary<(int Node, ulong Birth), ulong> _persistedEpochs = [];
    private readonly HashSet<ulong> _birthsWithFirstMap = [];
    private readonly List<Violation> _violations = [];

    public IReadOnlyList<Violation> Violations => _violations;

    /// <summary>Checks a map that a node has persisted.</summary>
    /// <param name="node">The machine.</param>
    /// <param name="birth">The ID of the node's data directory, which changes when the disk is wiped.</param>
    /// <param name="map">The map.</param>
    public void Persisted(int node, ulong birth, ClusterMap map)
    {
        using var bytes = new ByteWriter();
        map.Encode(bytes);
        ulong hash = StableHash.Hash64(bytes.Written);
        if (map.Epoch == Planner.FirstEpoch)
            OnFirstMap(birth, map);
        if (!_decided.TryAdd(map.Epoch, (hash, node)) && _decided[map.Epoch].Hash != hash)
            _violations.Add(new Violation(Invariant, $"two maps of epoch {map.Epoch}: node {_decided[map.Epoch].Node} and node {node} hold different ones"));
        if (_persistedEpochs.TryGetValue((node, birth), out ulong before) && before > map.Epoch)
            _violations.Add(new Violation(Invariant, $"node {node} went back from the map of epoch {before} to that of epoch {map.Epoch}"));
        _persistedEpochs[(node, birth)] = map.Epoch;
    }

    /// <summary>
    /// The first map is formed again if every disk that had it was wiped. The new map then lists other data directories
    /// for those nodes. Nothing else can have used the old map, because no later one exists.
    /// </summary>
    private void OnFirstMap(ulong birth, ClusterMap map)
    {
        if (_decided.Count == 1 && !map.Nodes.Any(node => _birthsWithFirstMap.Contains(node.Birth)))
        {
            _decided.Clear();
            _birthsWithFirstMap.Clear();
        }
        _birthsWithFirstMap.Add(birth);
    }
}
