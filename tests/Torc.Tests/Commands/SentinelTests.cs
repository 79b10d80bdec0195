using System.Globalization;
using Torc.Commands.Sentinel;
using Torc.Node.Cluster.Links;
using Torc.Tests.Node;
using Torc.Tests.Node.Clients.Access;

namespace Torc.Tests.Commands;

public sealed class SentinelTests
{
    private readonly LoopCluster _cluster = new(3);
    private readonly Dictionary<int, SentinelService> _services = [];

    [Fact]
    public void All_nodes_name_the_same_master_and_list_each_other()
    {
        for (int id = 0; id < 3; id++)
        {
            LoopNode node = Connect(id);
            Ask(node, "SENTINEL GET-MASTER-ADDR-BY-NAME main").ShouldBe(Address(0));
            Ask(node, "SENTINEL MASTERS")
                .ShouldMatch("^name main ip .* flags master .* num-other-sentinels 2 quorum 2$");
            for (int other = 0; other < 3; other++)
                Ask(node, "SENTINEL SENTINELS main").Contains($"port {26379 + other}").ShouldBe(other != id);
            Ask(node, "ROLE").ShouldBe("sentinel main");
            Ask(node, "INFO server").ShouldContain("redis_mode:sentinel");
            Ask(node, "SENTINEL MASTER other").ShouldStartWith("-ERR No such master");
            node.Call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "other").ShouldStartWith("*-1");
        }
    }

    [Fact]
    public void A_failover_is_announced_once_and_a_restarted_node_does_not_become_master_again()
    {
        Ask(Connect(1), "SUBSCRIBE +switch-master");
        Ask(Connect(2), "PSUBSCRIBE *");
        Ask(_cluster[1], "PING").ShouldBe("pong");

        _cluster.Kill(0);

        string switched = $"+switch-master main {Address(0)} {Address(1)}";
        Events(1).ShouldBe($"message {switched}");
        Events(2).ShouldBe($"pmessage * {switched}");

        _cluster.Elapse(1_000);
        _cluster.RestartEmpty(0, losesIdentity: false, startCount: 2);
        _cluster.Elapse(1_000);

        Events(1).ShouldBeEmpty();
        Events(2).ShouldStartWith("pmessage * +sentinel ");
        Ask(Connect(0), "SENTINEL GET-MASTER-ADDR-BY-NAME main").ShouldBe(Address(1));
    }

    [Fact]
    public void The_other_live_nodes_are_listed_as_replicas_and_changes_are_announced()
    {
        LoopNode node = Connect(0);
        ReplicaPorts(node, "main").ShouldBe([6480, 6481]);
        Ask(node, "SENTINEL MASTER main").ShouldContain("num-slaves 2 ");
        Ask(node, "SUBSCRIBE +slave +sdown");
        string replica = $"slave 127.0.0.1:6481 127.0.0.1 6481 @ main {Address(0)}";

        _cluster.Kill(2);

        Events(0).ShouldBe($"message +sdown {replica}");
        ReplicaPorts(Connect(1), "main").ShouldBe([6480]);

        _cluster.RestartLinks(2);
        _cluster.Elapse(1_000);

        Events(0).ShouldBe($"message +slave {replica}");
    }

    [Fact]
    public void The_master_is_its_own_replica_if_no_other_node_has_a_replica_port()
    {
        SentinelPeers peers = _cluster[0].Node.SentinelPeers;
        peers[1] = peers[1]! with { ReplicaPort = 0 };
        peers[2] = peers[2]! with { ReplicaPort = 0 };

        ReplicaPorts(Connect(0), "main").ShouldBe([6479]);
    }

    [Fact]
    public void The_replica_port_serves_data_and_reports_the_role_of_a_replica()
    {
        _cluster[0].Call("SET", "key", "value");
        LoopNode node = _cluster[1];
        node.Reconnect();
        ReplicaRole.Instance.Attach(node.Session);

        Ask(node, "GET key").ShouldBe("value");
        Ask(node, "ROLE").ShouldBe("slave 127.0.0.1 :6380 connected :0");
        Ask(node, "INFO replication").ShouldContain("role:slave master_host:127.0.0.1 master_port:6380 ");
        Ask(node, "HELLO").ShouldContain("role replica");
        Ask(node, "INFO cluster").ShouldContain("cluster_enabled:0");
        Ask(node, "CLUSTER NODES").ShouldStartWith("-ERR unknown command");
    }

    [Fact]
    public void Master_names_can_be_spread_and_a_failure_moves_only_the_name_of_the_failed_node()
    {
        string[] names = ["a", "b", "c"];
        LoopNode node = Connect(2, names: names);
        names.Select(MasterOf).ShouldAllBe(master => master == Address(0));

        Connect(2, names: names, spreadsMasters: true);
        names.Select(MasterOf).ShouldBe([Address(0), Address(1), Address(2)]);
        ReplicaPorts(node, "b").ShouldBe([6479, 6481]);
        Ask(node, "SUBSCRIBE +switch-master");

        _cluster.Kill(1);

        Events(2).ShouldBe($"message +switch-master b {Address(1)} {Address(0)}");

        _cluster.RestartLinks(1);
        _cluster.Elapse(1_000);

        Events(2).ShouldBe($"message +switch-master b {Address(0)} {Address(1)}");

        string MasterOf(string name) => Ask(node, $"SENTINEL GET-MASTER-ADDR-BY-NAME {name}");
    }

    [Fact]
    public void An_isolated_node_announces_no_master()
    {
        LoopNode node = Connect(2);
        Ask(node, "SUBSCRIBE +switch-master");

        _cluster.Kill(2);

        Events(2).ShouldBeEmpty();
        Ask(node, "UNSUBSCRIBE").ShouldBe("unsubscribe +switch-master :0");
        Ask(node, "SENTINEL MASTERS").ShouldBeEmpty();
        Ask(node, "SENTINEL CKQUORUM main").ShouldStartWith("-NOQUORUM");
    }

    [Theory]
    [InlineData("SENTINEL MASTERS")]
    [InlineData("INFO")]
    [InlineData("HELLO 3")]
    [InlineData("CLIENT SETNAME app")]
    [InlineData("PSUBSCRIBE *")]
    public void A_login_is_required_unless_it_is_turned_off(string command)
    {
        _cluster[0].Node.Access.UseFile(new MemoryUserFile("user default on >secret -@all")).ShouldBeNull();

        Ask(Connect(0), command).ShouldStartWith("-NOAUTH");
        Ask(_cluster[0], "AUTH secret").ShouldBe("+OK");
        Ask(_cluster[0], command).ShouldNotStartWith("-");
        Ask(Connect(0, requiresLogin: false), command).ShouldNotStartWith("-");
    }

    [Fact]
    public void The_Sentinel_port_is_separate_from_data_and_application_messages()
    {
        LoopNode node = Connect(0, requiresLogin: false);
        foreach (string command in new[] { "GET k", "EVAL x 0", "MULTI", "PUBLISH c m", "CLIENT LIST", "MONITOR" })
            Ask(node, command).ShouldStartWith("-ERR unknown");
        Ask(node, $"SUBSCRIBE {new string('x', 300)}").ShouldStartWith("-ERR the Sentinel port allows");
        Ask(node, "PSUBSCRIBE *");

        Ask(_cluster[1], "PUBLISH +switch-master forged").ShouldBe(":0");

        Events(0).ShouldBeEmpty();
        Ask(_cluster[1], "SENTINEL MASTERS").ShouldContain("set sentinel-port");
    }

    private LoopNode Connect(int id, bool requiresLogin = true, string[]? names = null, bool spreadsMasters = false)
    {
        LoopNode node = _cluster[id];
        _services[id] = new SentinelService(node.Node, names ?? ["main"], requiresLogin, spreadsMasters);
        _services[id].Tick();
        node.Reconnect();
        _services[id].Attach(node.Session);
        return node;
    }

    private string Events(int id)
    {
        SentinelClient.Of(_cluster[id].Session)!.Publish(_services[id].Tick());
        return Words(_cluster[id].TakeOutput());
    }

    private static int[] ReplicaPorts(LoopNode node, string name) =>
        [.. Ask(node, $"SENTINEL REPLICAS {name}").Split(" port ").Skip(1)
            .Select(static fields => int.Parse(fields.Split(' ')[0], CultureInfo.InvariantCulture))];

    private string Address(int id) => $"127.0.0.1 {_cluster[id].Node.Identity.Self.RespPort}";

    private static string Ask(LoopNode node, string command) => Words(node.CallAndWait(command.Split(' ')));

    /// <summary>Removes the headers of arrays and strings from a reply.</summary>
    private static string Words(string reply) => string.Join(' ', reply
        .Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries)
        .Where(static word => word is not ['*' or '$', _, ..]));
}
