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
    public void Coalescing_balances_CPU_and_raises_throughput_when_one_key_gets_half_of_all_requests(double writes, double increments, bool goesToOwner)
    {
        var shape = new LoadShape { Exponent = 0.99, HotShare = 0.5, WriteShare = writes, IncrementShare = increments, GoesToOwner = goesToOwner };

        (double rate, double busiest) = Measure(shape, coalesces: true);

        busiest.ShouldBeLessThanOrEqualTo(1.3);
        (rate / Measure(shape, coalesces: false).Rate).ShouldBeGreaterThanOrEqualTo(2.5);
    }

    [Theory]
    [MemberData(nameof(Mixes))]
    public void Coalescing_balances_CPU_and_raises_throughput_under_Zipfian_load(double writes, double increments, bool goesToOwner)
    {
        var shape = new LoadShape { Exponent = 0.99, WriteShare = writes, IncrementShare = increments, GoesToOwner = goesToOwner };

        (double rate, double busiest) = Measure(shape, coalesces: true);

        busiest.ShouldBeLessThanOrEqualTo(1.3);
        rate.ShouldBeGreaterThan(Measure(shape, coalesces: false).Rate);
    }

    /// <summary>
    /// Returns the requests per second, and the ratio of the busiest node's CPU use to the average. The simulation uses
    /// CPU costs measured on real nodes, and the default options.
    /// </summary>
    private (double Rate, double Busiest) Measure(LoadShape shape, bool coalesces)
    {
        const int inFlight = 1_000;
        const long detectionMicros = 420_000, settlingMicros = 10_000;
        long measuredMicros = IsNightly ? 100_000 : 30_000;
        int detectionRequests = !coalesces ? 0 : shape.HotShare > 0 ? 3 : 10;
        using var cluster = new LoadedCluster(
            LoadedCluster.Calm with { Node = new NodeOptions { HotKeys = new HotKeyOptions { Coalesces = coalesces } } },
            new ProcessorCosts(), seed: 1);
        var clients = new LoadClients(cluster, shape);
        clients.KeepInFlight(detectionRequests); // Detect the hot keys under a light load, which takes fewer simulation steps.
        cluster.Run(detectionMicros);
        clients.KeepInFlight(inFlight - detectionRequests);
        cluster.Run(settlingMicros);
        clients.TakeTally();

        double[] busy = cluster.MeasureProcessors(measuredMicros);

        LoadTally tally = clients.TakeTally();
        (double rate, double busiest) = (tally.LatencyMicros.Count * 1e6 / measuredMicros, busy.Max() / busy.Average());
        output.WriteLine($"{shape}, coalescing {coalesces}: {rate:N0} requests/s, "
            + $"busiest node at {busiest:F2} times the average, {tally.Failed} failed");
        if (coalesces)
            tally.Failed.ShouldBe(0);
        clients.StopAndCheck().ShouldBeEmpty();
        return (rate, busiest);
    }
}
