using System.Text;
using Torc.Base;
using Torc.Core.Feeds;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Node.Feeds.Capture;

/// <summary>
/// Tests the exact change feed entries of commands, and the write paths that <see cref="CaptureReplayTests"/> misses. A
/// write appends its entry to the key's outbox, from which it is relayed to the feed's stream.
/// </summary>
public sealed class CaptureTests
{
    [Theory]
    [InlineData("SET k 1 EX 99; INCR k; PERSIST k; DEL k; DEL k; SET other 1",
        "k set string expires new=1; k incrby string expires old=1 new=2; k persist string old=2 new=2; "
        + "k del none old=2")]
    [InlineData("HSET k a 1 b 2; HSET k a 3 c 4; HEXPIRE k 99 FIELDS 1 c; HDEL k b",
        "k hset hash reset=1 new:a=1 new:b=2; k hset hash old:a=1 new:a=3 new:c=4; "
        + "k hexpire hash old:c=4 new:c=4 expires:c; k hdel hash old:b=2 del:b=")]
    [InlineData("RPUSH k a b; LPUSH k c; LSET k 1 d; RPOP k",
        "k rpush list reset=1 new:0=a new:1=b; k lpush list new:0=c; k lset list old:1=a del:1= new:1=d; "
        + "k rpop list old:2=b del:2=")]
    [InlineData("ZADD k 1 a 2 b; ZINCRBY k 1.5 a; RENAME k k2",
        "k zadd zset reset=1 new:a=1 new:b=2; k zincr zset old:a=1 new:a=2.5; k rename_from none old:b=2 old:a=2.5; "
        + "k2 rename_to zset reset=1 new:b=2 new:a=2.5")]
    [InlineData("XADD k 1 f v; XADD k MAXLEN 1 2 g w",
        "k xadd stream reset=1 new:1-0:f=v; k xadd stream old:1-0:f=v del:1-0= new:2-0:g=w")]
    [InlineData("TS.CREATE t; TS.CREATE k; TS.CREATERULE t k AGGREGATION sum 10; TS.ADD t 1 2; TS.ADD t 11 3",
        "k ts.create TSDB-TYPE reset=1; k ts.createrule:dest TSDB-TYPE; k ts.add:dest TSDB-TYPE new:0=2")]
    [InlineData("FT.CREATE i SCHEMA f TAG; HSET k f 1; HSET k2 f 2; FT.DEL i k; FT.DROPINDEX i DD",
        "k hset hash reset=1 new:f=1; k del none old:f=1; k2 hset hash reset=1 new:f=2; k2 del none old:f=2")]
    [InlineData("TORC.RESTORE LONG k \u0001\0\0\0\0\0\0\0\0 a b", "k restore string new=ab")]
    [InlineData("WATCH w; SET w 1; MULTI; SET k 1; EXEC; SET k 2 XX; SET k 3", "k set string new=3")]
    public void Entries_describe_their_commands(string commands, string entries)
    {
        FeedClient client = Start();
        Array.ForEach(commands.Split("; "), command => client.Run(command));
        client.ShouldRead(entries.Split("; "));
    }

    [Theory]
    [InlineData("ONE")]
    [InlineData("LOCAL_QUORUM")]
    [InlineData("ALL")]
    public void A_bulk_load_is_captured_in_order_at_every_level(string level)
    {
        FeedClient client = Start(nodes: 4, FeedValues.New);
        client.Run($"TORC.CONSISTENCY WRITE {level}").ShouldBe("OK");
        client.Run([.. Enumerable.Range(0, 20).Select(static value => $"SET k {value}"), "MSET k 20 o 1", "GET k"])
            .ShouldEndWith("OK 20");
        List<ReadEntry> entries = client.Read();
        entries.Select(static entry => entry["new"]).ShouldBe(Enumerable.Range(0, 21).Select(static n => $"{n}"));
        entries.Select(static entry => entry["txn"]).ShouldBeUnique();
    }

    [Fact]
    public void Overlapping_feeds_get_their_own_values_and_snapshots()
    {
        FeedClient client = Start(values: FeedValues.Old);
        FeedDefinition bare = client.Cluster.AddFeed("g", "");
        client.Run($"SET k {new string('x', 40_000)}", "SET k 1");
        foreach (string key in (string[])["k", "missing"])
        {
            byte[][] arguments = [Encoding.ASCII.GetBytes(key), Encoding.ASCII.GetBytes($"{bare.Id}")];
            client.Cluster[0].ShardTurn(
                0, shard => shard.Background.Run(0, CaptureCommands.Snapshot, arguments, static _ => { }));
        }
        client.Cluster.Elapse(500);
        client.ShouldRead("k set string", "k set string truncated=1");
        client.Read("g").Select(static entry => $"{entry}")
            .ShouldBe(["k set string", "k set string", "k snapshot string new=1"]);
    }

    [Fact]
    public void A_value_of_several_records_is_stored_and_reported_as_truncated()
    {
        FeedClient client = Start();
        string value = string.Concat(Enumerable.Range(0, 150_000));
        client.Run($"SET k {value}", "RENAME k k2", "APPEND k2 x").ShouldBe($"OK OK {value.Length + 1}");
        (client.Run("GET k2") == value + "x").ShouldBeTrue();
        client.ShouldRead(
            "k set string truncated=1", "k rename_from none truncated=1", "k2 rename_to string truncated=1",
            "k2 append string truncated=1");
    }

    [Fact]
    public void Changes_before_and_after_the_rename_of_a_chunked_value_are_reported_once()
    {
        FeedClient client = Start();
        string value = string.Concat(Enumerable.Range(0, 150_000));
        client.Run($"SET k {value}", "MULTI", "APPEND k x", "RENAME k k2", "APPEND k2 y", "EXEC");
        (client.Run("GET k2") == value + "xy").ShouldBeTrue();
        client.ShouldRead(
            "k set string truncated=1", "k append string truncated=1", "k rename_from none truncated=1",
            "k2 rename_to string truncated=1", "k2 append string truncated=1");
    }

    [Fact]
    public void A_blocked_pop_is_captured_when_it_wakes()
    {
        FeedClient client = Start();
        client.Cluster[1].Call("BLPOP", "k", "0").ShouldBe("");
        client.Run("RPUSH k a");
        client.Node = 1;
        FeedClient.Text(client.AwaitReplies()[0]).ShouldBe("[k a]");
        client.ShouldRead("k rpush list reset=1 new:0=a", "k lpop none old:0=a");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_request_ID_survives_later_writes_and_the_deletion_of_its_key(int nodes)
    {
        FeedClient client = Start(nodes, FeedValues.None);
        string[] requests = ["TORC.REQUEST a SET k 7 XX", "TORC.REQUEST b INCR k", "TORC.REQUEST c INCR k"];
        client.Run([.. requests, "SET k 5", .. requests, "GETDEL k"]).ShouldBe("nil 1 2 OK nil 1 2 5");
        client.Cluster.Elapse(45_000);
        client.Node = nodes - 1;
        client.Run([.. requests, "GET k"]).ShouldBe("nil 1 2 nil");
        client.ShouldRead("k incrby string", "k incrby string", "k set string", "k del none");
    }

    [Fact]
    public void A_recreated_memcached_item_has_a_new_CAS_value()
    {
        FeedClient client = Start();
        long first = client.Call("TORC.MCSET", "k", "v", "WITHCAS").Items[1].Integer;
        client.Run($"TORC.MCDEL k CAS {first}").ShouldBe("0");
        client.Run("TORC.MCSET k v", $"TORC.MCDEL k CAS {first}").ShouldBe("0 2");
    }

    [Fact]
    public void A_request_from_before_the_feed_is_not_applied_again()
    {
        var client = new FeedClient(new IndexedCluster(nodes: 3));
        client.Run("TORC.REQUEST a INCR k", "TORC.REQUEST a INCR k2");
        client.Run("SET k2 5");
        client.Cluster.AddFeed("f", "k");
        client.Run("TORC.REQUEST a INCR k", "TORC.REQUEST a INCR k2").ShouldStartWith("1 TIMEOUT the outcome is not");
        client.Run("MGET k k2").ShouldBe("[1 5]");
        client.ShouldRead();
    }

    [Fact]
    public void A_move_between_large_lists_has_both_entries()
    {
        FeedClient client = Start(nodes: 1);
        string elements = string.Concat(Enumerable.Range(0, 5_000).Select(static index => $" e{index}"));
        client.Run("RPUSH k{t}1" + elements, "RPUSH k{t}2" + elements);
        client.Read();
        client.Run("LMOVE k{t}1 k{t}2 LEFT RIGHT").ShouldBe("e0");
        client.ShouldRead("k{t}1 lpop list old:0=e0 del:0=", "k{t}2 rpush list new:5000=e0");
    }

    [Theory]
    [InlineData(1, "lww", "PING")]
    [InlineData(3, "lww", "PING")]
    [InlineData(3, "lww", "TORC.REQUEST a PERSIST k; TORC.REQUEST b PERSIST k2")]
    [InlineData(1, "linearizable", "GET k; HLEN k2")]
    [InlineData(3, "linearizable", "GET k; HLEN k2")]
    [InlineData(3, "linearizable", "MULTI; GET k; HLEN k2; EXEC")]
    public void Expiry_is_reported_once_with_the_old_value_however_it_is_detected(int nodes, string policy, string commands)
    {
        var client = new FeedClient(new IndexedCluster(nodes));
        client.Run($"TORC.CLUSTER POLICY 0 {policy}").ShouldBe("OK");
        client.Run("SET k v EX 5", "HSET k2 a 1 b 2", "HEXPIRE k2 5 FIELDS 1 a");
        client.Cluster.AddFeed("f", "k");
        client.Cluster.WallMs += 5_000;
        client.Run(commands.Split("; "));
        client.Cluster.Elapse(2_000);
        client.ShouldRead("k expired none old=v", "k2 hexpired hash old:a=1 del:a=");
    }

    [Theory]
    [InlineData("DEL k")]
    [InlineData("SET k v")]
    public void An_expired_field_of_a_large_hash_is_reported_before_the_hash_is_replaced(string command)
    {
        var storage = new StorageOptions { SegmentBytes = 1 << 20, LargeRows = new LargeCollections(rowBytesMin: 300) };
        var client = new FeedClient(new IndexedCluster(nodes: 3, storage: storage));
        client.Run([.. Enumerable.Range(0, 50).Select(static field => $"HSET k field{field} value")]);
        client.Run("HEXPIRE k 5 FIELDS 1 field7");
        client.Cluster.AddFeed("f", "k");
        client.Cluster.WallMs += 5_000;

        client.Run(command);

        client.Read().Select(static entry => (entry["event"], entry["old:field7"]))
            .ShouldBe([("hexpired", "value"), (command[..3].ToLowerInvariant(), null)]);
    }

    [Fact]
    public void Keys_that_are_only_on_disk_expire_without_endless_scans()
    {
        var storage = new StorageOptions { SegmentBytes = 1 << 18 };
        var client = new FeedClient(new IndexedCluster(nodes: 1, partitions: 2, shards: 1, storage));
        client.Run("SET k v EX 20", "SET other{k} v EX 9000", "HSET k{k} f v", "HEXPIRE k{k} 30 FIELDS 1 f");
        client.Cluster.MakeCold(0, new SeededRandom(1), missChance: 1);
        for (int index = 0; index < 400; index++)
            client.Run($"SET filler{index} {new string('x', 4_000)}").ShouldBe("OK");
        client.Cluster.AddFeed("f", "k");
        client.Cluster.Elapse(5_000);
        long scanned = client.Cluster.ShardOf(0).Store.ScannedTotal;
        client.Cluster.Elapse(10_000);
        client.Cluster.ShardOf(0).Store.ScannedTotal.ShouldBe(scanned);
        client.Cluster.Elapse(20_000);
        client.ShouldRead("k expired none old=v", "k{k} hexpired none old:f=v");
        client.Run("SET k again EX 1");
        client.Cluster.Elapse(3_000);
        client.ShouldRead("k set string expires", "k expired none old=again");
    }

    [Fact]
    public void Transactions_that_fill_the_outbox_together_wait_for_the_relay()
    {
        FeedClient client = Start();
        const string script = "for i = 1, ARGV[1] do redis.call('INCR', KEYS[1]) end";
        client.Pipeline(Enumerable.Repeat<string[]>(["EVAL", script, "1", "k", "200"], 12))
            .ShouldAllBe(static reply => reply.IsNull);
        client.Read().Select(static entry => entry["new"])
            .ShouldBe(Enumerable.Range(1, 2_400).Select(static n => $"{n}"));
    }

    [Fact]
    public void An_MSET_that_exceeds_the_key_limit_with_its_outboxes_fails_instead_of_losing_atomicity()
    {
        FeedClient client = Start();
        client.Run("TORC.CONSISTENCY WRITE ALL");
        client.Run("MSET" + string.Concat(Enumerable.Range(0, 50_001).Select(static index => $" k{index} v")))
            .ShouldContain("a key counts again for each change feed");
        client.Run("GET k0").ShouldBe("nil");
    }

    [Theory]
    [InlineData("INCR")]
    [InlineData("SET")]
    public void Writes_from_a_node_that_does_not_know_the_feed_yet_are_captured_in_order(string command)
    {
        var client = new FeedClient(new IndexedCluster(nodes: 4)) { Node = 3 };
        LoopCluster cluster = client.Cluster;
        string key = KeyAwayFrom(cluster, node: 3);
        FeedDefinition feed = cluster.PrepareFeed("f", "k", FeedValues.New);
        for (int node = 0; node < 3; node++)
            cluster.Cut(node, 3);
        cluster.ChangeFeeds(map => FeedSteps.Add(map, feed));
        cluster[3].Node.View.Map!.Feeds.Find("f").ShouldBeNull();
        string[] values = [.. Enumerable.Range(1, 10).Select(static value => $"{value}")];
        cluster[3].SendPipelined([.. values.Select(value => command == "SET" ? $"SET {key} {value}" : $"INCR {key}")]);
        cluster.Run();
        for (int node = 0; node < 3; node++)
            cluster.Heal(node, 3);
        client.AwaitReplies().Select(FeedClient.Text).ShouldBe(values.Select(value => command == "SET" ? "OK" : value));
        client.Read().Select(static entry => entry["new"]).ShouldBe(values);
    }

    [Fact]
    public void A_transaction_that_held_its_key_before_the_feed_existed_runs_again()
    {
        FeedClient client = Start(nodes: 4);
        LoopCluster cluster = client.Cluster;
        string key = KeyAwayFrom(cluster, node: 0);
        int coordinator = cluster[0].ReplicasOf(key)[0];
        FeedDefinition feed = cluster.PrepareFeed("g", "k");
        cluster.Cut(coordinator, 0);
        cluster[0].Call("TORC.REQUEST", "a", "SET", key, "1").ShouldBe("");
        var change = new OperatorRequest.ChangeFeeds(map => FeedSteps.Add(map, feed));
        cluster[0].ControlTurn((control, outbox) => control.Submit(new ClusterRequest(1, change), cluster.Now, outbox));
        cluster.Elapse(20);
        cluster[0].Node.View.Map!.Feeds.Find("g").ShouldNotBeNull();
        cluster.Heal(coordinator, 0);
        client.AwaitReplies().Single().Text.ShouldBe("OK");
        client.Read("g").Count.ShouldBe(1);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_write_that_bypasses_capture_is_refused(int nodes)
    {
        FeedClient client = Start(nodes);
        var owner = new Owner();
        CommandSpec spec = client.Cluster.Commands.Find("incr")!;
        var request = new Request { Spec = spec, Kind = spec.Kind, Owner = owner };
        request.Arguments.Add(spec.NameBytes);
        request.Arguments.Add("k"u8);
        request.RouteByKey(1, client.Cluster[0].Node.View.Map!);
        client.Cluster[0].ShardTurn(client.Cluster[0].ShardOf("k"), shard => shard.RunHere(request));
        client.Cluster.Run();
        owner.Reply.ShouldStartWith("-UNAVAILABLE a change feed");
        client.Run("GET k").ShouldBe("nil");
    }

    private static string KeyAwayFrom(LoopCluster cluster, ushort node) => Enumerable.Range(0, 99)
        .Select(static index => $"k{index}").First(key => !cluster[0].ReplicasOf(key).Contains(node));

    private static FeedClient Start(int nodes = 3, FeedValues values = FeedValues.Both)
    {
        var storage = new StorageOptions
        {
            SegmentBytes = 1 << 20,
            Mode = StorageMode.Memory,
            LargeRows = new LargeCollections(),
        };
        var client = new FeedClient(new IndexedCluster(nodes, storage: storage));
        client.Cluster.AddFeed("f", "k", values);
        return client;
    }

    private sealed class Owner : IRequestOwner
    {
        public string Reply { get; private set; } = "";

        public void OnEnded(Request request, ReadOnlySpan<byte> reply) => Reply = Encoding.ASCII.GetString(reply);
    }
}
