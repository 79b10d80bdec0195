using Torc.Base;
using Torc.Core.Maps;

namespace Torc.Simulator.Loads;

/// <summary>Connections to all members. They follow the map: a new member gets some, and those of one that left are closed once they are idle.</summary>
internal sealed class LoadBalancer(LoadedCluster cluster, int connectionsPerNode, IReadOnlyList<string[]> setup)
{
    private readonly SeededRandom _random = cluster.Random.Fork("balancer");
    private readonly SortedDictionary<int, LoadConnection[]> _connections = [];
    private int[] _members = [];
    private ClusterMap? _followed;

    public bool IsConnected => Follow().All(machine => Array.TrueForAll(_connections[machine], static connection => connection.IsConnected));

    /// <summary>Null when no member that was tried has a connection.</summary>
    /// <param name="preferred">The machine to try first; null for any.</param>
    public LoadConnection? Choose(int? preferred)
    {
        int[] members = Follow();
        int machine = preferred ?? members[_random.Below(members.Length)];
        for (int tries = 0; tries < 4 * members.Length; tries++, machine = members[_random.Below(members.Length)])
        {
            LoadConnection connection = _connections[machine][_random.Below(connectionsPerNode)];
            if (connection.IsConnected)
                return connection;
        }
        return null;
    }

    private int[] Follow()
    {
        if (_followed != cluster.Map)
        {
            _followed = cluster.Map;
            _members = [.. cluster.Machines.Members.Select(static machine => machine.Id)];
            foreach (int machine in _members.Where(machine => !_connections.ContainsKey(machine)))
                _connections[machine] = [.. Enumerable.Range(0, connectionsPerNode)
                    .Select(_ => new LoadConnection(cluster.Callers, machine, setup))];
        }
        if (_connections.Count > _members.Length)
            CloseFormer();
        return _members;
    }

    private void CloseFormer()
    {
        foreach (int machine in _connections.Keys.Except(_members).ToArray())
        {
            if (Array.TrueForAll(_connections[machine], static connection => connection.IsIdle) && _connections.Remove(machine, out LoadConnection[]? former))
                Array.ForEach(former, static connection => connection.Close());
        }
    }
}
