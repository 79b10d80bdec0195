using Torc.SystemTests.Harness;
using Torc.SystemTests.Kills;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Faults.Freezes;

/// <summary>
/// Runs commands on two nodes while the third is frozen (SIGSTOP) with transactions in flight, and after it resumes.
/// Every node is frozen in turn, because any of them may coordinate a hot key. The latency measurement freezes only the
/// first node, unless <c>TORC_KILL_TEST=full</c> is set.
/// </summary>
public sealed class FrozenNodeTests(ITestOutputHelper output)
{
    private const int Nodes = 3;
    private const int ProbesPerPhase = 10;
    private const int HourMs = 3_600_000;

    // Longer than the default peer-down-ms and write-timeout-ms.
    private const int MeasuredPhaseMs = 4_000;

    /// <summary>No timeout expires here, so a command can only complete by going around the frozen node.</summary>
    [SystemFact]
    public void Commands_complete_without_waiting_for_a_timeout()
    {
        using TorcCluster cluster = TorcCluster.Start(
            Nodes, $"--peer-down-ms={HourMs}", $"--read-timeout-ms={HourMs}", $"--write-timeout-ms={HourMs}");
        foreach (TorcNode frozen in cluster.Nodes)
        {
            ProbeClient[] clients = Freeze(cluster, frozen, phaseMsMin: 0);
            clients.SelectMany(static client => client.Errors).Distinct().ShouldBeEmpty($"node {frozen.Id} was frozen");
        }
    }

    /// <summary>The latencies depend on the machine, so they are reported and not asserted.</summary>
    [SystemFact]
    public void Commands_succeed_with_default_settings()
    {
        using TorcCluster cluster = TorcCluster.Start(Nodes);
        TorcNode[] victims = KillScale.IsFull ? cluster.Nodes : [cluster[0]];
        ProbeClient[] clients = [.. victims.SelectMany(frozen => Freeze(cluster, frozen, MeasuredPhaseMs))];
        Figures.Report(output, $"{"longest wait at the other nodes, ms",-36} healthy  frozen  waking  errors");
        foreach (IGrouping<string, ProbeClient> probe in clients.GroupBy(static client => client.Probe.Name))
        {
            IEnumerable<string> waits = new[] { FreezePhase.Healthy, FreezePhase.Frozen, FreezePhase.Waking }
                .Select(phase => $"{probe.Max(client => client.LongestWaitMs(phase)),8:0}");
            int errors = probe.Sum(static client => client.Errors.Count);
            Figures.Report(output, $"  {probe.Key,-34}{string.Concat(waits)}{errors,8}");
        }
        clients.SelectMany(static client => client.Errors).Distinct().ShouldBeEmpty();
    }

    /// <summary>Runs all phases, and returns the stopped clients of the other nodes.</summary>
    private static ProbeClient[] Freeze(TorcCluster cluster, TorcNode frozen, int phaseMsMin)
    {
        ProbeClient[] all = [.. cluster.Nodes.SelectMany(
            node => Probe.All.Select(probe => new ProbeClient(node, probe, isAtFrozenNode: node == frozen)))];
        ProbeClient[] others = [.. all.Where(client => client.Node != frozen)];
        Array.ForEach(all, static client => client.Start());
        try
        {
            foreach (FreezePhase phase in Enum.GetValues<FreezePhase>())
            {
                if (phase == FreezePhase.Frozen)
                    frozen.Process.Signal(Signals.Pause);
                Array.ForEach(all, client => client.Enter(phase));
                if (phase == FreezePhase.Waking)
                    frozen.Process.Signal(Signals.Continue);
                if (phase >= FreezePhase.Frozen)
                    Thread.Sleep(phaseMsMin);
                ShouldProgress(phase == FreezePhase.Frozen ? others : all, $"node {frozen.Id} in phase {phase}");
            }
        }
        catch
        {
            // Releases the clients that still wait for a reply.
            cluster.KillAll();
            throw;
        }
        finally
        {
            Array.ForEach(all, static client => client.RequestStop());
            Array.ForEach(all, static client => client.Stop());
        }
        others.Select(static client => client.Problem).OfType<string>().ShouldBeEmpty();
        return others;
    }

    private static void ShouldProgress(ProbeClient[] clients, string situation)
    {
        int[] goals = [.. clients.Select(static client => client.Completed + ProbesPerPhase)];
        Wait.Until(
            $"commands to complete, with {situation}",
            () => Behind().All(static client => client.Problem is not null),
            details: Describe);
        Behind().Count().ShouldBe(0, $"commands got no reply, with {situation}:{Environment.NewLine}{Describe()}");

        IEnumerable<ProbeClient> Behind() => clients.Where((client, index) => client.Completed < goals[index]);

        string Describe() => string.Join(Environment.NewLine, Behind().Select(static client =>
            $"{client.Probe.Name}: {client.Problem ?? $"too few successes at node {client.Node.Id}"}"));
    }
}
