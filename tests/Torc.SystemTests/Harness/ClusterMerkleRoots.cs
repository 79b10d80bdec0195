using System.Text.Json;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Harness;

/// <summary>Compares the Merkle roots that the nodes of a cluster report.</summary>
internal static class ClusterMerkleRoots
{
    /// <summary>Waits until all replicas of each partition report the same root.</summary>
    internal static void WaitUntilEqual(TorcCluster cluster, int replicas = 3) => Wait.UntilHolds(() =>
    {
        ILookup<long, string?> roots = cluster.Nodes.SelectMany(Of)
            .ToLookup(static root => root.Partition, static root => root.Root);
        using JsonDocument ring = JsonDocument.Parse(cluster[0].Get("/v1/ring"));
        int partitions = ring.RootElement.GetProperty("partitions").GetArrayLength();
        roots.Count.ShouldBe(partitions);
        Enumerable.Range(0, partitions)
            .Where(partition => roots[partition].Count() != replicas || roots[partition].Distinct().Count() != 1)
            .ShouldBeEmpty("partitions whose replicas differ, or do not all report a root");
    });

    private static IEnumerable<(long Partition, string? Root)> Of(TorcNode node)
    {
        using RespClient client = node.Connect();
        return [.. client.Call("TORC.REPAIR", "ROOTS").Items
            .Select(static pair => (pair.Items[0].Integer, RespClient.TextOf(pair.Items[1])))];
    }
}
