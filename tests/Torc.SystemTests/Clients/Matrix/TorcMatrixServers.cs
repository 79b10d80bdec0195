using Torc.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Clients.Matrix;

/// <summary>Three nodes of Torc, which have a port for plain clients and one for cluster clients.</summary>
internal sealed class TorcMatrixServers : IMatrixServers
{
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromMinutes(1);
    private readonly TorcCluster _cluster = TorcCluster.Start(3);
    private TorcNode? _joined;

    /// <summary>
    /// Waits until every node lists three masters, because a node reports ready as soon as it sees a quorum.
    /// </summary>
    public TorcMatrixServers() => Wait.Until("every node to list three masters", () => _cluster.Nodes.All(static node =>
    {
        using var client = new RespClient(node.ClusterPort);
        return client.Call("CLUSTER", "SLOTS").Items
            .Select(static slots => slots.Items[2].Items[1].Integer).Distinct().Count() == 3;
    }));

    public IEnumerable<int> PortsFor(string mode) =>
        _cluster.Nodes.Select(node => mode == "plain" ? node.Port : node.ClusterPort);

    public void Join()
    {
        _joined = _cluster.AddJoiner();
        _joined.Start();
        using RespClient member = _cluster[0].Connect();
        Wait.Until("the fourth node to ask to join",
            () => member.Call("TORC.CLUSTER", "STATUS")["candidates"]!.Items.Count == 1,
            null, () => _joined.Process.Errors);
        using TorcProcess join = TorcProcess.Start("join", $"--at=127.0.0.1:{_cluster[0].Port}");
        join.WaitForExit(JoinTimeout).ShouldBe(ExitCode.Done, join.Output + join.Errors);
    }

    public long NewNodeCommandCount()
    {
        using RespClient client = _joined!.Connect();
        return CommandCount.Of(client);
    }

    public void KillOne() => _cluster[2].Kill();

    public void Dispose()
    {
        _joined?.Dispose();
        _cluster.Dispose();
    }
}
