using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>
/// Scores how well a replica set is spread over data centers and racks, where a penalty of 0 is best. No data center
/// should hold more replicas of a partition than necessary, and the same applies to the racks within each data center.
/// </summary>
internal sealed class ReplicaSpread
{
    private const int CenterWeight = 100;

    private readonly int[] _centerOf, _rackOf, _centerOfRack, _nodesPerCenter, _nodesPerRack, _perCenter, _perRack;
    private readonly int _centerCap;

    /// <param name="nodes">All nodes that can appear in a set.</param>
    /// <param name="eligible">For each node, whether it may hold replicas.</param>
    /// <param name="replicas">The size of a replica set.</param>
    public ReplicaSpread(NodeInfo[] nodes, bool[] eligible, int replicas)
    {
        string[] centers = [.. nodes.Select(node => node.DataCenter).Distinct()];
        (string, string)[] racks = [.. nodes.Select(node => (node.DataCenter, node.Rack)).Distinct()];
        _centerOf = [.. nodes.Select(node => Array.IndexOf(centers, node.DataCenter))];
        _rackOf = [.. nodes.Select(node => Array.IndexOf(racks, (node.DataCenter, node.Rack)))];
        _centerOfRack = [.. racks.Select(rack => Array.IndexOf(centers, rack.Item1))];
        _nodesPerCenter = new int[centers.Length];
        _nodesPerRack = new int[racks.Length];
        _perCenter = new int[centers.Length];
        _perRack = new int[racks.Length];
        for (int node = 0; node < nodes.Length; node++)
        {
            _nodesPerCenter[_centerOf[node]] += eligible[node] ? 1 : 0;
            _nodesPerRack[_rackOf[node]] += eligible[node] ? 1 : 0;
        }
        _centerCap = Cap(_nodesPerCenter, replicas);
    }

    /// <summary>
    /// Returns the penalty of a set after removing one node and adding another. Pass -1 to skip either step.
    /// </summary>
    public int Penalty(List<int> members, int without = -1, int with = -1)
    {
        Array.Clear(_perCenter);
        foreach (int node in members)
            Count(node, node == without ? 0 : 1);
        if (with >= 0)
            Count(with, 1);
        int penalty = 0;
        for (int center = 0; center < _perCenter.Length; center++)
            penalty += CenterWeight * Math.Max(0, _perCenter[center] - _centerCap);
        foreach (int node in members)
            penalty += TakeExcess(_rackOf[node]);
        return with >= 0 ? penalty + TakeExcess(_rackOf[with]) : penalty;
    }

    /// <summary>Returns the number of replicas above a rack's cap, and resets the rack's count.</summary>
    private int TakeExcess(int rack)
    {
        int replicas = _perRack[rack];
        _perRack[rack] = 0;
        return replicas > 1 ? Math.Max(0, replicas - RackCap(_centerOfRack[rack])) : 0;
    }

    private void Count(int node, int by)
    {
        _perCenter[_centerOf[node]] += by;
        _perRack[_rackOf[node]] += by;
    }

    private int RackCap(int center)
    {
        int wanted = Math.Min(_perCenter[center], _nodesPerCenter[center]), cap = 0, capacity = 0;
        while (capacity < wanted)
        {
            cap++;
            capacity = 0;
            for (int rack = 0; rack < _nodesPerRack.Length; rack++)
                capacity += _centerOfRack[rack] == center ? Math.Min(cap, _nodesPerRack[rack]) : 0;
        }
        return cap;
    }

    /// <summary>Returns the smallest limit per data center that still fits all replicas.</summary>
    private static int Cap(int[] nodes, int replicas)
    {
        int cap = 1;
        while (nodes.Sum(count => Math.Min(cap, count)) < Math.Min(replicas, nodes.Sum()))
            cap++;
        return cap;
    }
}
