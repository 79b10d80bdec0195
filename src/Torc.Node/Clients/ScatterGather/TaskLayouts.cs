using System.Collections.Immutable;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// Caches the other nodes' shard counts and, for each consistency level, the default <see cref="TaskLayout"/>, which
/// says which replicas answer a distributed query for which partitions. Thread-safe.
/// </summary>
internal sealed class TaskLayouts
{
    private sealed record CachedLayout(ClusterView View, ImmutableDictionary<ushort, int> Shards, TaskLayout Layout);

    private readonly CachedLayout?[] _cached = new CachedLayout?[Levels.Count];
    private ImmutableDictionary<ushort, int> _shards = ImmutableDictionary<ushort, int>.Empty;

    /// <summary>
    /// Returns a node's shard count, or null if it has not reported one. Callers then assume this node's count.
    /// </summary>
    public int? ShardCountOf(ushort node) => Volatile.Read(ref _shards).TryGetValue(node, out int shards) ? shards : null;

    public void RecordShardCount(ushort node, int shards) =>
        ImmutableInterlocked.AddOrUpdate(ref _shards, node, shards, (_, _) => shards);

    /// <summary>
    /// Returns the layout for a query's first attempt. The result may be shared, so do not modify it.
    /// </summary>
    public TaskLayout InitialLayout(TorcNode node, ConsistencyLevel level, GatherOptions options)
    {
        (ClusterView view, ImmutableDictionary<ushort, int> shards) = (node.View, Volatile.Read(ref _shards));
        bool isCacheable = options is { PartitionsMax: int.MaxValue, BalancesAcrossReplicas: false, Partitions: null };
        if (isCacheable && Volatile.Read(ref _cached[(int)level]) is { } cached && cached.View == view && cached.Shards == shards)
            return cached.Layout;
        var layout = new TaskLayout(node, view, level, options.Partitions ?? node.AllPartitions, options, null);
        if (isCacheable && !layout.LacksLocalReplica)
            Volatile.Write(ref _cached[(int)level], new CachedLayout(view, shards, layout));
        return layout;
    }
}
