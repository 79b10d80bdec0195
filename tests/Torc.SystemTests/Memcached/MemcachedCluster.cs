using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Memcached;

/// <summary>Three nodes with a port for memcached clients each, started when the first test asks for one.</summary>
public sealed class MemcachedCluster : IDisposable
{
    private const int Count = 3;
    private readonly int _firstPort = FreePorts.Take(Count);
    private TorcCluster? _cluster;

    internal TorcCluster Cluster => _cluster ??= TorcCluster.Start(Count, node => [$"--memcached-port={_firstPort + node}"], "--durability=os");

    internal int PortOf(int node) => _firstPort + Cluster[node].Id;

    internal MemcachedClient Connect(int node) => new(MemcachedClient.Connect(PortOf(node)));

    public void Dispose() => _cluster?.Dispose();
}
