using System.Collections.Immutable;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// Caches the other nodes' shard counts, and the default <see cref="TaskLayout"/> of each consistency level, from one
/// query to the next. Thread-safe.
/// </summary>
internal sealed class TaskLayouts
{
    private sealed record Usual(ClusterView View, ImmutableDictionary<ushort, int> Shards, TaskLayout Layout);

    private readonly Usual?[] _usual = new Usual?[Levels.Count];
    private ImmutableDictionary<ushort, int> _shards = ImmutableDictionary<ushort, int>.Empty;

    /// <summary>
    /// Returns a node's shard count, or null if it has not reported one. Callers then assume this node's count.
    /// </summary>
    public int? ShardsOf(ushort node) => Volatile.Read(ref _shards).TryGetValue(node, out int shards) ? shards : null;

    public void Learn(ushort node, int shards) => ImmutableInterlocked.AddOrUpdate(ref _shards, node, shards, (_, _) => shards);

    /// <summary>
    /// Returns the layout for a query's first attempt. The result may be shared, so do not modify it.
    /// </summary>
    public TaskLayout First(TorcNode node, ConsistencyLevel level, GatherOptions terms)
    {
        (ClusterView view, ImmutableDictionary<ushort, int> shards) = (node.View, Volatile.Read(ref _shards));
        bool isUsual = terms is { PartitionsMax: int.MaxValue, Spreads: false, Partitions: null };
        if (isUsual && Volatile.Read(ref _usual[(int)level]) is { } usual && usual.View == view && usual.Shards == shards)
            return usual.Layout;
        var layout = new TaskLayout(node, view, level, terms.Partitions ?? node.AllPartitions, terms, null);
        if (isUsual && !layout.LacksLocalReplica)
            Volatile.Write(ref _usual[(int)level], new Usual(view, shards, layout));
        return layout;
    }
}
