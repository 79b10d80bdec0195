using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>
/// Scores how well a replica set is spread over data centers and racks, where a penalty of 0 is best. No data center
/// should hold more replicas of a partition than necessary, and the same applies to the racks within each data center.
/// </summary>
internal sealed class ReplicaSpread
{
    private const int CentreWeight = 100;

    private readonly int[] _centreOf, _rackOf, _centreOfRack, _nodesPerCentre, _nodesPerRack, _perCentre, _perRack;
    private readonly int _centreCap;

    /// <param name="nodes">All nodes that can appear in a set.</param>
    /// <param name="eligible">For each node, whether it may hold replicas.</param>
    /// <param name="copies">The size of a replica set.</param>
    public ReplicaSpread(NodeInfo[] nodes, bool[] eligible, int copies)
    {
        string[] centres = [.. nodes.Select(node => node.DataCentre).Distinct()];
        (string, string)[] racks = [.. nodes.Select(node => (node.DataCentre, node.Rack)).Distinct()];
        _centreOf = [.. nodes.Select(node => Array.IndexOf(centres, node.DataCentre))];
        _rackOf = [.. nodes.Select(node => Array.IndexOf(racks, (node.DataCentre, node.Rack)))];
        _centreOfRack = [.. racks.Select(rack => Array.IndexOf(centres, rack.Item1))];
        _nodesPerCentre = new int[centres.Length];
        _nodesPerRack = new int[racks.Length];
        _perCentre = new int[centres.Length];
        _perRack = new int[racks.Length];
        for (int node = 0; node < nodes.Length; node++)
        {
            _nodesPerCentre[_centreOf[node]] += eligible[node] ? 1 : 0;
            _nodesPerRack[_rackOf[node]] += eligible[node] ? 1 : 0;
        }
        _centreCap = Cap(_nodesPerCentre, copies);
    }

    /// <summary>
    /// Returns the penalty of a set after removing one node and adding another. Pass -1 to skip either step.
    /// </summary>
    public int Penalty(List<int> members, int without = -1, int with = -1)
    {
        Array.Clear(_perCentre);
        foreach (int node in members)
            Count(node, node == without ? 0 : 1);
        if (with >= 0)
            Count(with, 1);
        int penalty = 0;
        for (int centre = 0; centre < _perCentre.Length; centre++)
            penalty += CentreWeight * Math.Max(0, _perCentre[centre] - _centreCap);
        foreach (int node in members)
            penalty += TakeExcess(_rackOf[node]);
        return with >= 0 ? penalty + TakeExcess(_rackOf[with]) : penalty;
    }

    /// <summary>Returns the number of replicas above a rack's cap, and resets the rack's count.</summary>
    private int TakeExcess(int rack)
    {
        int replicas = _perRack[rack];
        _perRack[rack] = 0;
        return replicas > 1 ? Math.Max(0, replicas - RackCap(_centreOfRack[rack])) : 0;
    }

    private void Count(int node, int by)
    {
        _perCentre[_centreOf[node]] += by;
        _perRack[_rackOf[node]] += by;
    }

    private int RackCap(int centre)
    {
        int wanted = Math.Min(_perCentre[centre], _nodesPerCentre[centre]), cap = 0, room = 0;
        while (room < wanted)
        {
            cap++;
            room = 0;
            for (int rack = 0; rack < _nodesPerRack.Length; rack++)
                room += _centreOfRack[rack] == centre ? Math.Min(cap, _nodesPerRack[rack]) : 0;
        }
        return cap;
    }

    /// <summary>Returns the smallest limit per data center that still fits all replicas.</summary>
    private static int Cap(int[] nodes, int copies)
    {
        int cap = 1;
        while (nodes.Sum(count => Math.Min(cap, count)) < Math.Min(copies, nodes.Sum()))
            cap++;
        return cap;
    }
}
