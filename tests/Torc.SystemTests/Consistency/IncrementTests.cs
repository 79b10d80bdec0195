using System.Diagnostics;
using System.Globalization;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Kills;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Consistency;

/// <summary>
/// Tests counters that the clients of all nodes share, while the nodes are killed in turn. <c>TORC_KILL_TEST=full</c>
/// runs more kills.
/// </summary>
public sealed class IncrementTests(ITestOutputHelper output)
{
    private const int ClientsPerNode = 3;
    private const double IncrementsPerSecond = 1_000;
    private static readonly TimeSpan BetweenKills = TimeSpan.FromSeconds(5);

    /// <summary>The time that the other nodes need to learn that a restarted node's replicas are in sync.</summary>
    internal static readonly TimeSpan GossipDelay = TimeSpan.FromSeconds(1);

    [SystemFact]
    public void Each_INCR_returns_a_unique_value_and_clients_of_live_nodes_see_no_errors()
    {
        int seed = Environment.TickCount;
        using TorcCluster cluster = TorcCluster.Start(3);
        int count = ClientsPerNode * cluster.Nodes.Length;
        CountingClient[] clients = [.. Enumerable.Range(0, count).Select(number =>
            new CountingClient(number, cluster[number % cluster.Nodes.Length], seed, IncrementsPerSecond / count))];
        var elapsed = Stopwatch.StartNew();
        foreach (CountingClient client in clients)
            client.Start();
        try
        {
            for (int kill = 0; kill < KillScale.Current.CounterTestKills; kill++)
            {
                TimeSpan rest = BetweenKills * (kill + 0.5) - elapsed.Elapsed;
                Thread.Sleep(rest > GossipDelay ? rest : GossipDelay);
                NodeClient.KillAndRestart(cluster[kill % cluster.Nodes.Length], clients);
            }
        }
        finally
        {
            foreach (CountingClient client in clients)
                client.Stop();
        }
        Increment[] all = [.. clients.SelectMany(static client => client.Increments)];
        Figures.Report(output, $"counters, seed {seed}: {all.Length} INCRs in {elapsed.Elapsed.TotalSeconds:0} s, "
            + $"{all.Count(static one => one.Answered == 0)} without an answer, "
            + $"{KillScale.Current.CounterTestKills} kills, the slowest answer after {Slowest(all).TotalMilliseconds:0} ms");
        clients.Select(static client => client.Problem).Where(static problem => problem is not null).ShouldBeEmpty($"seed {seed}");
        using RespClient reader = cluster[0].Connect();
        foreach (IGrouping<string, Increment> key in all.GroupBy(static one => one.Key))
            Check([.. key], long.Parse(reader.Text("GET", key.Key) ?? "0", CultureInfo.InvariantCulture), $"{key.Key}, seed {seed}");
    }

    private static void Check(Increment[] sent, long value, string key)
    {
        Increment[] answered = [.. sent.Where(static one => one.Answered != 0).OrderBy(static one => one.Number)];
        answered.Zip(answered.Skip(1)).Where(static pair => pair.First.Number == pair.Second.Number).ShouldBeEmpty($"numbers given twice, {key}");
        value.ShouldBeInRange(answered.Length, sent.Length, key);
        answered[^1].Number.ShouldBeLessThanOrEqualTo(value, key);

        // Check real-time order: no INCR may complete before an INCR with a smaller result was sent.
        long firstAnswer = long.MaxValue;
        foreach (Increment one in answered.Reverse())
        {
            one.Sent.ShouldBeLessThan(firstAnswer, $"{one} was sent when a greater number had been given, {key}");
            firstAnswer = Math.Min(firstAnswer, one.Answered);
        }
    }

    private static TimeSpan Slowest(Increment[] all) =>
        all.Where(static one => one.Answered != 0).Max(static one => Stopwatch.GetElapsedTime(one.Sent, one.Answered));
}
