using System.Collections.Concurrent;

namespace Torc.Node.Cluster.Links;

/// <summary>
/// Each node's port for Redis Cluster clients, taken from its latest handshake (<see cref="PeerGreeting"/>).
/// Thread-safe.
/// </summary>
public sealed class ClusterPorts
{
    private readonly ConcurrentDictionary<ushort, int> _ports = new();

    /// <summary>Returns the node's port, or 0 if it has none or runs a version that does not report it.</summary>
    public int Of(ushort node) => _ports.GetValueOrDefault(node);

    public void Set(ushort node, int port) => _ports[node] = port;
}
