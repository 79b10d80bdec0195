namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>SELECT, database-wide commands and pub/sub inside transactions and scripts.</summary>
public sealed class ExternalCommandTests
{
    public static TheoryData<int> Sizes => [1, 3];

    [Theory]
    [InlineData("SELECT 1")]
    [InlineData("DBSIZE")]
    [InlineData("KEYS *")]
    [InlineData("SCAN 0")]
    [InlineData("RANDOMKEY")]
    [InlineData("INFO keyspace")]
    public void A_refused_transaction_also_discards_the_writes_before_a_database_wide_command(string command)
    {
        LoopNode client = Replication.Eviction.Caches.Open("noeviction")[0];
        string value = new('v', 20_000);
        IEnumerable<string> tooMuch = Enumerable.Range(0, 40).Select(key => $"SET big{key} {value}");
        client.Call("SET", "a", "1").ShouldBe("+OK");
        Exec(client, ["DEL a", command, .. tooMuch]).ShouldStartWith("-OOM");
        client.Call("GET", "a").ShouldBe("$1 1");
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public void Select_applies_to_later_commands_and_lasts_only_if_exec_runs(int nodes)
    {
        LoopNode client = new LoopCluster(nodes, shards: 1)[0];
        Exec(client, "SET k 0", "SELECT 1", "SET k 1", "SELECT 99", "GET k")
            .ShouldMatch(@"^\*5 \+OK \+OK \+OK -ERR .* \$1 1$");
        client.CallPipelined("GET k", "WATCH k", "SET k 2").ShouldBe("$1 1 +OK +OK");
        Exec(client, "SELECT 0", "DEL k").ShouldBe("*-1");
        client.CallPipelined("GET k", "SELECT 0", "GET k").ShouldBe("$1 2 +OK $1 0");
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public void Key_listings_see_the_earlier_commands_only(int nodes)
    {
        LoopNode client = new LoopCluster(nodes, shards: 1)[0];
        client.CallPipelined("SET a 1", "SET b 1");
        Exec(client, "DBSIZE", "DEL a", "RANDOMKEY", "DEL b", "RANDOMKEY", "SET c 1", "RANDOMKEY", "SET d 1")
            .ShouldBe("*8 :2 :1 $1 b :1 $-1 +OK $1 c +OK");
        Exec(client, "DEL c d", "SET e 1", "KEYS *", "SCAN 0 COUNT 99", "DBSIZE", "SET f 1", "DBSIZE")
            .ShouldBe("*7 :2 +OK *1 $1 e *2 $1 0 *1 $1 e :1 +OK :2");
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public void DBSIZE_in_a_transaction_counts_a_large_list_until_it_is_emptied(int nodes)
    {
        LoopNode client = new LoopCluster(nodes, shards: 1)[0];
        client.Call(["RPUSH", "l", .. Enumerable.Repeat(new string('v', 100), 1_000)]).ShouldBe(":1000");
        Exec(client, "RPUSH l x", "DBSIZE", "LTRIM l 1 0", "DBSIZE", "RPUSH l y", "DBSIZE", "DEL l")
            .ShouldBe("*7 :1001 :1 +OK :0 :1 :1 :1");
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public void A_script_inside_multi_can_list_keys_and_channels(int nodes)
    {
        LoopNode client = new LoopCluster(nodes, shards: 1)[0];
        client.CallPipelined("SET k1 1", "SET k2 1");
        Exec(
            client,
            "INCR n",
            Eval("redis.call('del',unpack(redis.call('keys','k*')))"),
            Eval("{redis.call('dbsize'),redis.call('scan',0,'count',99)[2],redis.call('pubsub','numsub','c')}"),
            "INCR n").ShouldBe("*4 :1 :2 *3 :1 *1 $1 n *2 $1 c :0 :2");
        client.Call("KEYS", "*").ShouldBe("*1 $1 n");
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public void A_script_inside_multi_can_flush(int nodes)
    {
        LoopNode client = new LoopCluster(nodes, shards: 1)[0];
        client.CallPipelined("SET a 1", "SET b 1", "WATCH a");
        string eval = Eval("{redis.call('dbsize'),redis.call('flushdb'),redis.call('incr','c'),redis.call('dbsize')}");
        Exec(client, "INCR a", eval, "INCR b").ShouldBe("*3 :2 *4 :2 +OK :1 :1 :1");
        client.Call("MGET", "a", "b", "c").ShouldBe("*3 $-1 $1 1 $1 1");
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public void Publish_in_a_script_counts_the_receivers(int nodes)
    {
        var cluster = new LoopCluster(nodes, shards: 1);
        LoopNode listener = cluster[nodes - 1];
        listener.CallPipelined("HELLO 3", "SUBSCRIBE c", "PSUBSCRIBE c* d*", "SSUBSCRIBE c");
        Publish(cluster[0]).ShouldContain("*3 :2 :1 :0");
        listener.CallPipelined("PUNSUBSCRIBE c*", "SUNSUBSCRIBE c");
        Publish(cluster[0]).ShouldContain("*3 :1 :0 :0");
        if (nodes == 1)
            listener.Reconnect();
        else
            cluster.Kill(listener.Index);
        cluster.Elapse(3_000);
        Publish(cluster[0]).ShouldBe("*3 :0 :0 :0");
    }

    private static string Publish(LoopNode client) => client.Call(
        "EVAL",
        "return {redis.call('publish','c',1),redis.call('spublish','c',1),redis.call('publish','x',1)}",
        "1",
        "k");

    private static string Eval(string expression) => $"EVAL return({expression}) 0";

    private static string Exec(LoopNode client, params string[] commands)
    {
        client.CallPipelined(["MULTI", .. commands]).ShouldNotContain("-");
        return client.CallAndWait("EXEC");
    }
}
