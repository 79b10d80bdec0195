using System.Diagnostics;
using Torc.SystemTests.Consistency;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Kills;
using Torc.SystemTests.Networks;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Faults.Atomicity;

/// <summary>
/// Runs transfers and queue moves between keys without hash tags, on three nodes. Each round has one fault and new
/// keys, so that a violation can be attributed to its fault. <c>TORC_KILL_TEST=full</c> runs at least 100,000
/// acknowledged writes.
/// </summary>
public sealed class AtomicityTests(ITestOutputHelper output)
{
    private const int Nodes = 3;
    private const int FaultMsMin = 100;
    private const int DeliveryMs = 150;

    // A fault must outlast the failure detection and request timeouts. Otherwise the nodes simply wait for it to end,
    // and never recover an interrupted commit. The default, short run lowers those timeouts to save time.
    private static readonly int FaultMsMax = KillScale.IsFull ? 10_000 : 3_000;
    private static readonly string[] Options = KillScale.IsFull
        ? []
        : ["--heartbeat-interval-ms=100", "--peer-down-ms=800", "--read-timeout-ms=1000", "--write-timeout-ms=1000"];

    // The short run covers only the first four values. The round without a fault shows that the checks accept a correct
    // run.
    private enum Fault
    {
        None,
        CutOneLink,
        CutAndKill,
        Freeze,
        Kill,
        Isolate,
        CutOneDirection,
        KillAll,
    }

    [SystemFact(Need.Network)]
    public void No_transfer_or_queue_move_is_half_applied_lost_or_doubled()
    {
        int seed = Environment.TickCount;
        var clock = Stopwatch.StartNew();
        var random = new Random(seed);
        KillScale scale = KillScale.Current;
        Fault[] faults = Enum.GetValues<Fault>();
        using var network = new TestNetwork(Nodes);
        using TorcCluster cluster = TorcCluster.StartInNetwork(Nodes, dataCenters: 1, Options);
        List<WorkloadClient> clients = [];
        List<string> failedRounds = [];
        for (int round = 0; round < scale.TransactionRounds; round++)
        {
            Fault fault = round == 0 ? Fault.None : faults[1 + (round - 1) % (faults.Length - 1)];
            int faultMs = round < faults.Length ? FaultMsMax : random.Next(FaultMsMin, FaultMsMax);
            TorcNode victim = cluster[random.Next(Nodes)];
            string title = $"round {round} ({fault}, node {victim.Id})";
            output.WriteLine($"seed {seed}, {title}, at {clock.Elapsed.TotalSeconds:0} s");
            var workload = new Workload(cluster, victim, $"{seed}:{round}", random);
            workload.Start();
            try
            {
                workload.WaitForProgress();
                Inject(fault, faultMs, victim, cluster, network, workload);
                cluster.WaitUntilReady();
                workload.WaitForProgress();
                while (workload.Acknowledged < scale.Transactions / scale.TransactionRounds)
                    workload.WaitForProgress();
            }
            finally
            {
                workload.Stop();
            }
            clients.AddRange(workload.Clients);
            string[] violations = workload.Verify();
            foreach (string line in violations.Prepend(Counts(workload.Clients)))
                output.WriteLine($"    {line}");
            if (violations.Length > 0)
                failedRounds.Add($"{title}: {violations[0]}");
        }
        Figures.Report(output, $"untagged transfers and queue moves, seed {seed}: {Counts(clients)}, "
            + $"violations in {failedRounds.Count} of {scale.TransactionRounds} rounds");
        failedRounds.ShouldBeEmpty($"seed {seed}; the test's output lists the other violations");
    }

    private static void Inject(
        Fault fault, int faultMs, TorcNode victim, TorcCluster cluster, TestNetwork network, Workload workload)
    {
        int neighbor = (victim.Id + 1) % Nodes;
        switch (fault)
        {
            case Fault.None:
                break;
            case Fault.CutOneLink:
                SustainFault(CutDuringCommits, network.Heal);
                break;
            case Fault.CutAndKill:
                CutDuringCommits();
                Thread.Sleep(DeliveryMs);
                SustainFault(() => NodeClient.Kill(victim, workload.Clients), network.Heal);
                victim.Restart();
                break;
            case Fault.Kill:
                NodeClient.KillAndRestart(victim, workload.Clients);
                break;
            case Fault.Freeze:
                SustainFault(() => victim.Process.Signal(Signals.Pause), () => victim.Process.Signal(Signals.Continue));
                break;
            case Fault.Isolate:
                SustainFault(() => network.Isolate(victim.Id), network.Heal);
                break;
            case Fault.CutOneDirection:
                SustainFault(() => network.CutOneWay(victim.Id, neighbor), network.Heal);
                break;
            case Fault.KillAll:
                NodeClient.KillAndRestart(cluster, workload.Clients);
                break;
        }

        // Cuts a link so that commit messages reach only one of the victim's two peers, which a cut at a random moment
        // seldom achieves. Replies pile up while the victim is paused, so all its transactions send their next message
        // just after the cut.
        void CutDuringCommits()
        {
            victim.Process.Signal(Signals.Pause);
            Thread.Sleep(DeliveryMs);
            network.CutOneWay(victim.Id, neighbor);
            victim.Process.Signal(Signals.Continue);
            network.CutOneWay(neighbor, victim.Id);
        }

        void SustainFault(Action begin, Action end)
        {
            begin();
            Thread.Sleep(faultMs);
            end();
        }
    }

    private static string Counts(List<WorkloadClient> clients) =>
        $"{clients.OfType<BankClient>().Sum(static client => client.Acknowledged)} transfers and "
        + $"{clients.OfType<QueueClient>().Sum(static client => client.Acknowledged)} moves acknowledged, "
        + $"{clients.Sum(static client => client.Refused)} refused, "
        + $"{clients.Sum(static client => client.Unknown)} unknown, "
        + $"{clients.Sum(static client => client.Audits)} read-only transactions";
}
