using System.Diagnostics;
using Torc.Simulator.Checkers;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Networks;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>
/// Checks that the history of each key is linearizable (<see cref="OrderChecker"/>) while nodes are killed, paused and
/// partitioned. <c>TORC_NIGHTLY=1</c> runs longer.
/// </summary>
public sealed class HistoryTests(ITestOutputHelper output)
{
    private const int ClientsPerNode = 3;
    private const int OperationsMin = 300;

    /// <summary>
    /// The longest fault. Most faults end before the failure detector notices them, but some last longer.
    /// </summary>
    private const int FaultMsMax = 5_000;

    private static readonly TimeSpan Time = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? TimeSpan.FromMinutes(3) : TimeSpan.FromSeconds(8);

    [SystemFact]
    public void Histories_are_linearizable_while_nodes_are_killed_and_paused()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        Run(cluster, (fault, node, clients, random) =>
        {
            if (fault % 2 == 0)
                NodeClient.KillAndRestart(node, clients);
            else
                Pause(node, FaultMs(random));
        });
    }

    [SystemFact(Need.Network)]
    public void Histories_are_linearizable_while_links_are_cut()
    {
        using var network = new TestNetwork(3);
        using TorcCluster cluster = TorcCluster.StartInNetwork(3, dataCenters: 1, "--durability=os");
        Run(cluster, (fault, node, _, random) =>
        {
            if (fault % 2 == 0)
                network.Isolate(node.Id);
            else
                network.CutOneWay(node.Id, (node.Id + 1 + random.Next(2)) % 3);
            Thread.Sleep(FaultMs(random));
            network.Heal();
        });
    }

    [SystemFact(Need.Network)]
    public void SET_and_DEL_in_a_linearizable_database_stay_linearizable_under_faults_on_five_nodes()
    {
        using var network = new TestNetwork(5);
        using TorcCluster cluster = TorcCluster.StartInNetwork(5, dataCenters: 1,
            "--durability=os", "--partitions=16", "--read-consistency=one", "--write-consistency=one");
        using (RespClient client = cluster[0].Connect())
            Wait.UntilHolds(() => client.Text("TORC.CLUSTER", "POLICY", "0", "linearizable").ShouldBe("OK"));
        Run(cluster, isLinearizable: true, fault: (fault, node, clients, random) =>
        {
            if (fault % 3 == 0)
            {
                network.CutBetween([node.Id, (node.Id + 1) % 5], [(node.Id + 2) % 5, (node.Id + 3) % 5]);
                Thread.Sleep(FaultMs(random));
                network.Heal();
            }
            else if (fault % 3 == 1)
            {
                Pause(node, FaultMs(random));
            }
            else
            {
                NodeClient.KillAndRestart(node, clients);
            }
        });
    }

    private void Run(TorcCluster cluster, Action<int, TorcNode, HistoryClient[], Random> fault, bool isLinearizable = false)
    {
        int seed = Environment.TickCount;
        var random = new Random(seed);
        var history = new SharedHistory(SharedHistory.AllKinds);
        HistoryClient[] clients = [.. Enumerable.Range(0, ClientsPerNode * cluster.Nodes.Length)
            .Select(number => new HistoryClient(cluster[number % cluster.Nodes.Length], history, seed + number))];
        foreach (HistoryClient client in clients)
            client.Start();
        int faults = 0;
        try
        {
            for (var elapsed = Stopwatch.StartNew(); elapsed.Elapsed < Time || (isLinearizable && faults < 3); faults++)
                fault(faults, cluster[random.Next(cluster.Nodes.Length)], clients, random);
        }
        finally
        {
            foreach (HistoryClient client in clients)
                client.Stop();
        }
        IReadOnlyList<Operation> all = history.Operations;
        int answered = all.Count(static operation => operation.Outcome is OperationOutcome.Done or OperationOutcome.NotApplied);
        Figures.Report(output, $"histories, seed {seed}: {all.Count} commands, {answered} answered, "
            + $"{all.Count(static operation => operation.Outcome == OperationOutcome.Refused)} refused, "
            + $"{faults} faults");
        clients.Select(static client => client.Problem).Where(static problem => problem is not null).ShouldBeEmpty($"seed {seed}");
        answered.ShouldBeGreaterThan(OperationsMin);
        OrderChecker.Check(all, new OrderOptions { WithPlainWrites = true })
            .Select(static violation => violation.ToString()).ShouldBeEmpty($"seed {seed}");
    }

    private static int FaultMs(Random random) => random.Next(FaultMsMax) / (1 + random.Next(5));

    private static void Pause(TorcNode node, int milliseconds)
    {
        node.Process.Signal(Signals.Pause);
        try
        {
            Thread.Sleep(milliseconds);
        }
        finally
        {
            node.Process.Signal(Signals.Continue);
        }
    }
}
