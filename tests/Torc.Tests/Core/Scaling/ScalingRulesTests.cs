using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Scaling;
using Torc.Core.Topology;
using static Torc.Tests.Core.Scaling.ModelCluster;

namespace Torc.Tests.Core.Scaling;

/// <summary>Tests the autoscaler's decisions under various loads, and the reasons that it reports.</summary>
public sealed class ScalingRulesTests
{
    [Fact]
    public void Autoscaling_does_nothing_while_it_is_off()
    {
        var cluster = new ModelCluster(3, ScalingMode.Off) { Demand = 3 };
        cluster.Run(3 * CoolDown);
        (cluster.Map.Epoch, cluster.Calls.Count).ShouldBe((1UL, 0));
    }

    [Fact]
    public void The_cluster_grows_under_load_and_later_shrinks_down_to_the_replication_factor()
    {
        ModelCluster cluster = new ModelCluster(3).GrowUnder(2.7);
        cluster.State.Notes[^1].Text.ShouldBe("Nodes are 90 % busy on average, and the limit is 75 %. Decided to add 1 node.");
        cluster.Demand = 0.4;
        cluster.Run(CoolDown - 10);
        cluster.Reason.ShouldBe("Nodes are 10 % busy on average. All 4 are needed.");
        cluster.Run(4 * CoolDown);

        cluster.Sizes.ShouldBe([3, 4, 3]);
        cluster.Calls[^1].AddressesToRemove.ShouldBe(["10.0.0.100:7379"]);
        cluster.Reason.ShouldBe("Nodes are 13 % busy on average. 3 replicas need 3 nodes.");
    }

    [Fact]
    public void Neither_a_short_burst_nor_background_work_adds_a_node()
    {
        var cluster = new ModelCluster(3);
        cluster.Run(CoolDown);
        cluster.Demand = 3;
        cluster.Run(3);
        cluster.AdjustLoad = static (_, load) => load with { RequestsPerSecond = 0 };
        cluster.Run(2 * CoolDown);

        cluster.Calls.ShouldBeEmpty();
        cluster.Reason.ShouldStartWith("There are no requests.");
    }

    [Theory]
    [InlineData(9, 4)]
    [InlineData(CoolDown, 5)]
    public void A_short_outage_adds_no_node_but_a_long_one_does(int downSeconds, int nodes)
    {
        var cluster = new ModelCluster(4) { Demand = 2.6 };
        cluster.Run(CoolDown);
        cluster.Down.Add(3);
        cluster.Run(downSeconds);
        cluster.Down.Clear();
        cluster.Run(10);
        cluster.Nodes.ShouldBe(nodes);
    }

    [Theory]
    [InlineData(2.25)]
    [InlineData(3.0)]
    [InlineData(3.3)]
    [InlineData(5.2)]
    public void A_fluctuating_load_does_not_cause_flapping(double demand)
    {
        var random = new SeededRandom(1);
        var cluster = new ModelCluster(3);
        for (int second = 0; second < 10 * CoolDown; second += 5)
        {
            cluster.Demand = demand * (0.94 + 0.12 * random.NextDouble());
            cluster.Run(5);
        }
        cluster.Sizes.ShouldBeInOrder();
        (demand / cluster.Nodes).ShouldBeInRange(0.5, 0.76);
    }

    [Fact]
    public void Weight_moves_from_a_slow_node_before_any_node_is_added()
    {
        var cluster = new ModelCluster(6) { Demand = 3.3, AdjustLoad = static (node, load) => load with { CpuUsage = load.CpuUsage * (node == 2 ? 1.6 : 1) } };
        cluster.Run(10 * CoolDown);

        cluster.Calls.ShouldBeEmpty();
        cluster.State.Notes[1].Text.ShouldMatch(
            @"^Node 2 is 88 % busy, and node \d is at 55 %\. Decided to move \d+ weight units from node 2 to node \d\.$");
        cluster.Map.Nodes.Sum(static node => node.Weight).ShouldBe(600);
        (3.3 * 1.6 * cluster.Map.CountReplicasOn(2) / 192).ShouldBeLessThan(0.7);
        cluster.State.Notes.Length.ShouldBeLessThan(6, "the weights must converge");
    }

    [Fact]
    public void Weight_also_moves_in_a_cluster_that_is_larger_than_the_node_limit()
    {
        var cluster = new ModelCluster(11) { AdjustLoad = static (node, load) => node == 1 ? load with { CpuUsage = 0.9 } : load };
        cluster.Run(CoolDown);
        (cluster.Nodes, cluster.Map.NodeOf(1)!.Weight < 100).ShouldBe((11, true));
    }

    [Fact]
    public void A_node_that_stays_busy_regardless_of_its_data_keeps_half_its_weight_and_is_reported()
    {
        var cluster = new ModelCluster(6) { AdjustLoad = static (node, load) => node == 1 ? load with { CpuUsage = 0.9 } : load };
        cluster.Run(10 * CoolDown);

        cluster.Map.NodeOf(1)!.Weight.ShouldBe(50);
        cluster.Reason.ShouldContain("but node 1 is 90 % busy: check whether it has most of the clients or a hot key.");
        cluster.Calls.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(true, "full (memory)")]
    [InlineData(false, "full (disk)")]
    public void Memory_or_disk_usage_adds_nodes_and_prevents_their_removal(bool isMemory, string words)
    {
        var cluster = new ModelCluster(3) { Demand = 0.1 };
        cluster.AdjustLoad = (_, load) => isMemory ? load with { MemoryFill = load.CpuUsage * 26 } : load with { DiskFill = load.CpuUsage * 26 };
        cluster.Run(4 * CoolDown);
        cluster.State.Notes[1].Text.ShouldStartWith($"Nodes are 87 % {words} on average, and the limit is 80 %.");
        cluster.SetPolicy(static policy => policy with { NodesMax = 3 });
        cluster.Run(2 * CoolDown);

        cluster.Sizes.ShouldBe([3, 4]);
        cluster.Reason.ShouldEndWith("The data would not fit on fewer nodes.");
    }

    [Fact]
    public void One_full_disk_adds_a_node_if_every_node_stores_all_data()
    {
        var cluster = new ModelCluster(3) { AdjustLoad = static (node, load) => load with { DiskFill = load.CpuUsage * (node == 0 ? 2.7 : 0.3) } };
        cluster.Run(CoolDown);
        cluster.State.Notes[1].Text.ShouldBe("Node 0 is 90 % full (disk), the limit is 80 %, and no weight can be moved. Decided to add 1 node.");
    }

    [Fact]
    public void A_node_added_for_latency_stays_as_long_as_the_load_does()
    {
        var cluster = new ModelCluster(3) { Demand = 1.7, AdjustLoad = static (_, load) => load with { P99Micros = load.CpuUsage > 0.5 ? 80_000 : 9_000 } };
        cluster.Run(10 * CoolDown);
        cluster.State.Notes[1].Text.ShouldBe(
            "p99 is 80 ms, and the goal is 50 ms; nodes are 57 % busy on average. Decided to add 1 node.");
        cluster.Sizes.ShouldBe([3, 4]);
        cluster.Demand = 1.2;
        cluster.Run(2 * CoolDown);
        cluster.Sizes.ShouldBe([3, 4, 3]);
    }

    [Fact]
    public void High_latency_on_idle_nodes_adds_no_node()
    {
        var cluster = new ModelCluster(3) { Demand = 0.6, AdjustLoad = static (_, load) => load with { P99Micros = 80_000 } };
        cluster.Run(2 * CoolDown);
        cluster.Calls.ShouldBeEmpty();
        cluster.Reason.ShouldContain("p99 is 80 ms, and the goal is 50 ms; more nodes would not help.");
    }

    [Fact]
    public void The_minimum_and_maximum_node_counts_are_respected()
    {
        var cluster = new ModelCluster(3) { Demand = 0.1 };
        cluster.SetPolicy(static policy => policy with { NodesMin = 5, NodesMax = 6 });
        cluster.Run(3 * CoolDown);
        cluster.Demand = 9;
        cluster.Run(3 * CoolDown);
        cluster.Reason.ShouldEndWith("More nodes are needed, but the upper bound is 6.");
        cluster.SetPolicy(static policy => policy with { NodesMin = 1, NodesMax = 4 });
        cluster.Run(CoolDown);
        cluster.Sizes.ShouldBe([3, 5, 6, 4]);
    }

    [Fact]
    public void No_node_is_removed_while_another_is_down_or_for_a_cool_down_afterward()
    {
        ModelCluster cluster = new ModelCluster(4).GrowUnder(3.5);
        cluster.Demand = 0.1;
        cluster.Down.Add(2);
        cluster.Run(3 * CoolDown);
        cluster.Reason.ShouldEndWith("No node is drained while one is down or catching up: node 2.");
        cluster.Down.Clear();
        cluster.Run(CoolDown - 2);
        cluster.Nodes.ShouldBe(5);
        cluster.Run(CoolDown);
        cluster.Nodes.ShouldBe(4);
    }

    [Fact]
    public void Only_nodes_that_the_autoscaler_added_and_the_provisioner_can_stop_are_removed()
    {
        ModelCluster cluster = new ModelCluster(5).GrowUnder(4.2);
        cluster.Demand = 0.1;
        cluster.MayRelease = static _ => false;
        cluster.Run(3 * CoolDown);
        cluster.Nodes.ShouldBe(6);
        cluster.MayRelease = static _ => true;
        cluster.Run(4 * CoolDown);

        cluster.Map.Nodes.Select(static node => (int)node.Id).ShouldBe([0, 1, 2, 3, 4]);
        cluster.Reason.ShouldEndWith("remove it with 'torc leave'.");
    }

    [Fact]
    public void A_weight_that_the_operator_sets_stays()
    {
        var cluster = new ModelCluster(6) { Demand = 3.3 };
        cluster.ApplyOperatorChange(new ChangeRequest.Weight(2, 170));
        cluster.Run(6 * CoolDown);
        cluster.Map.NodeOf(2)!.Weight.ShouldBe(170);

        cluster.SetPolicy(static policy => policy with { Mode = ScalingMode.Off });
        cluster.SetPolicy(static policy => policy with { Mode = ScalingMode.On });
        cluster.Run(2 * CoolDown);
        cluster.Map.NodeOf(2)!.Weight.ShouldBeLessThan(170);
    }

    [Fact]
    public void The_autoscaler_only_makes_suggestions_while_a_data_center_awaits_its_failback()
    {
        var cluster = new ModelCluster(3) { Demand = 3 };
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(cluster.Map);
        draft.Failovers = draft.Failovers.Add(new Failover(1, "west", 3, [new LostNode(9, 999, "west:7379")]));
        cluster.Map = draft.ToMap();

        cluster.Run(2 * CoolDown);

        cluster.Calls.ShouldBeEmpty();
        cluster.Reason.ShouldEndWith("until the failback of data center west.");
    }

    [Theory]
    [InlineData(ScalingMode.Suggest, false, true, 1, ".")]
    [InlineData(ScalingMode.On, true, true, 1, ", but autoscaling is paused.")]
    [InlineData(ScalingMode.On, false, false, 1, ", but no node has a provisioner.")]
    [InlineData(ScalingMode.On, false, true, 3,
        ", but autoscaling only makes suggestions in a cluster with several data centers.")]
    public void The_autoscaler_explains_why_it_cannot_act(ScalingMode mode, bool isPaused, bool hasProvisioner, int dataCenters, string suffix)
    {
        var cluster = new ModelCluster(3, mode, dataCenters) { Demand = 3, HasProvisioner = _ => hasProvisioner };
        cluster.SetPolicy(policy => policy with { IsPaused = isPaused });
        cluster.Run(2 * CoolDown);

        cluster.Reason.ShouldBe("Nodes are 100 % busy on average, and the limit is 75 %. Would add 2 nodes" + suffix);
        (cluster.Nodes, cluster.Calls.Count).ShouldBe((3, 0));
    }
}
