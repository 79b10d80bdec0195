using Torc.Base;
using Torc.Core.Maps;

namespace Torc.Simulator.Loads;

/// <summary>
/// Keeps connections to all members of the cluster. It opens connections to new members, and closes those to former
/// members once they are idle.
/// </summary>
internal sealed class LoadBalancer(LoadedCluster cluster, int connectionsPerNode, IReadOnlyList<string[]> setup)
{
    private readonly SeededRandom _random = cluster.Random.Fork("balancer");
    private readonly SortedDictionary<int, LoadConnection[]> _connections = [];
    private int[] _members = [];
    private ClusterMap? _lastMap;

    public bool IsConnected => RefreshMembers().All(machine => Array.TrueForAll(_connections[machine], static connection => connection.IsConnected));

    /// <summary>Picks an open connection. Returns null if several random attempts find none.</summary>
    /// <param name="preferred">The machine to try first; null for any.</param>
    public LoadConnection? Choose(int? preferred)
    {
        int[] members = RefreshMembers();
        int machine = preferred ?? members[_random.Below(members.Length)];
        for (int tries = 0; tries < 4 * members.Length; tries++, machine = members[_random.Below(members.Length)])
        {
            LoadConnection connection = _connections[machine][_random.Below(connectionsPerNode)];
            if (connection.IsConnected)
                return connection;
        }
        return null;
    }

    private int[] RefreshMembers()
    {
        if (_lastMap != cluster.Map)
        {
            _lastMap = cluster.Map;
            _members = [.. cluster.Machines.Members.Select(static machine => machine.Id)];
            foreach (int machine in _members.Where(machine => !_connections.ContainsKey(machine)))
                _connections[machine] = [.. Enumerable.Range(0, connectionsPerNode)
                    .Select(_ => new LoadConnection(cluster.Callers, machine, setup))];
        }
        if (_connections.Count > _members.Length)
            CloseFormerMembers();
        return _members;
    }

    private void CloseFormerMembers()
    {
        foreach (int machine in _connections.Keys.Except(_members).ToArray())
        {
            if (Array.TrueForAll(_connections[machine], static connection => connection.IsIdle) && _connections.Remove(machine, out LoadConnection[]? former))
                Array.ForEach(former, static connection => connection.Close());
        }
    }
}
