using System.Diagnostics;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Consistency;

/// <summary>
/// Tests that an acknowledged SET is never lost when it races with an INCR on another node. <c>TORC_NIGHTLY=1</c> runs
/// a million races, and more while a node is killed repeatedly.
/// </summary>
public sealed class WriteIncrementRaceTests(ITestOutputHelper output)
{
    private const int UpMsMax = 500;
    // The number of races (a SET meeting an INCR) with all nodes up, and the number of kills afterward.
    private static readonly (int Meetings, int Kills) Scale =
        Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1" ? (1_000_000, 20) : (100_000, 1);

    [SystemFact]
    public void A_SET_that_races_with_an_INCR_is_ordered_before_or_after_it()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        Run("with all nodes up", cluster.Nodes, races => races.Count >= Scale.Meetings);
        using var ended = new CancellationTokenSource();
        Task kills = Task.Run(() => KillRepeatedly(cluster[2], ended.Token));
        try
        {
            Run("while the third node dies and comes back", cluster.Nodes[..2], _ => kills.IsCompleted);
        }
        finally
        {
            // After a failure, the task must not start a node that outlives the cluster.
            ended.Cancel();
            Task.WaitAny(kills);
        }
        kills.GetAwaiter().GetResult();
    }

    private void KillRepeatedly(TorcNode node, CancellationToken ended)
    {
        for (int kill = 1; kill <= Scale.Kills && !ended.IsCancellationRequested; kill++)
        {
            Thread.Sleep(Random.Shared.Next(UpMsMax));
            node.Kill();
            var restart = Stopwatch.StartNew();
            node.Restart();
            output.WriteLine($"restart {kill} of {Scale.Kills} took {restart.Elapsed.TotalSeconds:0.0} s");
        }
    }

    private void Run(string when, TorcNode[] nodes, Func<WriteIncrementRaces, bool> isEnough)
    {
        var elapsed = Stopwatch.StartNew();
        using var races = new WriteIncrementRaces(when, nodes);
        do
            races.Run();
        while (!isEnough(races));
        Figures.Report(output, $"SET racing with INCR {when}: {races.Count} races in "
            + $"{elapsed.Elapsed.TotalSeconds:0.0} s, the SET was first {races.WritesFirst} times, none lost, "
            + $"{races.UnknownOutcomes} INCRs with an unknown outcome");
        if (nodes.Length < 3)
        {
            races.UnknownOutcomes.ShouldBeLessThanOrEqualTo(
                Scale.Kills * WriteIncrementRaces.Keys, "only INCRs in flight during a kill may have an unknown outcome");
            return; // This phase may last only a second, which is too short to require that both orders occur.
        }
        races.UnknownOutcomes.ShouldBe(0);
        races.WritesFirst.ShouldBeGreaterThan(0);
        races.IncrementsFirst.ShouldBeGreaterThan(0);
    }
}
