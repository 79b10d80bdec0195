using Torc.Cli.Dev;
using Torc.Platform.Settings;

namespace Torc.Tests.Cli.Dev;

/// <summary>
/// Tests how <c>torc dev</c> chooses the ports and options of a local cluster. The "first nodes", or founders, are the
/// nodes that formed the cluster, as opposed to those that joined later.
/// </summary>
public sealed class DevPlannerTests
{
    [Fact]
    public void Nodes_get_consecutive_ports_and_the_same_list_of_first_nodes()
    {
        IReadOnlyList<DevNodePlan> plans = Plan(3, new() { ["data"] = "/d", ["durability"] = "os" });
        plans.Select(static plan => $"{plan.RespAddress}").ShouldBe(["127.0.0.1:6379", "127.0.0.1:6380", "127.0.0.1:6381"]);
        plans[2].Arguments.ShouldContain("--peer-port=7381");
        plans[2].Arguments.ShouldContain("--http-port=8381");
        plans[2].Arguments.ShouldContain("--data=/d/node-2");
        plans[2].Arguments.ShouldContain("--durability=os");
        plans[2].Arguments.ShouldContain("--rack=rack3");
        plans.ShouldAllBe(static plan => plan.Arguments.Contains("--first-nodes=127.0.0.1:7379,127.0.0.1:7380,127.0.0.1:7381"));
    }

    [Fact]
    public void Every_plan_is_a_valid_configuration_whose_node_id_is_the_plan_number()
    {
        foreach (DevNodePlan plan in Plan(5, new() { ["peer-port"] = "9998" }))
        {
            var given = plan.Arguments.Select(static argument => argument[2..].Split('=', 2)).ToDictionary(static pair => pair[0], static pair => pair[1]);
            SettingSources.Read(given, new Dictionary<string, string>(), null).FirstNodeIndex.ShouldBe(plan.Number);
        }
    }

    [Theory]
    [InlineData(2, 1, 1)]
    [InlineData(2, 3, 1)]
    [InlineData(16, 1, 8)]
    [InlineData(16, 3, 2)]
    [InlineData(256, 1, 64)]
    public void A_node_gets_the_event_loops_and_shards_of_its_share_of_the_CPUs(int cpus, int nodes, int loops)
    {
        foreach (DevNodePlan plan in Plan(nodes, [], cpus: cpus))
        {
            plan.Arguments.ShouldContain($"--event-loops={loops}");
            plan.Arguments.ShouldNotContain(static argument => argument.StartsWith("--shards"));
        }
    }

    [Fact]
    public void Event_loops_and_shards_that_the_user_chose_are_kept() =>
        Plan(3, new() { ["event-loops"] = "5", ["shards"] = "7" })
            .ShouldAllBe(static plan => plan.Arguments.Contains("--event-loops=5") && plan.Arguments.Contains("--shards=7"));

    [Fact]
    public void The_cluster_port_never_collides_with_a_port_of_another_node()
    {
        static string[] Given(IReadOnlyList<DevNodePlan> plans) =>
            [.. plans.SelectMany(static plan => plan.Arguments).Where(static argument => argument.StartsWith("--cluster-port", StringComparison.Ordinal))];
        Given(Plan(3, [])).ShouldBeEmpty();
        Given(Plan(3, new() { ["http-port"] = "16380" })).ShouldBe(["--cluster-port=off", "--cluster-port=off"]);
        Given(Plan(3, new() { ["cluster-port"] = "9000" })).ShouldBe(["--cluster-port=9000", "--cluster-port=9001", "--cluster-port=9002"]);
        Should.Throw<SettingException>(() => Plan(3, new() { ["cluster-port"] = "7377" })).Message.ShouldStartWith("cluster-port");
    }

    [Theory]
    [InlineData(0, 6379, "--nodes")]
    [InlineData(33, 6379, "--nodes")]
    [InlineData(3, 65534, "port")]
    [InlineData(3, 7378, "peer-port")]
    public void Invalid_node_counts_and_port_ranges_are_refused(int nodes, int port, string setting) =>
        Should.Throw<SettingException>(() => Plan(nodes, new() { ["port"] = $"{port}" })).Message.ShouldStartWith(setting);

    [Fact]
    public void Data_centers_are_assigned_round_robin_and_get_three_replicas_each_by_default()
    {
        IReadOnlyList<DevNodePlan> plans = Plan(6, [], dataCenters: 2);
        plans.Select(static plan => plan.Arguments.Single(
                static argument => argument.StartsWith("--data-center=", StringComparison.Ordinal)))
            .ShouldBe(["--data-center=dc1", "--data-center=dc2", "--data-center=dc1",
                "--data-center=dc2", "--data-center=dc1", "--data-center=dc2"]);
        plans.ShouldAllBe(static plan => plan.Arguments.Contains("--replication-factor=6"));
        Plan(6, new() { ["replication-factor"] = "4" }, dataCenters: 2)
            .ShouldAllBe(static plan => plan.Arguments.Contains("--replication-factor=4"));
        Plan(6, new() { ["replicas"] = "dc2:2,dc1:3" }, dataCenters: 2)
            .ShouldAllBe(static plan => plan.Arguments.Contains("--replicas=dc2:2,dc1:3"));
        Plan(6, []).ShouldAllBe(static plan => !plan.Arguments.Any(
            static argument => argument.StartsWith("--data-center", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(3, 0)]
    [InlineData(3, 4)]
    public void Data_centers_without_nodes_are_refused(int nodes, int dataCenters) =>
        Should.Throw<SettingException>(() => Plan(nodes, [], dataCenters)).Message.ShouldStartWith("--data-centers");

    [Fact]
    public void Replicas_in_a_nonexistent_data_center_are_refused() =>
        Should.Throw<SettingException>(() => Plan(4, new() { ["replicas"] = "dc1:2,dc3:1" }, dataCenters: 2)).Message
            .ShouldBe("replication-factor lists data center dc3, which would have no nodes. "
                + "Choose from dc1, dc2, or use --data-centers.");

    [Fact]
    public void The_dc_setting_conflicts_with_the_dcs_option() =>
        Should.Throw<SettingException>(() => Plan(4, new() { ["data-center"] = "home" }, dataCenters: 2))
            .Message.ShouldStartWith("--data-centers and data-center");

    [Fact]
    public void A_port_in_use_is_skipped_and_reported_and_ports_stay_in_node_order()
    {
        SettingValues settings = SettingSources.Read(new Dictionary<string, string>(), new Dictionary<string, string>(), null);
        DevPorts ports = DevPorts.Requested([0, 1, 2], settings).WithFreePorts(static port => port is not (7380 or 6381), out IReadOnlyList<string> changes);

        Enumerable.Range(0, 3).Select(node => ports[SettingTable.PeerPort, node]).ShouldBe([7379, 7381, 7382]);
        Enumerable.Range(0, 3).Select(node => ports[SettingTable.Port, node]).ShouldBe([6379, 6380, 6382]);
        Enumerable.Range(0, 3).Select(node => ports[SettingTable.HttpPort, node]).ShouldBe([8379, 8380, 8381]);
        changes.Count.ShouldBe(2);
        changes[0].ShouldStartWith("port: 6381 is taken by another program");
        changes[1].ShouldContain("7379, 7381, 7382");
    }

    [Fact]
    public void A_replacement_port_does_not_collide_with_the_ports_of_another_setting()
    {
        Dictionary<string, string> given = new() { ["port"] = "7000", ["peer-port"] = "7003", ["http-port"] = "7006" };
        DevPorts ports = DevPorts
            .Requested([0, 1, 2], SettingSources.Read(given, new Dictionary<string, string>(), null))
            .WithFreePorts(static port => port != 7001, out _);

        ports.All.Distinct().Count().ShouldBe(12);
        Enumerable.Range(0, 3).Select(node => ports[SettingTable.Port, node]).ShouldBe([7000, 7002, 7009]);
    }

    [Fact]
    public void A_restarted_cluster_includes_the_nodes_that_joined_it()
    {
        var data = new DevData("/d", "127.0.0.1:7379,127.0.0.1:7380,127.0.0.1:7381", [0, 2, 3], [3], 4);
        DevStart.NodesOf(null, data).ShouldBe([0, 1, 2, 3], "node 1 lost its directory and catches up from its peers");
        DevStart.NodesOf(3, data).ShouldBe([0, 1, 2]);
        Should.Throw<SettingException>(() => DevStart.NodesOf(5, data)).Message.ShouldContain("has a cluster of 4");
        DevStart.NodesOf(null, new DevData("/d", "", [], [], 0)).ShouldBe([0, 1, 2]);
    }

    [Fact]
    public void A_restarted_cluster_excludes_the_nodes_that_left_it()
    {
        var data = new DevData("/d", "127.0.0.1:7379,127.0.0.1:7380,127.0.0.1:7381", [0, 1], [], 3) { DepartedFounders = [2] };
        DevStart.NodesOf(null, data).ShouldBe([0, 1]);
        DevStart.NodesOf(2, data).ShouldBe([0, 1]);
    }

    [Fact]
    public void A_node_that_joined_later_restarts_without_first_nodes_or_seeds()
    {
        var data = new DevData("/d", "127.0.0.1:7379,127.0.0.1:7380,127.0.0.1:7381", [0, 1, 2, 3], [3], 4);
        DevOptions options = CreateOptions(null, [], 1);
        IReadOnlyList<DevNodePlan> plans = DevPlanner.Plan(options, data, [0, 1, 2, 3], DevPorts.Requested([0, 1, 2, 3], options.Settings));
        plans[3].Arguments.ShouldNotContain(static argument => argument.StartsWith("--first-nodes") || argument.StartsWith("--seeds"));
        plans[0].Arguments.ShouldContain("--first-nodes=127.0.0.1:7379,127.0.0.1:7380,127.0.0.1:7381");
    }

    private static IReadOnlyList<DevNodePlan> Plan(
        int nodes, Dictionary<string, string> given, int dataCenters = 1, int cpus = 2)
    {
        DevOptions options = CreateOptions(nodes, given, dataCenters) with { Cpus = cpus };
        var data = new DevData("/d", "", [], [], 0);
        IReadOnlyList<int> numbers = DevStart.NodesOf(options.Nodes, data);
        return DevPlanner.Plan(options, data, numbers, DevPorts.Requested(numbers, options.Settings));
    }

    private static DevOptions CreateOptions(int? nodes, Dictionary<string, string> given, int dataCenters) =>
        new(nodes, dataCenters, SettingSources.Read(given, new Dictionary<string, string>(), null), given, null);
}
