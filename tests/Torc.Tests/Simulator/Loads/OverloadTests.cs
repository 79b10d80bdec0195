using Torc.Node;
using Torc.Simulator.Loads;
using Torc.Tests.Node.Clients.Access;

namespace Torc.Tests.Simulator.Loads;

/// <summary>
/// Offers three nodes three times the load that they can serve. Their CPUs are slowed down to keep the runs short, and
/// all rates and limits are derived from the measured peak.
/// </summary>
public sealed class OverloadTests(ITestOutputHelper output)
{
    private const int Nodes = 3;
    private const long Second = 1_000_000;
    private const int MeasuredSeconds = 3;

    private static readonly LoadShape Writes = new() { WriteShare = 1, Keys = 1_000_000, ConnectionsPerNode = 8 };
    private static readonly int[] Concurrencies = [512, 2_048];
    private static readonly Lazy<double> MeasuredPeak = new(static () => Concurrencies.Max(RateAt));

    /// <summary>The server's default timeouts, from which a node derives its limit on in-flight commands.</summary>
    private static NodeOptions Options => new() { OperationTimeoutMs = 3_000, ForwardTimeoutMs = 3_500 };

    private static double Peak => MeasuredPeak.Value;

    /// <summary>
    /// The configured limit on in-flight commands per node. It equals one second of work, which is too high unless the
    /// node lowers it adaptively.
    /// </summary>
    private static int Budget => (int)(Peak / Nodes);

    [Fact]
    public void Three_times_the_peak_load_completes_most_of_the_peak_rate_without_errors()
    {
        LoadTally tally = Overload(Budget);

        RateOf(tally).ShouldBeGreaterThan(0.8 * Peak);
        tally.Failed.ShouldBe(0);
    }

    [Fact]
    public void The_same_load_times_out_without_admission_control()
    {
        LoadTally tally = Overload(budget: 0);

        RateOf(tally).ShouldBeLessThan(0.8 * Peak);
        tally.Failed.ShouldBeGreaterThan(0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_user_within_its_limit_sees_no_errors_while_another_floods(bool isFloodLimited)
    {
        int limit = (int)(Peak / Nodes / 10);
        using LoadedCluster cluster = Start(Budget, $"""
            user shop on nopass ~* +@all commands-per-second={limit}
            user flood on nopass ~* +@all commands-per-second={(isFloodLimited ? limit : 0)}
            """);
        var shop = new LoadClients(
            cluster, new LoadShape { Keys = 100, WriteShare = 0.5, Setup = [["AUTH", "shop", "x"], ["SELECT", "1"]] });
        var flood = new LoadClients(cluster, Writes with { Setup = [["AUTH", "flood", "x"]] });
        double shopRate = 0.7 * Nodes * limit;
        shop.Offer(_ => shopRate);
        flood.Offer(static _ => 3 * Peak);
        cluster.Run(2 * Second);
        shop.TakeTally().Failed.ShouldBe(0);

        LoadTally flooded = Measure(cluster, flood), served = shop.TakeTally();

        output.WriteLine($"shop: {RateOf(served):F0}/s, p99 {served.P99Micros} us; flood: {RateOf(flooded):F0}/s");
        served.Failed.ShouldBe(0);
        RateOf(served).ShouldBeGreaterThan(0.85 * shopRate);
        if (isFloodLimited)
            RateOf(flooded).ShouldBe(Nodes * limit, tolerance: 0.1 * Nodes * limit);
        else
            flooded.Failed.ShouldBe(0);
    }

    private LoadTally Overload(int budget)
    {
        using LoadedCluster cluster = Start(budget);
        var clients = new LoadClients(cluster, Writes);
        clients.Offer(static _ => 3 * Peak);
        cluster.Run(4 * Second);
        LoadTally tally = Measure(cluster, clients);
        output.WriteLine($"peak {Peak:F0}/s; budget {budget}: {RateOf(tally):F0}/s, {tally.Failed} errors");
        return tally;
    }

    private static double RateAt(int concurrency)
    {
        using LoadedCluster cluster = Start(budget: 0);
        var clients = new LoadClients(cluster, Writes);
        clients.KeepInFlight(concurrency);
        cluster.Run(Second);
        return RateOf(Measure(cluster, clients));
    }

    private static LoadTally Measure(LoadedCluster cluster, LoadClients clients)
    {
        clients.TakeTally();
        cluster.Run(MeasuredSeconds * Second);
        return clients.TakeTally();
    }

    private static double RateOf(LoadTally tally) => (double)tally.LatencyMicros.Count / MeasuredSeconds;

    /// <summary>
    /// Scales the simulated CPU costs so that a socket call, a command and two peer messages take 900 microseconds in
    /// total, whatever machine the costs were measured on.
    /// </summary>
    private static ProcessorCosts SlowDown(ProcessorCosts costs) =>
        costs.Times(900 / (costs.SocketMicros + costs.CommandMicros + (2 * costs.MessageMicros)));

    private static LoadedCluster Start(int budget, string users = "") => new(
        LoadedCluster.Calm with { Nodes = Nodes, Node = Options with { PipelinedCommandsMax = budget } },
        SlowDown(new ProcessorCosts()), seed: 1,
        host => host.Node.Access.UseFile(new MemoryUserFile(users)).ShouldBeNull());
}
