using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Clients.Matrix;

/// <summary>
/// The reference servers: one redis-server for standalone clients, and a Redis Cluster for cluster clients.
/// </summary>
internal sealed class RedisMatrixServers : IMatrixServers
{
    private readonly RedisServer _plain = new();
    private readonly RedisCluster _cluster = new();
    private RedisServer? _joined;

    public IEnumerable<int> PortsFor(string mode) => mode == "plain" ? [_plain.Port] : _cluster.Ports;

    public void Join() => _joined = _cluster.Join();

    public long NewNodeCommandCount()
    {
        using RespClient client = _joined!.Connect();
        return CommandCount.Of(client);
    }

    public void KillOne() => _cluster.KillMaster();

    public void Dispose()
    {
        _cluster.Dispose();
        _plain.Dispose();
    }
}
