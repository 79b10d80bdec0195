using Torc.Node.Cluster.Control;

namespace Torc.Node.Clients.ClusterMode;

/// <summary>Builds a node's <see cref="ClientTopology"/> on demand, and caches it. Thread-safe.</summary>
internal sealed class TopologyWatch(TorcNode node)
{
    /// <summary>
    /// The cache must also expire by time, because a local replica can fall out of sync or catch up while the
    /// <see cref="ClusterView"/> (this node's snapshot of the cluster's members) stays the same.
    /// </summary>
    private const long CacheLifetimeMicros = 100_000;

    private sealed record CachedTopology(ClientTopology Topology, ClusterView View, long AtMicros);

    private volatile CachedTopology? _cached; // immutable; if two threads rebuild it at once, either result is valid

    public bool IsInUse => _cached is not null;

    /// <summary>Returns the current topology, or null until the cluster is formed.</summary>
    public ClientTopology? GetCurrent(Instant now)
    {
        ClusterView view = node.View;
        CachedTopology? cached = _cached;
        if (cached is not null && cached.View == view && now.MonotonicMicros - cached.AtMicros < CacheLifetimeMicros)
            return cached.Topology;
        if (view.Map is not { } map)
            return null;
        ClientTopology topology = ClientTopology.Of(node, view, map, cached?.Topology, now);
        _cached = new CachedTopology(topology, view, now.MonotonicMicros);
        return topology;
    }
}
