using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>What a placement cannot give, in words for the operator.</summary>
internal static class PlacementWarnings
{
    /// <param name="nodes">Those that may hold replicas; others in the sets are no fault of the placement.</param>
    /// <param name="sets">Per partition indices of nodes.</param>
    /// <param name="copiesWanted">Replication factor.</param>
    /// <param name="copies">What there are nodes for.</param>
    /// <param name="byWeight">Per node the replicas that its weight asks for.</param>
    /// <param name="tolerance">Replicas by which a node may be off its weight without a word.</param>
    /// <param name="firstComes">Why a node may be off its weight, up to "over weights".</param>
    public static List<string> Of(NodeInfo[] nodes, IReadOnlyList<IReadOnlyCollection<int>> sets, int copiesWanted, int copies, int[] byWeight,
        int tolerance, string firstComes)
    {
        var warnings = new List<string>();
        if (copiesWanted > copies)
            warnings.Add($"Replication factor {copiesWanted} needs {copiesWanted} nodes, "
                + $"but the cluster has {copies}, so the effective replication factor is {copies}.");
        WarnOfShared(warnings, nodes, sets, copies, "data center", node => node.DataCentre);
        WarnOfShared(warnings, nodes, sets, copies, "rack", node => $"{node.DataCentre}/{node.Rack}");
        var held = new int[nodes.Length];
        foreach (int index in sets.SelectMany(members => members))
            held[index]++;
        for (int index = 0; index < held.Length; index++)
        {
            if (Math.Abs(held[index] - byWeight[index]) > tolerance)
                warnings.Add($"Node {nodes[index].Id} holds {held[index]} replicas instead of the {byWeight[index]} "
                    + $"that its weight calls for: {firstComes} over weights.");
        }
        WarnOfCrowdedRacks(warnings, nodes, sets.Count, copies, held, tolerance);
        return warnings;
    }

    /// <summary>With racks for all copies a rack gets one of them: its nodes divide among them what a node alone in its rack has.</summary>
    private static void WarnOfCrowdedRacks(List<string> warnings, NodeInfo[] nodes, int partitions, int copies, int[] held, int tolerance)
    {
        int[] staying = [.. Enumerable.Range(0, nodes.Length).Where(index => !nodes[index].IsGoing)];
        int[] byWeight = Apportionment.Divide(partitions * copies, [.. staying.Select(index => (long)nodes[index].Weight)], [.. staying.Select(_ => (long)partitions)]);
        IGrouping<string, int>[] racks = [.. Enumerable.Range(0, staying.Length).GroupBy(place => $"{nodes[staying[place]].DataCentre}/{nodes[staying[place]].Rack}")];
        foreach (IGrouping<string, int> rack in racks.Where(rack => racks.Length >= copies && rack.Count() > 1))
        {
            if (rack.Sum(place => byWeight[place] - held[staying[place]]) > (tolerance + 1) * rack.Count())
                warnings.Add($"Nodes {string.Join(", ", rack.Select(place => nodes[staying[place]].Id))} share rack "
                    + $"{rack.Key}, which stores only one replica of each key, so nodes in other racks hold more data. "
                    + "Start each new node with its own --rack.");
        }
    }

    private static void WarnOfShared(List<string> warnings, NodeInfo[] nodes, IReadOnlyList<IReadOnlyCollection<int>> sets, int copies, string what,
        Func<NodeInfo, string> domainOf)
    {
        int domains = nodes.Where(node => !node.IsGoing).Select(domainOf).Distinct().Count();
        if (domains == 1)
            return;
        string[] names = [.. nodes.Select(domainOf)];
        int shared = sets.Count(members => members.Select(index => names[index]).Distinct().Count() < copies);
        if (shared > 0)
            warnings.Add($"{shared} of {sets.Count} partitions have two or more replicas in the same {what}: "
                + $"there are {copies} replicas and {domains} {what}s.");
    }
}
