using System.Globalization;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Kills;

/// <summary>
/// Applies random joins, removals, replacements and weight changes to a five-node cluster under load, and kills members
/// during the changes. Clients of the two stable nodes must see almost no errors, and no acknowledged write may be
/// lost.
/// </summary>
public sealed class MembershipChangeTests(ITestOutputHelper output)
{
    private const int NodesAtStart = 5;
    private const int NodesMin = 4;
    private const int NodesMax = 7;
    private const int WorkersPerNode = 2;
    private const int WritesBefore = 2_000;

    // The load is high enough that every kill interrupts writes, but low enough that moving data does not dominate a
    // run of 100 changes.
    private const int NewKeysMax = 25_000;
    private const int BatchPauseMs = 5;
    private const double SuccessRatioMin = 0.999;
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromMinutes(2);
    private static readonly int Changes = Environment.GetEnvironmentVariable("TORC_KILL_TEST") == "full" ? 100 : 8;

    [SystemFact]
    public void Membership_changes_and_kills_under_load_lose_no_writes()
    {
        int seed = Environment.TickCount;
        using var members = new ChangingCluster(NodesAtStart, seed);
        var totals = new LoadTotals();
        LoadWorker[] workers = [.. Enumerable.Range(0, 2 * WorkersPerNode).Select(number =>
            new LoadWorker(number, members.StableNodes[number % 2], totals, seed)
            {
                NewKeysMax = NewKeysMax,
                BatchPauseMs = BatchPauseMs
            })];
        foreach (LoadWorker worker in workers)
            worker.Start();
        var changeLog = new List<string>();
        try
        {
            totals.WaitForMore(WritesBefore, ChangeTimeout);
            for (int change = 0; change < Changes && totals.Problem is null; change++)
            {
                changeLog.Add(members.StartRandomChange(NodesMin, NodesMax));
                Wait.Until($"the end of change {change}: {changeLog[^1]} (seed {seed})", members.IsSettled, ChangeTimeout, members.Describe);
                members.RestartKilled();
            }
        }
        finally
        {
            foreach (LoadWorker worker in workers)
                worker.Stop();
        }
        totals.Problem.ShouldBeNull($"seed {seed}: {string.Join("; ", changeLog)}");
        foreach (TorcNode node in members.Running)
            Wait.UntilHolds(() => ReadBack.Through(node, workers).Problems.ShouldBeEmpty($"seed {seed}"), ChangeTimeout);
        members.AssertReplicasAgree(ChangeTimeout);
        double answered = (double)totals.Acknowledged / (totals.Acknowledged + totals.Refused + totals.Unknown);
        Figures.Report(output, string.Create(CultureInfo.InvariantCulture,
            $"{Changes} changes of membership with {members.Kills} kills, seed {seed}: "
            + $"{totals.Acknowledged} writes acknowledged, {totals.Refused} refused, {totals.Unknown} unknown, "
            + $"{answered:P3} answered, lost = 0"));
        answered.ShouldBeGreaterThanOrEqualTo(SuccessRatioMin, $"seed {seed}: {string.Join("; ", changeLog)}");
    }
}
