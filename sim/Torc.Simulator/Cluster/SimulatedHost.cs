using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;

namespace Torc.Simulator.Cluster;

/// <summary>
/// A stub host that reports fixed statistics, because the simulator checks data, not the output of INFO.
/// </summary>
internal sealed class SimulatedHost(NodeHost host) : INodeHost
{
    public ProcessDescription Process { get; } = new("simulated", 1, 6379, 0, 0, 0, 1, 0, 0, "simulated", "", "torc");

    public TrafficDescription Traffic { get; } = new(0, 0, 0, 0, 0, 0, 0, []);

    public StorageDescription Storage { get; } = new("log", "always", 0, 0, 0, 0, 0, 0, 0, 0, 0, false, 0);

    public IReadOnlyList<ClientDescription> Clients => [];

    public IReadOnlyDictionary<string, string> Configuration { get; } = new Dictionary<string, string>();

    public string? Configure(IReadOnlyList<KeyValuePair<string, string>> changes) =>
        throw new NotSupportedException("simulated clients cannot change settings");

    public string? RewriteConfiguration() =>
        throw new NotSupportedException("simulated clients cannot change settings");

    public IReadOnlyList<byte[]> Passwords => [];

    public Session? FindSession(long clientId) => null;

    public bool Unblock(long clientId, bool withError) => false;

    public bool Kill(long clientId) => false;

    /// <summary>
    /// The number of the last topology change request. It starts high to avoid the numbers of the simulated operator,
    /// which calls the control plane directly.
    /// </summary>
    public long LastChangeRequested { get; private set; } = 1L << 32;

    public long RequestChange(OperatorRequest change)
    {
        var request = new ClusterRequest(++LastChangeRequested, change);
        host.After(1, () => host.ControlTurn((control, outbox) => control.Submit(request, host.Now, outbox)));
        return request.Number;
    }

    public void Stop(string reason) => throw new NotSupportedException("simulated clients cannot stop nodes");

    public void ResetStatistics()
    {
    }
}
