using Torc.Core.Maps;
using Torc.Simulator;
using Torc.Simulator.Capacity;
using Torc.Simulator.Loads;

namespace Torc.Tests.Simulator.Loads;

public sealed class CapacityTests
{
    /// <summary>Uses slow CPUs and a tight p99 limit, so that a few requests are enough to find the capacity.</summary>
    private static readonly CapacityPlan QuickPlan =
        new() { TrialRequests = 500, Partitions = 64, Costs = new ProcessorCosts().Times(10), P99Micros = 3_000 };

    [Fact]
    public void Ring_placement_needs_fewer_socket_calls_and_has_more_capacity_than_scattered_placement()
    {
        CapacityResult ring = CapacityRun.Measure(QuickPlan with { Nodes = 10 });
        CapacityResult scattered =
            CapacityRun.Measure(QuickPlan with { Nodes = 10, Level = ClusterLevel.RingPlacement - 1 });

        ring.SocketCalls.ShouldBeLessThan(scattered.SocketCalls);
        ring.PerSecond.ShouldBeGreaterThan(scattered.PerSecond);
        ring.WrongReads.ShouldBeEmpty();
    }

    [Fact]
    public void A_grown_cluster_is_measured_while_a_node_is_down()
    {
        CapacityResult result = CapacityRun.Measure(QuickPlan with { Nodes = 6, NodesPerJoin = 2, HasNodeDown = true });

        result.CpuShares.Count.ShouldBe(5);
        result.PerSecond.ShouldBePositive();
        result.WrongReads.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("--capacity 2")]
    [InlineData("--capacity 3,101")]
    [InlineData("--capacity 3,")]
    [InlineData("--capacity 3 --partitions 100")]
    [InlineData("--capacity 3 --keys 0")]
    [InlineData("--capacity 3 --p99-ms 0")]
    [InlineData("--capacity 3 --costs 5,1")]
    [InlineData("--capacity 3 --costs 5,0,x")]
    [InlineData("--capacity 5 --grow-by 0")]
    public void A_cluster_that_cannot_be_simulated_is_refused(string arguments) =>
        CommandLine.TryParse(arguments.Split(' '), out _).ShouldBeNull();
}
