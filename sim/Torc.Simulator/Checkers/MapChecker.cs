using Torc.Base;
using Torc.Core.Maps;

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
        if (!_decided.TryAdd(map.Epoch, (hash, node)) && _decided[map.Epoch].Hash != hash)
            _violations.Add(new Violation(Invariant, $"two maps of epoch {map.Epoch}: node {_decided[map.Epoch].Node} and node {node} hold different ones"));
        if (_persistedEpochs.TryGetValue((node, birth), out ulong before) && before > map.Epoch)
            _violations.Add(new Violation(Invariant, $"node {node} went back from the map of epoch {before} to that of epoch {map.Epoch}"));
        _persistedEpochs[(node, birth)] = map.Epoch;
    }
}
