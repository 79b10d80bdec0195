using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Memcached;
using Torc.Storage;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Memcached;

/// <summary>
/// Tests the memcached protocol in a cluster and together with Redis clients. The system tests compare the rest of the
/// protocol with memcached itself. In requests and replies, | stands for CRLF.
/// </summary>
public sealed class MemcachedSessionTests
{
    private readonly LoopCluster _cluster = new(3, storage: new StorageOptions
    {
        SegmentBytes = 1 << 16,
        Mode = StorageMode.Memory,
        LargeRows = new LargeCollections(rowBytesMin: 1_000)
    });
    private readonly LoopMemcachedClient[] _clients;

    public MemcachedSessionTests() => _clients = [.. Enumerable.Range(0, 3).Select(node => new LoopMemcachedClient(_cluster, node))];

    private LoopMemcachedClient Client => _clients[0];

    private LoopNode Redis => _cluster[2];

    [Fact]
    public void A_hot_key_never_gets_the_same_cas_value_twice()
    {
        string pipeline = string.Join('|', Enumerable.Repeat("ma k N0 c", 20));
        var seen = new List<string>();
        for (int round = 0; round < 5; round++)
        {
            seen.AddRange(Client.Call(pipeline).Split('|'));
            Client.Call("flush_all").ShouldBe("OK");
        }
        seen.Count.ShouldBe(100);
        seen.ShouldAllBe(reply => reply.StartsWith("HD c", StringComparison.Ordinal));
        seen.ShouldBeUnique();
    }

    [Fact]
    public void Memcached_and_Redis_clients_see_the_same_strings()
    {
        Client.Call("set a 7 100 2|41|incr a 1").ShouldBe("STORED|42");
        Redis.CallPipelined("GET a", "TYPE a", "STRLEN a", "TTL a", "SET b text").ShouldBe("$2 42 +string :2 :100 +OK");
        _clients[1].Call("get a none b").ShouldBe("VALUE a 7 2|42|VALUE b 0 4|text|END");
    }

    [Theory]
    [InlineData(1, "EXPIRE a 50", true)]
    [InlineData(3, "EXPIRE a 50", true)]
    [InlineData(3, "PERSIST a", true)]
    [InlineData(1, "MULTI;EXPIRE a 50;GET a;EXEC", true)]
    [InlineData(3, "MULTI;EXPIRE a 50;GET a;EXEC", true)]
    [InlineData(3, "MULTI;EXPIRE a 50;SET {a}b 1;SET c 1;EXEC", true)]
    [InlineData(3, "MULTI;APPEND a 0;EXPIRE a 50;EXEC", false)]
    [InlineData(1, "SETRANGE a 0 7", false)]
    [InlineData(3, "SETRANGE a 0 7", false)]
    [InlineData(1, "APPEND a 0", false)]
    [InlineData(3, "SET a 5 KEEPTTL", false)]
    public void A_Redis_command_keeps_flags_and_CAS_unless_it_writes_the_value(int nodes, string command, bool isKept)
    {
        foreach ((int bytes, int ttl) in ((int, int)[])[(1, 0), (1, 100), (2_000, 0), (2_000, 100)])
        {
            var cluster = new LoopCluster(nodes, replicas: nodes, storage: _cluster.Storage);
            var client = new LoopMemcachedClient(cluster, 0);
            string before = client.Call($"ms a {bytes} F9 T{ttl} c|{new string('5', bytes)}");

            cluster[0].CallPipelined(command.Split(';')).ShouldNotContain('-');

            client.Call("mg a f").ShouldBe(isKept ? "HD f9" : "HD f0");
            (client.Call("mg a c") == before).ShouldBe(isKept);
        }
    }

    [Fact]
    public void A_key_of_another_type_is_a_miss_until_it_is_set_or_deleted()
    {
        Redis.CallPipelined("RPUSH a x", "RPUSH b x");
        Client.Call("get a|touch a 5|add a 0 0 1|x").ShouldBe("END|NOT_FOUND|NOT_STORED");
        Client.Call("incr a 1|append a 0 0 1|x").Split('|').ShouldAllBe(static reply => reply.StartsWith("CLIENT_ERROR WRONGTYPE"));
        Client.Call("set a 0 0 1|x|delete b").ShouldBe("STORED|DELETED");
        Redis.CallPipelined("GET a", "EXISTS b").ShouldBe("$1 x :0");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Exactly_one_of_several_concurrent_writes_with_the_same_CAS_value_wins(bool beginsWithRedis)
    {
        for (int round = 0; round < 20; round++)
        {
            if (beginsWithRedis)
                Redis.Call("SET", "k", "-");
            else if (round == 0)
                Client.Call("set k 0 0 1|-");
            string cas = _clients[round % 3].CasOf("k");
            _clients[(round + 1) % 3].Call("touch k 100").ShouldBe("TOUCHED");
            for (int node = 0; node < 3; node++)
                _clients[(node + round) % 3].Send($"cas k 0 0 1 {cas}|{(node + round) % 3}|cas k 0 0 1 {cas}|x");

            string[] replies = [.. _clients.Select(static client => client.Replies())];

            replies.Order().ShouldBe(["EXISTS|EXISTS", "EXISTS|EXISTS", "STORED|EXISTS"]);
            Client.Call("mg k v").ShouldBe($"VA 1|{Array.IndexOf(replies, "STORED|EXISTS")}");
        }
    }

    /// <summary>
    /// Updates that queue up for one key are stored as a single write with one version, so that version alone cannot
    /// serve as their CAS values.
    /// </summary>
    [Fact]
    public void Batched_updates_are_each_applied_once_and_get_distinct_CAS_values()
    {
        const int perClient = 100;
        Client.Call("set k 0 0 1|0");
        Array.ForEach(_clients, static client => client.Send(string.Join('|', Enumerable.Repeat("ma k c", perClient))));
        _clients.SelectMany(static client => client.Replies().Split('|')).Distinct().Count().ShouldBe(3 * perClient);
        Redis.Call("GET", "k").ShouldBe($"$3 {3 * perClient}");
    }

    [Fact]
    public void Times_are_seconds_up_to_thirty_days_and_Unix_times_beyond()
    {
        long now = _cluster.WallMs / 1000;
        Client.Call($"ms a 0 T2592000||ms b 0 T{now + 500}||ms c 0 T2592001||ms d 0 T-1||ms e 0 T2|").ShouldBe("HD|HD|HD|HD|HD");
        Client.Call("mg a t|mg b t|mg c t|mg d t|mg e t").ShouldBe("HD t2592000|HD t500|EN|EN|HD t2");
        _cluster.Elapse(2_100);
        Client.Call("mg e|gat 0 a|mg a t|gat -1 a|mg a").ShouldBe("EN|VALUE a 0 0||END|HD t-1|VALUE a 0 0||END|EN");
    }

    [Fact]
    public void Only_one_client_in_the_cluster_wins_the_right_to_recache_an_item()
    {
        Array.ForEach(_clients, static client => client.Send("mg k N30"));
        _clients.Select(static client => client.Replies()).Order().ShouldBe(["HD W", "HD Z", "HD Z"]);

        Client.Call("ms k 1 T100|v|mg k R50|mg k R200|mg k R200|md k I").ShouldBe("HD|HD|HD W|HD Z|HD");
        _clients[1].Call("mg k v").ShouldBe("VA 1 X W|v");
        _clients[2].Call("mg k v").ShouldBe("VA 1 Z X|v");
    }

    [Fact]
    public void Flags_of_later_versions_of_memcached_work()
    {
        Client.Call("ms k 1 E5 F3 c s|x|ms k 1 C5 E6 MA c s|y|md k x|mg k f s").ShouldBe("HD c5 s1|HD c6 s2|HD|HD f0 s0");
        Client.Call("ms new 1 MA N60|x|mg new t v|mg none k Oa f").ShouldBe("HD|VA 1 t60|x|EN knone Oa");
    }

    [Fact]
    public void Replies_stay_in_order_when_a_pipeline_exceeds_the_session_limit()
    {
        const int count = 3_000;
        string keys = string.Join(' ', Enumerable.Range(0, count).Select(static key => $"k{key}"));
        Client.Send(string.Join('|', Enumerable.Range(0, count).Select(static key => $"set k{key} {key} 0 1 noreply|v")));
        Client.Send(
            $"get {keys}|{string.Join('|', Enumerable.Repeat("mn", count))}|"
            + $"{string.Join('|', Enumerable.Range(0, count).Select(static key => $"mg k{key} f l"))}");
        Client.Replies().Split('|').Select(static line => line.Split(" l")[0]).ShouldBe(
        [
            .. Enumerable.Range(0, count).SelectMany(static key => (string[])[$"VALUE k{key} {key} 1", "v"]), "END",
            .. Enumerable.Repeat("MN", count), .. Enumerable.Range(0, count).Select(static key => $"HD f{key}"),
        ]);
    }

    [Fact]
    public void An_oversized_value_is_refused_and_an_oversized_set_deletes_the_old_value()
    {
        string half = new('h', 20_000), oversized = half + half;
        Client.Call($"set k 0 0 {half.Length}|{half}|append k 0 0 {half.Length}|{half}|add k 0 0 {oversized.Length}|{oversized}|mg k s")
            .ShouldBe($"STORED|{MemcachedErrors.TooLarge}|{MemcachedErrors.TooLarge}|HD s{half.Length}");
        Client.Call($"set k 0 0 {oversized.Length}|{oversized}|mg k s").ShouldBe($"{MemcachedErrors.TooLarge}|EN");
    }

    [Fact]
    public void A_chunked_string_can_be_read_touched_and_deleted()
    {
        string value = new('p', 50_000);
        Redis.CallAndWait("SET", "k", value).ShouldBe("+OK");
        Client.Call("get k|touch k 60|mg k t s|md k I|mg k").ShouldBe($"VALUE k 0 {value.Length}|{value}|END|TOUCHED|HD t60 s{value.Length}|HD|EN");
    }

    [Fact]
    public void An_error_ends_a_multi_key_get_and_is_suppressed_by_noreply()
    {
        _cluster.Kill(1);
        _cluster.Kill(2);
        _cluster.Elapse(5_000);
        string[] replies = Client.Call("get a b c|delete a noreply|mg a q|mn").Split('|');
        replies.Select(static reply => string.Join(' ', reply.Split(' ').Take(2))).ShouldBe(["SERVER_ERROR UNAVAILABLE", "SERVER_ERROR UNAVAILABLE", "MN"]);
    }

    [Fact]
    public void Commands_are_refused_until_a_set_supplies_the_user_name_and_password()
    {
        var client = new LoopMemcachedClient(new LoopCluster(1, replicas: 1, nodeHost: new ScriptedHost("open sesame")), 0);
        string[] refused =
            ["get a b", "add a 0 0 1|x", "ms a 1 T1 F2 C3 E4 N5 I c|x", "mg a v h", "incr a 1", "delete a",
            "flush_all", "stats", "version", "mn"];
        client.Call(string.Join('|', refused)).Split('|').ShouldBe(refused.Select(static _ => MemcachedErrors.Unauthenticated));
        client.Call("set a 0 0 4|open|set a 0 0 12|default shut").ShouldBe($"{MemcachedErrors.PasswordFormat}|{MemcachedErrors.WrongPassword}");
        client.Call("set a 0 0 19|default open sesame|get a|set a 0 0 3|a b|get a").ShouldBe("STORED|END|STORED|VALUE a 0 3|a b|END");
    }

    [Fact]
    public void ACL_rules_apply_to_memcached_users()
    {
        var host = new ScriptedHost("closed");
        var cluster = new LoopCluster(1, replicas: 1, nodeHost: host);
        cluster[0].CallPipelined("AUTH closed", "ACL SETUSER shop on >secret ~shop:* %R~prices:* +@string");
        cluster[0].ControlTurn((control, outbox) => control.Submit(new ClusterRequest(1, host.RequestedChanges[0]), cluster.Now, outbox));
        cluster.Elapse(3_000);
        cluster[0].TakeOutput().ShouldBe("+OK");
        cluster[0].Reconnect();
        var client = new LoopMemcachedClient(cluster, 0);

        client.Call("set any 0 0 11|shop secret|set shop:1 0 0 1|x|mg shop:1 v T9|get prices:1").ShouldBe("STORED|STORED|VA 1|x|END");

        string[] denied = ["get other", "set prices:1 0 0 1|x", "gat 5 prices:1", "delete prices:1", "ma prices:1 N0", "flush_all", "stats"];
        client.Call(string.Join('|', denied)).Split('|').Select(static reply => reply[..19]).ShouldBe(denied.Select(static _ => "CLIENT_ERROR NOPERM"));
    }

    [Fact]
    public void An_older_cluster_level_refuses_memcached_writes() =>
        new LoopMemcachedClient(new LoopCluster(3, levelMax: 4), 0).Call("set a 1 0 1|x")
            .ShouldStartWith("SERVER_ERROR ERR 'torc.mcset' requires cluster level 5");

    [Theory]
    [InlineData("TORC.MCSET k v ADD REPLACE")]
    [InlineData("TORC.MCSET k v FLAGS 4294967296")]
    [InlineData("TORC.MCSET k v TTL")]
    [InlineData("TORC.MCGET k DECR")]
    [InlineData("TORC.MCINCR k -1")]
    public void The_underlying_TORC_commands_reject_invalid_arguments(string command) => Redis.Call(command.Split(' ')).ShouldStartWith("-ERR");
}
