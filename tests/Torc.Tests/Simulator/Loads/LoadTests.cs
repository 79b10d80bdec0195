using Torc.Simulator.Cluster;
using Torc.Simulator.Loads;

namespace Torc.Tests.Simulator.Loads;

/// <summary>
/// Checks that the simulator's CPU costs match measurements of real nodes, and that the load generator detects lost
/// writes.
/// </summary>
public sealed class LoadTests
{
    private const long MeasuredMicros = 30_000;

    [Theory]
    [InlineData(1, 50, 1, 12.1)]
    [InlineData(1, 50, 16, 1.60)]
    [InlineData(3, 17, 16, 9.0)]
    public void The_simulated_CPU_cost_of_a_write_matches_the_measured_cost(int nodes, int connectionsPerNode, int pipeline, double measuredMicros)
    {
        using var cluster = new LoadedCluster(LoadedCluster.Calm with { Nodes = nodes, Replicas = nodes }, new ProcessorCosts(), seed: 1);
        int written = 0;
        LoadConnection[] connections = [.. Enumerable.Range(0, nodes * connectionsPerNode)
            .Select(number => new LoadConnection(cluster.Callers, number % nodes))];
        cluster.Run(MeasuredMicros);
        Array.ForEach(connections, SendPipeline);
        cluster.Run(MeasuredMicros / 5);
        int before = written;

        double busyMicros = cluster.MeasureProcessors(MeasuredMicros).Sum() * MeasuredMicros;

        (busyMicros / (written - before)).ShouldBe(measuredMicros, tolerance: measuredMicros / 5);

        void SendPipeline(LoadConnection connection)
        {
            int left = pipeline;
            for (int request = 0; request < pipeline; request++)
            {
                connection.Send(["SET", $"key:{cluster.Random.Below(10_000)}", "value"], reply =>
                {
                    reply!.Text.ShouldBe("OK");
                    written++;
                    if (--left == 0)
                        SendPipeline(connection);
                });
            }
        }
    }

    [Fact]
    public void Killing_a_node_at_a_fixed_request_rate_fails_few_requests_and_loses_no_write()
    {
        using var cluster = new LoadedCluster(LoadedCluster.Calm, new ProcessorCosts().Times(100), seed: 2);
        var clients = new LoadClients(cluster, new LoadShape { Keys = 50, Exponent = 0.99, WriteShare = 0.3, IncrementShare = 0.1, GoesToOwner = true });
        clients.Offer(static _ => 500);
        cluster.Run(2_000_000);
        LoadTally healthy = clients.TakeTally();
        SimulatedMachine victim = cluster.Machines.All[1];
        victim.Kill();
        cluster.Run(1_000_000);
        victim.Start();
        cluster.Run(1_000_000);

        healthy.Failed.ShouldBe(0);
        healthy.LatencyMicros.Count.ShouldBeInRange(900, 1_100);
        clients.TakeTally().LatencyMicros.Count.ShouldBeGreaterThan(850);
        clients.StopAndCheck().ShouldBeEmpty();
    }

    [Fact]
    public void Lost_writes_are_reported()
    {
        using var cluster = new LoadedCluster(LoadedCluster.Calm with { Nodes = 1, Replicas = 1 }, new ProcessorCosts(), seed: 3);
        var clients = new LoadClients(cluster, new LoadShape { WriteShare = 1 });
        clients.KeepInFlight(1);
        cluster.Run(5_000);
        var other = new LoadConnection(cluster.Callers, 0);
        cluster.RunUntil(() => other.IsConnected, MeasuredMicros).ShouldBeTrue();
        other.Send(["FLUSHALL"], static _ => { });
        cluster.Run(MeasuredMicros);

        clients.StopAndCheck().ShouldNotBeEmpty();
    }

    [Fact]
    public void A_read_must_not_return_an_overwritten_value()
    {
        var ledger = new WriteLedger();
        ledger.OnWritten("k", ledger.BeginWrite(), begunMicros: 0, nowMicros: 10);
        ledger.OnWritten("k", ledger.BeginWrite(), begunMicros: 5, nowMicros: 25);
        ledger.OnWritten("k", ledger.BeginWrite(), begunMicros: 20, nowMicros: 30);
        ledger.BeginWrite();
        ledger.BeginIncrement("n");
        ledger.BeginIncrement("n");
        ledger.OnIncremented("n");
        string?[] values = [null, "0", "1", "2", "3"];

        Array.FindAll(values, ledger.BeginRead("k")).ShouldBe(["1", "2", "3"]);
        Array.FindAll(values, ledger.BeginRead("n")).ShouldBe(["1", "2"]);
    }
}
