using Torc.Node.Cluster.Control;

namespace Torc.Node.Clients.ClusterMode;

/// <summary>Builds a node's <see cref="ClientTopology"/> on demand, and caches it. Thread-safe.</summary>
internal sealed class TopologyWatch(TorcNode node)
{
    /// <summary>
    /// The cache's lifetime. It must expire because a local replica can fall out of sync or catch up without a new
    /// <see cref="ClusterView"/>.
    /// </summary>
    private const long CheckMicros = 100_000;

    private sealed record Made(ClientTopology Topology, ClusterView View, long AtMicros);

    private volatile Made? _made; // The entry is immutable. If two threads rebuild it at once, either result is valid.

    /// <summary>Returns the current topology, or null until the cluster is formed.</summary>
    public ClientTopology? At(Instant now)
    {
        ClusterView view = node.View;
        Made? made = _made;
        if (made is not null && made.View == view && now.MonotonicMicros - made.AtMicros < CheckMicros)
            return made.Topology;
        if (view.Map is not { } map)
            return null;
        ClientTopology topology = ClientTopology.Of(node, view, map, made?.Topology, now);
        _made = new Made(topology, view, now.MonotonicMicros);
        return topology;
    }
}
