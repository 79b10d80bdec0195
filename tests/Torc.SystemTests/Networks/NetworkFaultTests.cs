using Torc.SystemTests.Harness;
using Torc.SystemTests.Kills;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Networks;

/// <summary>
/// Injects network faults and process pauses under load, for longer than failure detection takes. Afterward, every
/// node's own replicas must receive all acknowledged writes automatically.
/// </summary>
public sealed class NetworkFaultTests(ITestOutputHelper output)
{
    private const int WritesBefore = 200;
    private const int WritesAfter = 300;
    private const int PausedNode = 1;
    private static readonly TimeSpan FaultTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LoadTimeout = TimeSpan.FromSeconds(40);

    [SystemFact(Need.Network)]
    public void One_direction_of_one_link_is_cut() => RunInNetwork(3, static network => network.CutOneWay(0, 1));

    [SystemFact(Need.Network)]
    public void A_node_is_isolated() => RunInNetwork(3, static network => network.Isolate(2));

    [SystemFact(Need.Network)]
    public void Packets_are_lost_everywhere() => RunInNetwork(3, static network => network.DropSome(percent: 5));

    [SystemFact(Need.Network)]
    public void A_data_center_is_cut_off() => RunInNetwork(
        6, static network => network.CutBetween([0, 2, 4], [1, 3, 5]), dataCenters: 2, "--read-consistency=local_quorum", "--write-consistency=local_quorum");

    [SystemFact]
    public void A_process_pauses()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        TorcProcess paused = cluster[PausedNode].Process;
        try
        {
            Run(cluster, () => paused.Signal(Signals.Pause), () => paused.Signal(Signals.Continue));
        }
        finally
        {
            paused.Signal(Signals.Continue);
        }
    }

    private void RunInNetwork(int nodes, Action<TestNetwork> fault, int dataCenters = 1, params string[] options)
    {
        using var network = new TestNetwork(nodes);
        using TorcCluster cluster = TorcCluster.StartInNetwork(nodes, dataCenters, options);
        Run(cluster, () => fault(network), network.Heal);
    }

    private void Run(TorcCluster cluster, Action fault, Action heal)
    {
        int seed = Environment.TickCount;
        var totals = new LoadTotals();
        LoadWorker[] workers = [.. cluster.Nodes.Select(node => new LoadWorker(node.Id, node, totals, seed))];
        long before, duringFault;
        foreach (LoadWorker worker in workers)
            worker.Start();
        try
        {
            totals.WaitForMore(WritesBefore, LoadTimeout);
            before = totals.Acknowledged;
            fault();
            Thread.Sleep(FaultTime);
            totals.WaitForMore(1, LoadTimeout);
            duringFault = totals.Acknowledged - before;
            heal();
            totals.WaitForMore(WritesAfter, LoadTimeout);
        }
        finally
        {
            heal();
            foreach (LoadWorker worker in workers)
                worker.Stop();
        }
        totals.Problem.ShouldBeNull($"seed {seed}");
        foreach (TorcNode node in cluster.Nodes)
            node.WaitUntilReady();
        // Check one node at a time. Client requests have priority over repair, so reading through all nodes at once
        // would delay the catch-up.
        foreach (TorcNode node in cluster.Nodes)
            Wait.UntilHolds(() => ReadBack.Through(node, workers, level: "ONE").Problems.ShouldBeEmpty($"seed {seed}"), LoadTimeout);
        Figures.Report(output, $"network fault, seed {seed}: {totals.Acknowledged} writes acknowledged, "
            + $"{duringFault} of them during the fault, {totals.Refused} refused, {totals.Unknown} unknown, none lost");
    }
}
