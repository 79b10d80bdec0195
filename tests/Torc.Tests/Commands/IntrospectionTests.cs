using System.Text;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>Client filters, command logs, CLUSTERSCAN and other commands that inspect a node or the cluster.</summary>
public sealed class IntrospectionTests
{
    private readonly ScriptedHost _host = new(password: null);

    private LoopNode Node => field ??= new LoopCluster(1, nodeHost: _host)[0];

    [Theory]
    [InlineData("MAXAGE 20", "id=7")]
    [InlineData("MAXAGE 21", "")]
    [InlineData("IDLE 100 IDLE 5", "id=7")]
    [InlineData("ID 1 9 ID 7 TYPE normal", "id=1 id=7")]
    [InlineData("NOT-ID 1", "id=7")]
    [InlineData("NAME me LIB-NAME redis-py LIB-VER 5.0", "id=1")]
    [InlineData("NAME me DB 3", "")]
    [InlineData("NOT-DB 3 IP 127.0.0.1 FLAGS N", "id=1")]
    [InlineData("IP 127.0.0", "")]
    [InlineData("NOT-CAPA r SKIPME yes", "id=7")]
    public void Filters_select_clients(string filters, string ids)
    {
        string[] words = Node.CallPipelined("CLIENT LIST " + filters).Split(' ', '\n');

        words[0].ShouldStartWith("$");
        string.Join(' ', words.Where(static word => word.StartsWith("id=", StringComparison.Ordinal))).ShouldBe(ids);
    }

    [Theory]
    [InlineData("MAXAGE 0")]
    [InlineData("MAXAGE soon")]
    [InlineData("NOT-MAXAGE 1")]
    [InlineData("NOT-FLAGS Q")]
    [InlineData("NOT-DB 16")]
    [InlineData("NOT-USER nobody")]
    [InlineData("ID TYPE normal")]
    [InlineData("ID 7 NAME")]
    public void An_invalid_filter_disconnects_nobody(string filters)
    {
        Node.CallPipelined("CLIENT KILL " + filters).ShouldStartWith("-ERR");
        _host.Killed.ShouldBeEmpty();
    }

    [Fact]
    public void A_session_reports_its_capabilities_and_its_watched_and_awaited_keys()
    {
        Node.CallPipelined("CLIENT CAPA future redirect", "WATCH a b a", "BLPOP c d c 0").ShouldBe("+OK +OK");

        Node.Session.FollowsRedirects.ShouldBeTrue();
        Node.Session.WatchedKeyCount.ShouldBe(2);
        Node.Session.AwaitedKeys.Select(Encoding.ASCII.GetString).ShouldBe(["c", "d"]);
    }

    [Fact]
    public void Large_requests_and_replies_have_separate_logs()
    {
        var options = new NodeOptions { LargeRequestFromBytes = 500, LargeReplyFromBytes = 500 };
        LoopNode node = new LoopCluster(1, options: options)[0];
        node.CallPipelined("SET small v", "GET small", "SET k " + new string('x', 500), "GET k");

        node.CallPipelined("COMMANDLOG GET -1 LARGE-REQUEST").ShouldMatch(@"^\*1 .* :504 \*3 \$3 SET \$1 k ");
        node.CallPipelined("COMMANDLOG RESET LARGE-REQUEST", "COMMANDLOG LEN LARGE-REQUEST").ShouldBe("+OK :0");
        node.CallPipelined("COMMANDLOG GET -1 LARGE-REPLY").ShouldMatch(@"^\*1 .* :508 \*2 \$3 GET \$1 k ");
        node.CallPipelined("COMMANDLOG LEN other").ShouldStartWith("-ERR type should be");
    }

    [Fact]
    public void Memory_stats_agree_with_info()
    {
        Node.Call("INFO", "memory").ShouldContain("used_memory:16778916 ");
        Node.Call("MEMORY", "STATS").ShouldMatch("total.allocated :16778916 .*keys.count :5 .*dataset.bytes :700 ");
        Node.Call("MEMORY", "DOCTOR").ShouldContain("No memory problems");
    }

    [Fact]
    public void CLUSTER_REPLICAS_accepts_only_known_nodes()
    {
        Node.Call("CLUSTER", "REPLICAS", Node.Call("CLUSTER", "MYID").Split(' ')[1]).ShouldBe("*0");
        Node.Call("CLUSTER", "REPLICAS", "other").ShouldBe("-ERR Unknown node other");
    }

    [Fact]
    public void A_cluster_scan_covers_all_keys_or_one_slot_on_the_cluster_port()
    {
        var cluster = new LoopCluster(3);
        string[] keys = [.. Enumerable.Range(0, 60).Select(static i => $"key{{{i / 3}}}{i}")];
        cluster[0].CallPipelined([.. keys.Select(static key => $"SET {key} v")]);
        for (int node = 0; node < 3; node++)
            cluster[node].Reconnect(isClusterClient: true);

        Scan(cluster, "COUNT 5").ShouldBe(keys, ignoreOrder: true);
        Scan(cluster, $"COUNT 2 SLOT {Slots.Of("0"u8)}").ShouldBe(keys[..3], ignoreOrder: true);
        cluster[0].CallPipelined("CLUSTERSCAN 0 SLOT 16384").ShouldStartWith("-ERR Invalid");
        cluster[0].CallPipelined("SCAN 0 SLOT 1").ShouldBe("-ERR syntax error");
    }

    private static List<string> Scan(LoopCluster cluster, string options)
    {
        var keys = new List<string>();
        string cursor = "0";
        for (int call = 0; call == 0 || cursor != "0"; call++)
        {
            string[] reply = cluster[call % 3].CallPipelined($"CLUSTERSCAN {cursor} {options}").Split(' ');
            reply[0].ShouldBe("*2");
            cursor = reply[2];
            keys.AddRange(reply.Where(static word => word.StartsWith('k')));
        }
        return keys;
    }
}
