using Torc.Core.Maps;
using Torc.Core.Rows;

namespace Torc.Cli.Checking;

/// <summary>The cluster that a data set needs, by the rules of docs/operations/sizing.md.</summary>
/// <param name="Nodes">The number of nodes.</param>
/// <param name="Replicas">The number of replicas of each key.</param>
/// <param name="Shards">The number of shards on each node.</param>
/// <param name="DataBytes">The size of one copy of the data.</param>
/// <param name="MemoryBytes">The memory of a node that serves all of its data from memory.</param>
/// <param name="MemoryBytesMin">The lowest <c>maxmemory</c> for a node that reads most values from disk.</param>
/// <param name="DiskBytes">The disk space of a node.</param>
internal sealed record SizeEstimate(
    int Nodes, int Replicas, int Shards, long DataBytes, long MemoryBytes, long MemoryBytesMin, long DiskBytes)
{
    /// <summary>Unless the user chooses the number of nodes, there are enough that each needs no more memory.</summary>
    internal const long NodeMemoryBytesMax = 32L << 30;

    private const int DefaultReplicas = 3, ShardsOfNode = 4;
    private const double MB = 1e6, GB = 1e9;

    internal static SizeEstimate Of(DataSummary data, int? nodes)
    {
        int count = nodes ?? DefaultReplicas;
        while (nodes is null && count < ClusterMap.NodesMax
            && For(data, count, largestBytes: 0).MemoryBytes > NodeMemoryBytesMax)
            count++;
        return For(data, count, data.LargestBytes);
    }

    private static SizeEstimate For(DataSummary data, int nodes, long largestBytes)
    {
        int replicas = Math.Min(DefaultReplicas, nodes);
        double share = (double)replicas / nodes;
        double collections = data.CollectionBytes.Values.Sum();
        double resident = data.Bytes + (3 * collections) + (50.0 * data.Keys) + (25.0 * data.KeysWithTtl);
        double memory = (100 * MB) + (ShardsOfNode * 200 * MB) + Math.Max(share * resident, largestBytes);
        double directories = (12.0 * data.Keys) + (30.0 * data.KeysWithTtl)
            + data.CollectionBytes.Sum(static entry => entry.Value / GB * MemoryPerPagedGB(entry.Key));
        double memoryMin = 2 * ((100 * MB) + (ShardsOfNode * 10 * MB) + (share * directories));
        double stored = Math.Max(share * (data.Bytes + data.SortedSetBytes + (32.0 * data.Keys)), largestBytes);
        double hints = nodes > 1 ? GB : 0;
        double disk = (2.5 * (stored + hints)) + (ShardsOfNode * GB);
        return new SizeEstimate(
            nodes, replicas, ShardsOfNode, (long)data.Bytes, (long)memory, (long)memoryMin, (long)disk);
    }

    private static double MemoryPerPagedGB(RowKind kind) => kind switch
    {
        RowKind.SortedSet => 4 * MB,
        _ => kind.IsPlainList() || kind is RowKind.Stream or RowKind.Series ? MB : 3 * MB,
    };
}
