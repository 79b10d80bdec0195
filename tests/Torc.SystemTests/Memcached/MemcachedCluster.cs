using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Memcached;

/// <summary>A fixture of three nodes with memcached ports, which start on first use.</summary>
public sealed class MemcachedCluster : IDisposable
{
    private const int Count = 3;
    private readonly int _firstPort = FreePorts.Take(Count);
    private TorcCluster? _cluster;

    internal TorcCluster Cluster =>
        _cluster ??= TorcCluster.Start(Count, node => [$"--memcached-port={_firstPort + node}"], "--durability=os");

    internal int PortOf(int node) => _firstPort + Cluster[node].Id;

    internal MemcachedClient Connect(int node) => new(MemcachedClient.Connect(PortOf(node)));

    public void Dispose() => _cluster?.Dispose();
}
