using Torc.Base;
using Torc.Node;
using Torc.Node.Replication.Notifications;
using Torc.Storage;
using static Torc.Tests.Node.Replication.Eviction.Caches;

namespace Torc.Tests.Node.Replication.Eviction;

/// <summary>Tests that each eviction policy evicts only eligible keys, in the order that its name implies.</summary>
public sealed class PolicyTests
{
    private static readonly string[] Lasting = ["EX", "100000"];

    public static TheoryData<string, StorageMode, int> Evicting
    {
        get
        {
            var data = new TheoryData<string, StorageMode, int>();
            foreach (EvictionPolicy policy in EvictionPolicy.All.Skip(1))
            {
                data.Add(policy.Name, StorageMode.Memory, 1);
                data.Add(policy.Name, StorageMode.Log, 1);
                data.Add(policy.Name, StorageMode.Memory, 3);
            }
            return data;
        }
    }

    [Theory]
    [MemberData(nameof(Evicting))]
    public void Only_keys_go_that_may_and_no_write_is_refused(string policy, StorageMode mode, int nodes)
    {
        const int plain = Fitting / 4;
        LoopCluster cluster = Open(policy, nodes, mode);
        cluster.Write("plain", plain);
        cluster.Write("persisted", 10, Lasting);
        for (int number = 0; number < 10; number++)
            cluster[0].CallPatiently("PERSIST", $"persisted{number}").ShouldBe(":1");
        cluster[0].CallPatiently("HSET", "hash", "field", Value).ShouldBe(":1");
        cluster[0].CallPatiently("HEXPIRE", "hash", "100000", "FIELDS", "1", "field").ShouldBe("*1 :1");

        cluster.Write("passing", 4 * Fitting, Lasting);

        int kept = cluster[0].Count("plain", plain) + cluster[0].Count("persisted", 10) + (cluster[0].CallPatiently("EXISTS", "hash") == ":1" ? 1 : 0);
        if (Policy(policy).NeedsDeadline)
            kept.ShouldBe(plain + 11);
        else
            kept.ShouldBeLessThan(plain / 4);
        cluster[0].Count("passing", 4 * Fitting).ShouldBeInRange(Fitting / 2, Fitting * 11 / 10);
        cluster[0].CallPatiently("GET", $"passing{(4 * Fitting) - 1}").ShouldBe($"$400 {Value}");
    }

    [Theory]
    [InlineData("noeviction")]
    [InlineData("volatile-lru")]
    [InlineData("volatile-ttl")]
    public void With_nothing_to_evict_writes_are_refused_until_the_policy_changes(string policy)
    {
        LoopCluster cluster = Open(policy);
        int taken = 0;
        string reply;
        while ((reply = cluster[0].CallPatiently("SET", $"key{taken}", Value)) == "+OK")
            (++taken).ShouldBeLessThan(2 * Fitting);
        reply.ShouldBe(OutOfMemory);
        cluster[0].Count("key", taken).ShouldBe(taken);
        taken.ShouldBeGreaterThan(Fitting * 3 / 4);
        cluster[0].Node.Keys.Evicted.ShouldBe(0);

        cluster[0].Choose("allkeys-random");
        cluster.Elapse(20);
        cluster.Write("more", Fitting);
        cluster[0].Node.Keys.Evicted.ShouldBe(taken + Fitting - cluster[0].LiveRecords());
        cluster[0].Node.HasFullDisk.ShouldBeFalse();
    }

    [Fact]
    public void With_a_log_and_no_eviction_cold_keys_go_to_disk()
    {
        LoopCluster cluster = Open("noeviction", mode: StorageMode.Log);
        cluster.Write("key", 4 * Fitting);
        for (int number = 0; number < 4 * Fitting; number++)
            cluster[0].CallPatiently("GET", $"key{number}").ShouldBe($"$400 {Value}");
        cluster[0].Store().Store.Statistics.ColdReadsTotal.ShouldBeGreaterThan(2 * Fitting);
    }

    [Fact]
    public void With_a_log_evicted_keys_free_the_disk_and_stay_gone_after_a_restart()
    {
        LoopCluster cluster = Open("allkeys-lru", mode: StorageMode.Log);
        cluster.Write("key", 8 * Fitting);
        cluster.Elapse(2_000);
        cluster[0].Store().Store.Statistics.DiskBytes.ShouldBeLessThan(3 * MemoryBytes);
        int kept = cluster[0].Count("key", 8 * Fitting);

        cluster[0].Disks[0].Restart();
        cluster.StartOn(0, cluster[0].Disks[0]);
        cluster.Elapse(1_000);
        cluster[0].Count("key", 8 * Fitting).ShouldBe(kept);
    }

    [Theory]
    [InlineData("allkeys-lfu", StorageMode.Memory)]
    [InlineData("volatile-lfu", StorageMode.Memory)]
    [InlineData("allkeys-lfu", StorageMode.Log)]
    public void Keys_that_are_used_often_outlast_a_scan(string policy, StorageMode mode)
    {
        const int hot = Fitting / 3;
        LoopCluster cluster = Open(policy, mode: mode);
        cluster.Write("hot", hot, Lasting);
        for (int read = 0; read < 4 * hot; read++)
            cluster[0].CallPatiently("GET", $"hot{read % hot}");
        cluster[0].CallPatiently("OBJECT", "FREQ", "hot1").ShouldBe(":5");
        cluster.Write("scanned", 5 * Fitting, Lasting);
        cluster[0].Count("hot", hot).ShouldBeGreaterThan(hot * 19 / 20);
    }

    [Fact]
    public void Keys_that_were_used_lately_stay_and_those_used_long_ago_go()
    {
        const int some = Fitting / 4;
        LoopCluster cluster = Open("allkeys-lru");
        cluster.Write("formerly", some);
        cluster.Write("lately", some);
        for (int read = 0; read < 20 * some; read++)
            cluster[0].Call("GET", $"formerly{read % some}");
        for (int round = 0; round < 8; round++)
        {
            for (int number = 0; number < some; number++)
                cluster[0].Call("GET", $"lately{number}");
            cluster.Write($"new{round}-", Fitting / 3);
        }
        cluster[0].Count("lately", some).ShouldBeGreaterThan(some * 9 / 10);
        cluster[0].Count("formerly", some).ShouldBeLessThan(some / 10);
        cluster[0].Call("OBJECT", "FREQ", "lately1").ShouldStartWith("-ERR An LFU maxmemory policy is not selected");
    }

    [Fact]
    public void Keys_that_end_soonest_go_first()
    {
        const int some = Fitting / 2;
        LoopCluster cluster = Open("volatile-ttl");
        for (int number = 0; number < some; number++)
        {
            cluster[0].Call("SET", $"late{number}", Value, "EX", "1000000").ShouldBe("+OK");
            cluster[0].Call("SET", $"soon{number}", Value, "EX", "1000").ShouldBe("+OK");
            cluster.Elapse(20);
        }
        cluster.Write("between", 2 * Fitting, "EX", "30000");
        cluster[0].Count("soon", some).ShouldBeLessThan(some / 10);
        cluster[0].Count("late", some).ShouldBeGreaterThan(some * 9 / 10);
    }

    [Fact]
    public void Frequency_gives_more_hits_than_recency_and_that_more_than_chance()
    {
        double[] ratios = [HitRatio("allkeys-lfu"), HitRatio("allkeys-lru"), HitRatio("allkeys-random")];
        ratios.ShouldBeInOrder(SortDirection.Descending);
        ratios[0].ShouldBeGreaterThan(0.7);
    }

    [Fact]
    public void Nothing_goes_while_the_keys_fit_however_much_is_overwritten()
    {
        const int keys = Fitting / 2;
        LoopCluster cluster = Open("allkeys-lru");
        var random = new SeededRandom(1);
        for (int write = 0; write < 20 * Fitting; write++)
        {
            cluster[0].CallPatiently("SET", $"key{(write < keys ? write : random.Below(keys))}", new string('v', 200 + random.Below(400))).ShouldBe("+OK");
            if (write % WritesPerTick == 0)
                cluster.Elapse(20);
        }
        cluster[0].Count("key", keys).ShouldBe(keys);
    }

    [Theory]
    [InlineData(StorageMode.Memory)]
    [InlineData(StorageMode.Log)]
    public void Large_collections_go_too(StorageMode mode)
    {
        const int lists = 150, elements = 12;
        LoopCluster cluster = Open("allkeys-lfu", mode: mode);
        for (int list = 0; list < lists; list++)
        {
            for (int element = 1; element <= elements; element++)
                Ask(cluster, 0, "RPUSH", $"list{list}", Value).ShouldStartWith(":");
            cluster.Elapse(60);
            cluster[0].Store().Eviction.UsedBytes.ShouldBeLessThan(MemoryBytes * 11 / 10);
        }
        string[] lengths = [.. Enumerable.Range(0, lists).Select(list => cluster[0].CallPatiently("LLEN", $"list{list}"))];
        lengths.Count(static length => length == ":0").ShouldBeInRange(lists / 2, lists - 10);
        cluster[0].Node.Keys.Evicted.ShouldBeGreaterThan(lists / 2);
    }

    [Fact]
    public void A_lower_limit_is_reached_a_little_at_a_time_while_writes_go_on()
    {
        LoopCluster cluster = Open("allkeys-lfu");
        cluster[0].Limit(8 * MemoryBytes);
        cluster.Write("key", 7 * Fitting);
        cluster[0].Limit(MemoryBytes);
        cluster.Elapse(20);
        cluster[0].Node.Keys.Evicted.ShouldBeInRange(1, Fitting);
        cluster[0].Send("SET", "another", Value).ShouldBe("+OK");
        cluster.Write("more", Fitting / 4);
    }

    [Fact]
    public void A_long_value_waits_for_room_and_one_that_could_never_fit_evicts_nothing()
    {
        LoopCluster cluster = Open("allkeys-lru");
        cluster[0].Limit(30_000);
        cluster.Write("key", 50);
        cluster[0].CallPatiently("SET", "wide", new string('v', 29_000)).ShouldBe(OutOfMemory);
        cluster[0].Count("key", 50).ShouldBe(50);
        cluster[0].CallPatiently("SET", "wide", new string('v', 20_000)).ShouldBe("+OK");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Subscribers_and_clients_that_cache_are_told(int nodes)
    {
        LoopCluster cluster = Open("allkeys-random", nodes, options: new NodeOptions { KeyEvents = KeyEventKinds.ToKeys | KeyEventKinds.Evicted });
        cluster[0].CallPatiently("SET", "watched", Value).ShouldBe("+OK");
        LoopNode listener = cluster[nodes - 1];
        listener.Call("HELLO", "3");
        listener.Call("CLIENT", "TRACKING", "ON").ShouldBe("+OK");
        listener.Call("GET", "watched").ShouldBe($"$400 {Value}");
        listener.Call("SUBSCRIBE", "__keyspace@0__:watched");
        cluster.Elapse(100);
        string heard = "";
        for (int number = 0; number < 2 * Fitting; number++)
        {
            heard += cluster[0].CallPatiently("SET", $"key{number}", Value);
            cluster.Elapse(number % WritesPerTick == 0 ? 20 : 0);
            heard += listener.TakeOutput();
        }
        heard.ShouldContain("__keyspace@0__:watched $7 evicted");
        heard.ShouldContain("invalidate *1 $7 watched");
    }

    private static double HitRatio(string policy)
    {
        const int requests = 30 * Fitting;
        LoopCluster cluster = Open(policy);
        var random = new SeededRandom(7);
        int hits = 0;
        for (int request = 0; request < requests; request++)
        {
            string key = $"key{(int)Math.Pow(10.0 * Fitting, random.Unit())}";
            if (cluster[0].Call("STRLEN", key) == ":0")
                cluster[0].CallPatiently("SET", key, Value).ShouldBe("+OK");
            else if (request >= requests / 2)
                hits++;
            if (request % 50 == 0)
                cluster.Elapse(20);
        }
        return hits / (requests / 2.0);
    }
}
