using System.Globalization;
using System.Text;
using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Protocols.Resp;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>
/// Tests that Redis Cluster clients see a topology that is valid for Redis. On the port for cluster clients, each node
/// answers only for the slots for which it is presented as the master.
/// </summary>
public class ClusterClientTests
{
    private const int SettleMs = 4_000; // longer than the delay before nodes start to send redirects

    [Theory]
    [InlineData(false, -1)]
    [InlineData(true, -1)]
    [InlineData(false, 2)]
    [InlineData(true, 0)]
    public void All_CLUSTER_subcommands_describe_the_same_topology_without_replicas_or_dead_nodes(bool usesClusterPort, int killed)
    {
        var cluster = new LoopCluster(4);
        if (killed >= 0)
            cluster.Kill(killed);
        int[] up = [.. Enumerable.Range(0, 4).Where(node => node != killed)];
        var seen = new HashSet<string>();
        foreach (int asked in up)
        {
            LoopNode node = cluster[asked];
            node.Reconnect(usesClusterPort);
            string[] slots = [.. Ask(node, "CLUSTER", "SLOTS").Items.Select(static range =>
            {
                range.Items.Count.ShouldBe(3, "first, last, master");
                return $"{range.Items[0].Integer}-{range.Items[1].Integer} {range.Items[2].Items[2].Text} "
                    + $"{range.Items[2].Items[0].Text}:{range.Items[2].Items[1].Integer}";
            })];
            string[] shards = [.. Ask(node, "CLUSTER", "SHARDS").Items.SelectMany(static shard =>
            {
                RespValue master = shard.Items[3].Items.ShouldHaveSingleItem();
                master.Items[^1].Text.ShouldBe("online");
                string[] ranges = [.. shard.Items[1].Items.Chunk(2).Select(static range => $"{range[0].Integer}-{range[1].Integer}")];
                return ranges.Select(range => $"{range} {master.Items[1].Text} {master.Items[5].Text}:{master.Items[3].Integer}");
            })];
            string[][] lines = [.. Ask(node, "CLUSTER", "NODES").Text
                .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line.Split(' '))];
            string[] nodes = [.. lines.SelectMany(static line => line[8..].Select(range => $"{range} {line[0]} {line[1].Split('@')[0]}"))];
            shards.Order().ShouldBe(slots.Order());
            nodes.Order().ShouldBe(slots.Order());
            lines.Select(static line => line[1].Split('@')[0]).ShouldBe(up.Select(static member => $"127.0.0.1:{16379 + member}"));
            lines.Single(static line => line[2] == "myself,master")[0].ShouldBe(Ask(node, "CLUSTER", "MYID").Text);
            Ask(node, "CLUSTER", "MYSHARDID").Text.ShouldBe(Ask(node, "CLUSTER", "MYID").Text);
            Ask(node, "CLUSTER", "INFO").Text.ShouldContain($"cluster_known_nodes:{up.Length}\r\ncluster_size:{up.Length}");
            Ask(node, "CLUSTER", "INFO").Text.ShouldContain("cluster_state:ok");
            seen.Add(string.Join('\n', slots));
        }
        string[] agreed = seen.ShouldHaveSingleItem("all nodes say the same").Split('\n');
        agreed.Sum(static range => Last(range) - First(range) + 1).ShouldBe(Slots.Count);
    }

    [Fact]
    public void Each_key_is_listed_by_one_master_and_a_standalone_client_sees_all_keys_on_any_node()
    {
        var cluster = new LoopCluster(3);
        for (int i = 0; i < 200; i++)
            cluster[0].Call("SET", $"key:{i}", "v");
        string[] all = [.. Enumerable.Range(0, 200).Select(static i => $"key:{i}").Order()];
        var keys = new List<string>();
        var scanned = new List<string>();
        long size = 0, counted = 0;
        for (int i = 0; i < 3; i++)
        {
            LoopNode node = cluster[i];
            node.Call("DBSIZE").ShouldBe(":200");
            node.Call("INFO", "keyspace").ShouldContain("db0:keys=200");
            node.Reconnect(isClusterClient: true);
            string[] own = [.. Ask(node, "KEYS", "*").Items.Select(static key => key.Text)];
            own.ShouldNotBeEmpty();
            own.ShouldContain(Ask(node, "RANDOMKEY").Text);
            keys.AddRange(own);
            scanned.AddRange(Scan(node));
            size += Ask(node, "DBSIZE").Integer;
            string keyspace = Ask(node, "INFO", "keyspace").Text;
            counted += long.Parse(
                keyspace[(keyspace.IndexOf('=', StringComparison.Ordinal) + 1)..keyspace.IndexOf(',', StringComparison.Ordinal)],
                CultureInfo.InvariantCulture);
        }
        (size, counted).ShouldBe((200, 200));
        keys.Order().ShouldBe(all);
        scanned.Order().ShouldBe(all);

        cluster.Elapse(SettleMs);
        long first = Ask(cluster[0], "DBSIZE").Integer;
        cluster[0].Call("FLUSHDB").ShouldBe("+OK");
        cluster[0].Call("DBSIZE").ShouldBe(":0");
        cluster[1].Reconnect();
        cluster[1].Call("DBSIZE").ShouldBe($":{200 - first}");
    }

    [Theory]
    [InlineData("SCAN")]
    [InlineData("FLUSHDB")]
    public void A_node_does_not_cover_the_slots_that_it_has_given_back_after_an_outage(string command)
    {
        var cluster = new LoopCluster(3);
        for (int i = 0; i < 200; i++)
            cluster[0].Call("SET", $"key:{i}", "v");
        cluster.Kill(2);
        cluster.Elapse(3 * SettleMs);
        cluster.RestartLinks(2);
        cluster.Elapse(3 * SettleMs);
        LoopNode[] nodes = [cluster[0], cluster[1], cluster[2]];
        Array.ForEach(nodes, static node => node.Reconnect(isClusterClient: true));
        long returned = Ask(cluster[2], "DBSIZE").Integer;
        returned.ShouldBeGreaterThan(0);
        Array.ForEach(nodes, static node => node.Call("DBSIZE"));
        cluster.Elapse(SettleMs);

        if (command == "SCAN")
        {
            nodes.Sum(static node => Scan(node).Count).ShouldBe(200);
            return;
        }
        cluster[0].Call(command).ShouldBe("+OK");
        cluster[1].Call(command).ShouldBe("+OK");
        Ask(cluster[2], "DBSIZE").Integer.ShouldBe(returned);
    }

    [Fact]
    public void A_scan_cannot_continue_with_other_masters_than_it_began_with()
    {
        LoopCluster cluster = ClusterInUse();
        string cursor = Ask(cluster[0], "SCAN", "0", "COUNT", "5").Items[0].Text;
        string wholeCluster = Ask(cluster[0], "CLUSTERSCAN", "0", "COUNT", "5").Items[0].Text;

        cluster.Kill(2);
        cluster.Elapse(SettleMs);

        cluster[0].Call("SCAN", cursor).ShouldStartWith("-ERR invalid cursor: slots may have moved");
        cluster[0].Call("CLUSTERSCAN", wholeCluster).ShouldStartWith("*2 ");
        (Scan(cluster[0]).Count + Scan(cluster[1]).Count).ShouldBe(200);

        cluster.RestartLinks(2);
        cluster.Elapse(3 * SettleMs);

        cluster[0].Call("SCAN", cursor).ShouldStartWith("*2 ", customMessage: "the masters are the same again");
    }

    /// <summary>Node 0 takes over slots of node 2 after the client has listed node 0's keys.</summary>
    [Fact]
    public void Keys_are_not_listed_just_after_masters_have_changed()
    {
        LoopCluster cluster = ClusterInUse();
        cluster[0].Call("KEYS", "*").ShouldStartWith("*");

        cluster.Kill(2);

        cluster[1].Call("KEYS", "*").ShouldStartWith("-CLUSTERDOWN slots have just moved");
        cluster.Elapse(1_000);
        cluster[1].Call("SCAN", "0").ShouldStartWith("-CLUSTERDOWN slots have just moved");
        cluster[1].Call("EVAL", "redis.call('SET', 'new', 'v') return redis.pcall('KEYS', '*')", "0")
            .ShouldStartWith("-CLUSTERDOWN");
        cluster[1].Call("CLUSTERSCAN", "0").ShouldStartWith("*2 ");

        cluster.Elapse(SettleMs);

        (Ask(cluster[0], "KEYS", "*").Items.Count + Ask(cluster[1], "KEYS", "*").Items.Count).ShouldBe(200);
    }

    [Fact]
    public void A_scan_can_continue_while_a_cluster_change_keeps_moving_slots()
    {
        var cluster = new LoopCluster(4, partitions: 256);
        cluster[0].Reconnect(isClusterClient: true);
        var leave = new ClusterRequest(1, new OperatorRequest.Change(new ChangeRequest.Leave([3])));
        cluster[0].ControlTurn((control, outbox) => control.Submit(leave, cluster.Now, outbox));
        HashSet<ulong> hashes = [];
        HashSet<int> ownCounts = [];

        for (int ms = 0; ms < 60_000 && ownCounts.Count < 3; ms += 20)
        {
            cluster.Elapse(20);
            if (cluster[0].Node.Topology.GetCurrent(cluster.Now) is not { Map.IsChanging: true } topology)
                continue;
            hashes.Add(topology.MastersHash);
            ownCounts.Add(topology.OwnPartitions.Count);
        }

        ownCounts.Count.ShouldBe(3);
        hashes.ShouldHaveSingleItem();
    }

    [Fact]
    public void Keys_are_listed_while_a_new_cluster_is_still_choosing_its_masters()
    {
        var cluster = new LoopCluster(3);
        cluster[0].Reconnect(isClusterClient: true);
        cluster[0].Call("KEYS", "*").ShouldBe("*0");
        cluster.Elapse(1_000);

        cluster.Kill(2);
        cluster.Elapse(1_000);

        cluster[0].Call("KEYS", "*").ShouldBe("*0");
    }

    /// <summary>
    /// Node 0 is stopping and no longer presents itself as a master, but the other nodes do not know yet. No node
    /// therefore considers itself the master of node 0's slots.
    /// </summary>
    [Fact]
    public void FLUSHALL_on_all_masters_deletes_every_key_even_while_they_disagree_about_slots()
    {
        var cluster = new LoopCluster(3);
        for (int i = 0; i < 200; i++)
            cluster[0].Call("SET", $"key:{i}", "v");
        for (int node = 0; node < 3; node++)
        {
            cluster[node].Reconnect(isClusterClient: true);
            cluster[node].Call("DBSIZE");
        }
        cluster.Elapse(SettleMs);
        cluster[0].ControlTurn((control, outbox) => control.BeginStopping(cluster.Now, outbox));
        cluster.DropFrames(0, 1);
        cluster.DropFrames(0, 2);
        Enumerable.Range(0, 3).Sum(node => Ask(cluster[node], "DBSIZE").Integer)
            .ShouldBeLessThan(200, "some slots have no master");
        for (int node = 0; node < 3; node++)
            cluster[node].Call("FLUSHALL").ShouldBe("+OK");
        cluster[1].Reconnect();
        cluster[1].Call("DBSIZE").ShouldBe(":0");
    }

    [Fact]
    public void FLUSHALL_on_the_cluster_port_flushes_only_database_0()
    {
        var cluster = new LoopCluster(1);
        cluster[0].Call("SET", "key", "v");
        cluster[0].Call("SELECT", "3");
        cluster[0].Call("SET", "key", "v");
        cluster[0].Reconnect(isClusterClient: true);
        cluster[0].Call("INFO", "keyspace").ShouldNotContain("db3");
        cluster[0].Call("FLUSHALL").ShouldBe("+OK");
        cluster[0].Reconnect();
        cluster[0].Call("DBSIZE").ShouldBe(":0");
        cluster[0].Call("SELECT", "3");
        cluster[0].Call("DBSIZE").ShouldBe(":1");
    }

    [Fact]
    public void A_key_of_another_master_gets_MOVED_but_cross_slot_commands_are_served()
    {
        var cluster = new LoopCluster(3);
        cluster[0].Reconnect(isClusterClient: true);
        string[] others = [.. Enumerable.Range(0, 100).Select(static i => $"{{{i}}}").Where(key => MasterOf(cluster[0], key) != 0)];
        string key = others[0];
        cluster[0].Call("SET", key, "v").ShouldBe("+OK", "no redirects until the topology has settled");
        cluster.Elapse(SettleMs);
        string moved = $"-MOVED {Slots.Of(Encoding.ASCII.GetBytes(key))} 127.0.0.1:{16379 + MasterOf(cluster[0], key)}";
        cluster[0].Call("GET", key).ShouldBe(moved);
        cluster[0].Call("SET", key, "w").ShouldBe(moved);
        cluster[0].Call("MGET", key, key + "b").ShouldBe(moved);
        cluster[0].Call("RENAME", key, key + "b").ShouldBe(moved);
        cluster[0].CallPipelined("PING", $"GET {key}", "PING").ShouldBe($"+PONG {moved} +PONG");
        string other = others.First(candidate => Slots.Of(Encoding.ASCII.GetBytes(candidate)) != Slots.Of(Encoding.ASCII.GetBytes(key)));
        cluster[0].Call("MGET", key, other).ShouldBe("*2 $1 v $-1");
        cluster[0].Reconnect();
        cluster[0].Call("GET", key).ShouldBe("$1 v");
    }

    /// <summary>While a link is broken in only one direction, the nodes disagree about which nodes are up.</summary>
    [Fact]
    public void Nodes_that_disagree_cause_no_redirect_loops()
    {
        const ulong seed = 20_261_220;
        var random = new Torc.Base.SeededRandom(seed);
        const int nodes = 4;
        int redirects = 0;
        for (int round = 0; round < 6; round++)
        {
            var cluster = new LoopCluster(nodes, partitions: 16, shards: 1);
            for (int cut = random.Below(5); cut > 0; cut--)
                cluster.Cut(random.Below(nodes), random.Below(nodes));
            cluster.Elapse(random.Below(4_000));
            for (int node = 0; node < nodes; node++)
            {
                cluster[node].Reconnect(isClusterClient: true);
                cluster[node].Call("GET", "first");
            }
            cluster.Elapse(random.Below(2 * SettleMs));
            for (int i = 0; i < 40; i++)
            {
                int at = random.Below(nodes), hops = 0;
                for (string reply = cluster[at].Send("GET", $"key:{i}");
                    reply.StartsWith("-MOVED", StringComparison.Ordinal);
                    reply = cluster[at].Send("GET", $"key:{i}"))
                {
                    at = int.Parse(reply[(reply.LastIndexOf(':') + 1)..], CultureInfo.InvariantCulture) - 16379;
                    (++hops).ShouldBeLessThan(3, $"seed {seed}, round {round}, key:{i}: {reply}");
                }
                redirects += hops;
            }
        }
        redirects.ShouldBeGreaterThan(0);
    }

    [Fact]
    public void UNAVAILABLE_becomes_CLUSTERDOWN_on_the_cluster_port_so_that_clients_retry()
    {
        var cluster = new LoopCluster(3);
        cluster.Kill(1);
        cluster.Kill(2);
        cluster[0].Call("SET", "key", "v").ShouldStartWith("-UNAVAILABLE the write needs");
        cluster[0].Reconnect(isClusterClient: true);
        cluster[0].Call("SET", "key", "v").ShouldStartWith("-CLUSTERDOWN the write needs");
        cluster[0].Call("GET", "key").ShouldStartWith("-CLUSTERDOWN the read needs");
        cluster[0].Call("MSET", "a", "1", "b", "2").ShouldStartWith("-CLUSTERDOWN");
        cluster[0].CallPipelined("PING", "GET key", "GET other", "PING").ShouldMatch(@"^\+PONG -CLUSTERDOWN .* -CLUSTERDOWN .* \+PONG$");
    }

    [Fact]
    public void A_write_whose_outcome_is_unknown_stays_a_timeout()
    {
        var cluster = new LoopCluster(3, sloppy: false);
        cluster[0].Reconnect(isClusterClient: true);
        string key = Enumerable.Range(0, 100).Select(static i => $"{i}").First(key => MasterOf(cluster[0], key) == 0);
        cluster.Cut(0, 1);
        cluster.Cut(0, 2);
        cluster[0].Send("SET", key, "v").ShouldBe("");
        cluster.Elapse(3_000);
        cluster[0].TakeOutput().ShouldStartWith("-TIMEOUT");
    }

    [Theory]
    [InlineData(true, "cluster_enabled:1")]
    [InlineData(false, "cluster_enabled:0")]
    public void Only_the_ordinary_port_can_report_cluster_mode_as_disabled(bool reports, string line)
    {
        LoopNode node = new LoopCluster(1, options: new() { ReportsClusterEnabled = reports })[0];
        node.Call("INFO", "cluster").ShouldContain(line);
        node.Reconnect(isClusterClient: true);
        node.Call("INFO", "cluster").ShouldContain("cluster_enabled:1");
    }

    [Theory]
    [InlineData("CLUSTER INFO")]
    [InlineData("CLUSTER SLOTS")]
    [InlineData("CLUSTER NODES")]
    [InlineData("CLUSTER SHARDS")]
    [InlineData("CLUSTER COUNTKEYSINSLOT 1")]
    public void A_port_that_reports_cluster_mode_as_disabled_refuses_CLUSTER_as_Redis_does(string command)
    {
        const string Disabled = "-ERR This instance has cluster support disabled";
        LoopNode node = new LoopCluster(1, options: new() { ReportsClusterEnabled = false })[0];
        node.CallPipelined(command).ShouldBe(Disabled);
        node.CallPipelined("MULTI", command, "EXEC").ShouldEndWith(Disabled);
        node.Reconnect(isClusterClient: true);
        node.CallAndWait(command.Split(' ')).ShouldNotStartWith("-");
    }

    [Fact]
    public void The_cluster_port_has_one_database_and_reports_cluster_mode()
    {
        var cluster = new LoopCluster(1);
        cluster[0].Call("INFO", "server").ShouldContain("redis_mode:standalone");
        cluster[0].Call("HELLO").ShouldContain("$4 mode $10 standalone");
        cluster[0].Call("SELECT", "1").ShouldBe("+OK");
        cluster[0].Reconnect(isClusterClient: true);
        cluster[0].Call("INFO", "server").ShouldContain("redis_mode:cluster");
        cluster[0].Call("INFO", "server").ShouldContain("tcp_port:16379");
        cluster[0].Call("INFO", "cluster").ShouldContain("cluster_enabled:1");
        cluster[0].Call("HELLO").ShouldContain("$4 mode $7 cluster");
        cluster[0].Call("SELECT", "0").ShouldBe("+OK");
        cluster[0].Call("SELECT", "1").ShouldBe("-ERR SELECT is not allowed in cluster mode");
        cluster[0].Call("COPY", "a", "b", "DB", "1").ShouldBe("-ERR Copying to another database is not allowed in cluster mode");
        foreach (string accepted in (string[])["READONLY", "READWRITE", "ASKING"])
            cluster[0].Call(accepted).ShouldBe("+OK");
    }

    /// <summary>
    /// StackExchange.Redis sends CONFIG GET databases, and assumes a standalone server if there are several. It would
    /// then send commands round-robin to every node that it discovers.
    /// </summary>
    [Fact]
    public void A_client_that_has_seen_several_databases_in_CONFIG_GET_is_shown_a_single_server()
    {
        var cluster = new LoopCluster(3, nodeHost: new ScriptedHost(null));
        cluster[1].Reconnect(isClusterClient: true);
        cluster[1].Call("CONFIG", "GET", "databases").ShouldBe("*2 $9 databases $1 1");
        Ask(cluster[1], "CLUSTER", "SHARDS").Items.Count.ShouldBe(3);

        cluster[1].Reconnect(isClusterClient: false);
        cluster[1].Call("CONFIG", "GET", "databases").ShouldBe("*2 $9 databases $2 16");
        string name = Ask(cluster[1], "CLUSTER", "MYID").Text;
        Ask(cluster[1], "CLUSTER", "NODES").Text.ShouldMatch($"^{name} 127.0.0.1:6380@[0-9]+ myself,master - 0 0 [0-9]+ connected 0-16383\n$");
        RespValue range = Ask(cluster[1], "CLUSTER", "SLOTS").Items.ShouldHaveSingleItem();
        (range.Items[0].Integer, range.Items[1].Integer, range.Items[2].Items[1].Integer).ShouldBe((0, 16383, 6380));
        Ask(cluster[1], "CLUSTER", "SHARDS").Items.ShouldHaveSingleItem().Items[3].Items[0].Items[3].Integer.ShouldBe(6380);
    }

    [Fact]
    public void Each_data_center_lists_only_its_own_nodes_as_masters()
    {
        var cluster = new LoopCluster(6, dataCenters: 2);
        for (int node = 0; node < 6; node++)
        {
            long[] ports = [.. Ask(cluster[node], "CLUSTER", "SLOTS").Items.Select(static range => range.Items[2].Items[1].Integer).Distinct().Order()];
            ports.ShouldBe(Enumerable.Range(0, 6).Where(other => other % 2 == node % 2).Select(static other => 16379L + other));
        }
    }

    [Theory]
    [InlineData("0.0.0.0", "10.0.0.5:16379", "")]
    [InlineData("::", "[fd00::5]:16379", "")]
    [InlineData("0.0.0.0", "127.0.0.1:16379", "127.0.0.1")]
    [InlineData("::", "[::ffff:127.0.0.1]:16379", "127.0.0.1")]
    [InlineData("::", "[::1]:16379", "::1")]
    [InlineData("[::1]", "[::1]:16379", "::1")]
    [InlineData("fd00::7", "[fd00::7]:16379", "fd00::7")]
    [InlineData("db1.example", "10.0.0.5:16379", "db1.example")]
    public void Hosts_are_reported_as_in_Redis(string host, string connectedTo, string expected)
    {
        var cluster = new LoopCluster(1, host: host);
        cluster[0].Reconnect(isClusterClient: true, connectedTo);
        Ask(cluster[0], "CLUSTER", "SLOTS").Items[0].Items[2].Items[0].Text.ShouldBe(expected);
        Ask(cluster[0], "CLUSTER", "SHARDS").Items[0].Items[3].Items[0].Items[5].Text.ShouldBe(expected);
        Ask(cluster[0], "CLUSTER", "NODES").Text.ShouldContain($" {expected}:16379@7001 myself,master ");
    }

    [Fact]
    public void A_node_without_a_cluster_port_is_listed_with_its_ordinary_port()
    {
        var cluster = new LoopCluster(3);
        cluster[0].Node.ClusterPorts.Set(2, 0); // 0 means no cluster port, as in Torc's first release
        cluster.Elapse(200);
        Ask(cluster[0], "CLUSTER", "NODES").Text.ShouldContain("127.0.0.1:6381@7003 master");
    }

    /// <summary>Returns three nodes with 200 keys, which have served cluster clients for a while.</summary>
    private static LoopCluster ClusterInUse()
    {
        var cluster = new LoopCluster(3);
        for (int i = 0; i < 200; i++)
            cluster[0].Call("SET", $"key:{i}", "v");
        for (int node = 0; node < 3; node++)
        {
            cluster[node].Reconnect(isClusterClient: true);
            cluster[node].Call("DBSIZE");
        }
        cluster.Elapse(3 * SettleMs);
        return cluster;
    }

    private static List<string> Scan(LoopNode node)
    {
        var seen = new List<string>();
        string cursor = "0";
        do
        {
            RespValue reply = Ask(node, "SCAN", cursor, "COUNT", "7");
            cursor = reply.Items[0].Text;
            seen.AddRange(reply.Items[1].Items.Select(static key => key.Text));
        } while (cursor != "0");
        return seen;
    }

    private static int MasterOf(LoopNode node, string key)
    {
        int slot = Slots.Of(Encoding.ASCII.GetBytes(key));
        RespValue range = Ask(node, "CLUSTER", "SLOTS").Items.Single(range => slot >= range.Items[0].Integer && slot <= range.Items[1].Integer);
        return (int)range.Items[2].Items[1].Integer - 16379;
    }

    private static int First(string range) => int.Parse(range[..range.IndexOf('-', StringComparison.Ordinal)], CultureInfo.InvariantCulture);

    private static int Last(string range) => int.Parse(
        range[(range.IndexOf('-', StringComparison.Ordinal) + 1)..range.IndexOf(' ', StringComparison.Ordinal)],
        CultureInfo.InvariantCulture);

    private static RespValue Ask(LoopNode node, params string[] command)
    {
        ReadOnlySpan<byte> rest = node.CallForBytes([.. command.Select(Encoding.UTF8.GetBytes)]);
        new RespReplyReader().Read(ref rest, out RespValue? value, out _).ShouldBe(ReplyOutcome.Reply);
        return value!;
    }
}
