using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>Tests the effects of <c>compatibility = valkey</c> that the golden command files cannot show.</summary>
public sealed class DialectTests
{
    [Theory]
    [InlineData("EXPIRE k -1", "del", "expired", 1, 0)]
    [InlineData("HEXPIRE k 0 FIELDS 1 a", "hdel", "hexpired", 0, 1)]
    [InlineData("HEXPIRE k 0 FIELDS 1 missing", "", "", 0, 0)]
    [InlineData("HGETEX k PXAT 1 FIELDS 2 a b", "hdel del", "hexpired del", 0, 2)]
    [InlineData("HSETEX k EX 0 FIELDS 2 a 1 c 1", "hset hdel", "hset hexpire hexpired", 0, 2)]
    [InlineData("HSETEX k FNX EX 0 FIELDS 1 a 1", "", "", 0, 0)]
    public void Events_for_an_expiry_time_in_the_past_follow_the_dialect_of_the_node_that_the_client_uses(
        string command, string redisEvents, string valkeyEvents, int expiredKeys, int expiredFields)
    {
        KeyEventLetters.TryParse("KA", out KeyEventKinds kinds).ShouldBeTrue();
        var cluster = new LoopCluster(4, options: new NodeOptions { KeyEvents = kinds });
        int nonReplica = NonReplicaOf(cluster, "k"), replica = (nonReplica + 1) % 4, listener = (nonReplica + 2) % 4;
        UseValkeyDialect(cluster[nonReplica]);
        cluster[listener].Call("SUBSCRIBE", "__keyspace@0__:k");

        EventsThrough(replica).ShouldBe(redisEvents);
        EventsThrough(nonReplica).ShouldBe(valkeyEvents);
        UseValkeyDialect(cluster[replica]);
        EventsThrough(replica).ShouldBe(valkeyEvents);

        Enumerable.Range(0, 4).Sum(node => cluster[node].Node.KeyStats.Expired).ShouldBe(2 * expiredKeys);
        Enumerable.Range(0, 4).Sum(node => cluster[node].Node.KeyStats.ExpiredFields).ShouldBe(2 * expiredFields);

        string EventsThrough(int node)
        {
            cluster[node].CallPipelined("HSET k a 1 b 2");
            cluster[listener].TakeOutput();
            cluster[node].CallPipelined(command);
            string[] words = cluster[listener].TakeOutput().Split(' ');
            return string.Join(' ', words.Where((_, at) => at >= 2 && words[at - 2] == "__keyspace@0__:k"));
        }
    }

    [Fact]
    public void An_older_cluster_level_forwards_neither_the_dialect_flag_nor_Valkey_only_arguments()
    {
        var cluster = new LoopCluster(4, levelMax: ClusterLevel.Collections);
        LoopNode node = cluster[NonReplicaOf(cluster, "k")];
        UseValkeyDialect(node);
        node.CallPipelined("GEOADD k 13 38 a");

        node.CallPipelined("GEOSEARCH k FROMMEMBER b BYRADIUS 1 km").ShouldContain("could not decode");
        node.CallPipelined("BITCOUNT s 1").ShouldContain("requires cluster level 7");
        node.CallPipelined("HEXPIRE h 1 XX GT FIELDS 1 a").ShouldContain("requires cluster level 7");
    }

    [Fact]
    public void An_inline_argument_continues_after_its_closing_quote()
    {
        var cluster = new LoopCluster(1);
        UseValkeyDialect(cluster[0]);

        cluster[0].Receive("ECHO \"a \"b'c'\r\nECHO 'a'\"b\r\n"u8);
        cluster.Run();

        cluster[0].TakeOutput().ShouldBe("$4 a bc -ERR Protocol error: unbalanced quotes in request");
    }

    [Fact]
    public void Client_info_lists_capabilities_after_the_flags()
    {
        var client = new ClientDescription(1, "a", "b", "", 0, 0, 0, 2, "", "", "", 0, 0) { Capabilities = "r" };

        ClientLine.Of(client, 0, 0, Dialect.Redis).ShouldEndWith(" tot-cmds=0 capa=r");
        string line = ClientLine.Of(client, 0, 0, Dialect.Valkey);
        line.ShouldContain(" flags=N capa=r db=0 ");
        line.ShouldEndWith(" tot-cmds=0");
    }

    [Fact]
    public void Hello_and_info_report_the_availability_zone()
    {
        LoopNode node = new LoopCluster(1, options: new NodeOptions { AvailabilityZone = "west" })[0];

        node.Call("HELLO", "3").ShouldStartWith("%8 ");
        node.Call("HELLO").ShouldEndWith("availability_zone $4 west");
        node.Call("INFO", "server").ShouldContain("availability_zone:west");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Info_counts_the_hashes_that_have_field_TTLs(int nodes)
    {
        var cluster = new LoopCluster(nodes);
        LoopNode node = cluster[0];
        node.CallPipelined("SET s v EX 100", "HSET plain a 1", "EXPIRE plain 100");
        foreach (string key in (string[])["persisted", "replaced", "deleted", "expired"])
            node.CallPipelined($"HSET {key} a 1 b 2", $"HEXPIRE {key} 1 FIELDS 1 a");
        node.Call("INFO", "keyspace").ShouldContain(",subexpiry=4");

        node.CallPipelined("HPERSIST persisted FIELDS 1 a", "SET replaced v", "DEL deleted");
        UseValkeyDialect(node);
        node.Call("INFO", "keyspace").ShouldContain(",keys_with_volatile_items=1");

        cluster.Elapse(1_500);
        node.Call("INFO", "keyspace").ShouldContain(",keys_with_volatile_items=0");
    }

    [Fact]
    public void An_older_cluster_level_stores_no_flag_for_field_TTLs()
    {
        LoopNode node = new LoopCluster(1, levelMax: ClusterLevel.Collections)[0];
        node.CallPipelined("HSET h a 1", "HEXPIRE h 100 FIELDS 1 a").ShouldBe(":1 *1 :1");

        node.Call("INFO", "keyspace").ShouldContain(",subexpiry=0");
    }

    /// <summary>The one node of four that has no replica of the key, and so forwards every command.</summary>
    private static int NonReplicaOf(LoopCluster cluster, string key) =>
        Enumerable.Range(0, 4).Single(node => !cluster[0].ReplicasOf(key).Contains(cluster[node].Node.View.Self));

    private static void UseValkeyDialect(LoopNode node) => node.Node.Configure(
        node.Node.Options with { Dialect = Dialect.Valkey }, node.Node.Limits with { AllowsTextAfterQuote = true });
}
