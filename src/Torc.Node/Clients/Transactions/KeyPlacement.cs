using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Homes;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Collects where the declared keys of some transactions are stored, which decides where the transactions run. A key
/// for which transactions compete may have a route: a record that names its home, the one shard that runs all
/// transactions on that key.
/// </summary>
internal struct KeyPlacement(TorcNode node, ClusterMap map)
{
    private readonly bool _isStandalone = node.Shards.Count == 1 && map.Nodes.Count == 1;
    private int _firstPartition = -1;
    private bool _spansPartitions, _spansShards;

    public bool IsNodeSick { get; } = node.View.IsSelfSick;

    public readonly bool HasKeys => _firstPartition >= 0;

    /// <summary>The route to follow, or null. If the keys have several, all nodes prefer the same one.</summary>
    public HomeRoute? Route { get; private set; }

    /// <summary>The shard of this node that runs the transactions, or sends them to their home.</summary>
    public readonly int Shard => node.ShardOf(Route?.Partition ?? _firstPartition);

    /// <summary>Whether <see cref="Shard"/> stores all keys.</summary>
    public readonly bool IsOnOneShard => !_spansShards && Shard == node.ShardOf(_firstPartition);

    /// <summary>
    /// The partition that determines the transactions' home: the route's partition or, without a route, the one that
    /// contains all their keys. Null if there is neither, unless this node is sick and so needs another to run them.
    /// </summary>
    public readonly ushort? HomePartition =>
        Route?.Partition ?? (_spansPartitions && !IsNodeSick ? null : (ushort)_firstPartition);

    public void ConsiderRoute(HomeRoute? route) => Route = HomeRoute.Better(Route, route);

    public void Add(byte keyspace, ReadOnlySpan<byte> key)
    {
        if (_isStandalone)
        {
            _firstPartition = 0;
            return;
        }
        int partition = map.PartitionOf(Slots.Of(key));
        _firstPartition = HasKeys ? _firstPartition : partition;
        _spansPartitions |= partition != _firstPartition;
        _spansShards |= node.ShardOf(partition) != node.ShardOf(_firstPartition) || !node.IsInSyncHere(partition);
        // Routes are indexed by a hash of the database and the key.
        if (!node.Routes.IsEmpty)
            ConsiderRoute(node.Routes.Find(Request.DbKeyHashOf(keyspace, StableHash.Hash64(key))));
    }
}
