using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.Notifications;
using Torc.Storage;
using Torc.Tests.Node.Replication.Transactions;

namespace Torc.Tests.Node.Replication.Expiry;

/// <summary>Creates and fills clusters for the tests of expiry.</summary>
internal static class ExpiringCluster
{
    /// <summary>Turns <c>expired</c> notifications on, so that every key is deleted through a quorum.</summary>
    public static NodeOptions Notifying { get; } =
        new() { KeyEvents = KeyEventKinds.KeyeventChannel | KeyEventKinds.Expired };

    public static LoopCluster Open(
        int nodes, NodeOptions? options = null, StorageMode mode = StorageMode.Memory, int dataCenters = 1,
        byte levelMax = ClusterLevel.Newest) => new(
        nodes, partitions: 4, shards: 1, options: options, dataCenters: dataCenters, levelMax: levelMax,
        storage: new StorageOptions { SegmentBytes = 256 << 10, Mode = mode });

    /// <summary>Runs a command once for each number, which replaces the # in it.</summary>
    public static void Repeat(this LoopCluster cluster, string command, int count, int from = 0, int node = 0)
    {
        foreach (int[] batch in Enumerable.Range(from, count).Chunk(200))
        {
            IEnumerable<string> commands = batch.Select(number => command.Replace("#", $"{number}"));
            cluster.Pipeline(node, string.Join('|', commands)).ShouldNotContain("-");
        }
    }

    /// <summary>The number of keys that each node stores, including those that have expired.</summary>
    public static long[] StoredKeys(this LoopCluster cluster) =>
        [.. cluster.Nodes().Select(static node => node.LiveRecords())];

    public static long[] QueueLengths(this LoopCluster cluster) =>
        [.. cluster.Nodes().Select(static node => node.Node.ExpiryQueueLength)];

    public static IEnumerable<LoopNode> Nodes(this LoopCluster cluster) =>
        Enumerable.Range(0, cluster.Settings.FirstNodes.Count).Select(node => cluster[node]);
}
