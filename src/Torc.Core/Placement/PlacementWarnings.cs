using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>Builds the operator's warnings about requirements that a placement does not meet.</summary>
internal static class PlacementWarnings
{
    /// <param name="nodes">The nodes that the sets refer to. Departing nodes do not count as available.</param>
    /// <param name="sets">The node indices of each partition's replicas.</param>
    /// <param name="wantedReplicas">The configured replication factor.</param>
    /// <param name="replicas">The replication factor that the number of nodes allows.</param>
    /// <param name="byWeight">The number of replicas that each node should hold, according to its weight.</param>
    /// <param name="tolerance">
    /// The number of replicas by which a node may deviate from that share without a warning.
    /// </param>
    /// <param name="priorityReason">The explanation for such a deviation. The warning appends "over weights" to it.</param>
    public static List<string> Of(NodeInfo[] nodes, IReadOnlyList<IReadOnlyCollection<int>> sets, int wantedReplicas, int replicas, int[] byWeight,
        int tolerance, string priorityReason)
    {
        var warnings = new List<string>();
        if (wantedReplicas > replicas)
            warnings.Add($"Replication factor {wantedReplicas} needs {wantedReplicas} nodes, "
                + $"but the cluster has {replicas}, so the effective replication factor is {replicas}.");
        WarnOfShared(warnings, nodes, sets, replicas, "data center", node => node.DataCenter);
        WarnOfShared(warnings, nodes, sets, replicas, "rack", node => $"{node.DataCenter}/{node.Rack}");
        var held = new int[nodes.Length];
        foreach (int index in sets.SelectMany(members => members))
            held[index]++;
        for (int index = 0; index < held.Length; index++)
        {
            if (Math.Abs(held[index] - byWeight[index]) > tolerance)
                warnings.Add($"Node {nodes[index].Id} holds {held[index]} replicas instead of the {byWeight[index]} "
                    + $"that its weight calls for: {priorityReason} over weights.");
        }
        WarnOfCrowdedRacks(warnings, nodes, sets.Count, replicas, held, tolerance);
        return warnings;
    }

    /// <summary>
    /// Warns about underused nodes that share a rack. With enough racks, each rack holds at most one replica of a
    /// partition, however many nodes it has.
    /// </summary>
    private static void WarnOfCrowdedRacks(List<string> warnings, NodeInfo[] nodes, int partitions, int replicas, int[] held, int tolerance)
    {
        int[] staying = [.. Enumerable.Range(0, nodes.Length).Where(index => !nodes[index].IsDeparting)];
        int[] byWeight = Apportionment.Divide(
            partitions * replicas,
            [.. staying.Select(index => (long)nodes[index].Weight)],
            [.. staying.Select(_ => (long)partitions)]);
        IGrouping<string, int>[] racks =
        [
            .. Enumerable.Range(0, staying.Length)
                .GroupBy(index => $"{nodes[staying[index]].DataCenter}/{nodes[staying[index]].Rack}")
        ];
        foreach (IGrouping<string, int> rack in racks.Where(rack => racks.Length >= replicas && rack.Count() > 1))
        {
            if (rack.Sum(index => byWeight[index] - held[staying[index]]) > (tolerance + 1) * rack.Count())
                warnings.Add($"Nodes {string.Join(", ", rack.Select(index => nodes[staying[index]].Id))} share rack "
                    + $"{rack.Key}, which stores only one replica of each key, so nodes in other racks hold more data. "
                    + "Start each new node with its own --rack.");
        }
    }

    private static void WarnOfShared(List<string> warnings, NodeInfo[] nodes, IReadOnlyList<IReadOnlyCollection<int>> sets, int replicas, string domainKind,
        Func<NodeInfo, string> domainOf)
    {
        int domains = nodes.Where(node => !node.IsDeparting).Select(domainOf).Distinct().Count();
        if (domains == 1)
            return;
        string[] names = [.. nodes.Select(domainOf)];
        int shared = sets.Count(members => members.Select(index => names[index]).Distinct().Count() < replicas);
        if (shared > 0)
            warnings.Add($"{shared} of {sets.Count} partitions have two or more replicas in the same {domainKind}: "
                + $"there are {replicas} replicas and {domains} {domainKind}s.");
    }
}
