using Torc.Node;
using Torc.Node.Replication.HotKeys;
using Torc.Simulator.Loads;

namespace Torc.Tests.Simulator.Loads;

/// <summary>
/// Compares five simulated nodes with and without request coalescing for hot keys, under Zipfian load and with half of
/// all requests on one key. <c>TORC_NIGHTLY=1</c> runs more read/write mixes.
/// </summary>
public sealed class HotKeyLoadTests(ITestOutputHelper output)
{
    private static readonly bool IsNightly = Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1";

    public static TheoryData<double, double, bool> Mixes => IsNightly
        ? [(0.5, 0, false), (0.5, 0, true), (0.05, 0, false), (0.05, 0, true), (0.2, 0.2, false), (0.2, 0.2, true)]
        : [(0.5, 0, false)];

    [Theory]
    [MemberData(nameof(Mixes))]
    public void One_key_with_half_of_all_requests_leaves_the_nodes_even_and_fast(double writes, double increments, bool goesToOwner)
    {
        var shape = new LoadShape { Exponent = 0.99, HotShare = 0.5, WriteShare = writes, IncrementShare = increments, GoesToOwner = goesToOwner };

        (double rate, double busiest) = Measure(shape, tames: true);

        busiest.ShouldBeLessThanOrEqualTo(1.3);
        (rate / Measure(shape, tames: false).Rate).ShouldBeGreaterThanOrEqualTo(2.5);
    }

    [Theory]
    [MemberData(nameof(Mixes))]
    public void So_does_Zipfian_load(double writes, double increments, bool goesToOwner)
    {
        var shape = new LoadShape { Exponent = 0.99, WriteShare = writes, IncrementShare = increments, GoesToOwner = goesToOwner };

        (double rate, double busiest) = Measure(shape, tames: true);

        busiest.ShouldBeLessThanOrEqualTo(1.3);
        rate.ShouldBeGreaterThan(Measure(shape, tames: false).Rate);
    }

    /// <summary>
    /// Returns the requests per second, and the ratio of the busiest node's CPU use to the average. The simulation uses
    /// CPU costs measured on real nodes, and the default options.
    /// </summary>
    private (double Rate, double Busiest) Measure(LoadShape shape, bool tames)
    {
        const int underWay = 1_000;
        const long findingMicros = 420_000, settlingMicros = 10_000;
        long measuredMicros = IsNightly ? 100_000 : 30_000;
        int findingRequests = !tames ? 0 : shape.HotShare > 0 ? 3 : 10;
        using var cluster = new LoadedCluster(
            LoadedCluster.Calm with { Node = new NodeOptions { HotKeys = new HotKeyOptions { Coalesces = tames } } },
            new ProcessorCosts(), seed: 1);
        var clients = new LoadClients(cluster, shape);
        clients.Keep(findingRequests); // Detect the hot keys under a light load, which takes fewer simulation steps.
        cluster.Run(findingMicros);
        clients.Keep(underWay - findingRequests);
        cluster.Run(settlingMicros);
        clients.TakeTally();

        double[] busy = cluster.MeasureProcessors(measuredMicros);

        LoadTally tally = clients.TakeTally();
        (double rate, double busiest) = (tally.LatencyMicros.Count * 1e6 / measuredMicros, busy.Max() / busy.Average());
        output.WriteLine($"{shape}, coalescing {tames}: {rate:N0} requests/s, "
            + $"busiest node at {busiest:F2} times the average, {tally.Failed} failed");
        if (tames)
            tally.Failed.ShouldBe(0);
        clients.StopAndCheck().ShouldBeEmpty();
        return (rate, busiest);
    }
}
