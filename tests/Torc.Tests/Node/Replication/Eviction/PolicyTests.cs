using Torc.Base;
using Torc.Node;
using Torc.Node.Replication.Notifications;
using Torc.Storage;
using static Torc.Tests.Node.Replication.Eviction.Caches;

namespace Torc.Tests.Node.Replication.Eviction;

/// <summary>Tests that each eviction policy evicts only eligible keys, in the order that its name implies.</summary>
public sealed class PolicyTests
{
    private static readonly string[] LongTtl = ["EX", "100000"];

    public static TheoryData<string, StorageMode, int> EvictingPolicies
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
    [MemberData(nameof(EvictingPolicies))]
    public void Only_eligible_keys_are_evicted_and_no_write_is_refused(string policy, StorageMode mode, int nodes)
    {
        const int plain = KeyCapacity / 4;
        LoopCluster cluster = Open(policy, nodes, mode);
        cluster.Write("plain", plain);
        cluster.Write("persisted", 10, LongTtl);
        for (int number = 0; number < 10; number++)
            cluster[0].CallAndWait("PERSIST", $"persisted{number}").ShouldBe(":1");
        cluster[0].CallAndWait("HSET", "hash", "field", Value).ShouldBe(":1");
        cluster[0].CallAndWait("HEXPIRE", "hash", "100000", "FIELDS", "1", "field").ShouldBe("*1 :1");

        cluster.Write("passing", 4 * KeyCapacity, LongTtl);

        int kept = cluster[0].Count("plain", plain) + cluster[0].Count("persisted", 10) + (cluster[0].CallAndWait("EXISTS", "hash") == ":1" ? 1 : 0);
        if (Policy(policy).OnlyKeysWithTtl)
            kept.ShouldBe(plain + 11);
        else
            kept.ShouldBeLessThan(plain / 4);
        cluster[0].Count("passing", 4 * KeyCapacity).ShouldBeInRange(KeyCapacity / 2, KeyCapacity * 11 / 10);
        cluster[0].CallAndWait("GET", $"passing{(4 * KeyCapacity) - 1}").ShouldBe($"$400 {Value}");
    }

    [Theory]
    [InlineData("noeviction")]
    [InlineData("volatile-lru")]
    [InlineData("volatile-ttl")]
    public void With_nothing_to_evict_writes_are_refused_until_the_policy_changes(string policy)
    {
        LoopCluster cluster = Open(policy);
        int accepted = 0;
        string reply;
        while ((reply = cluster[0].CallAndWait("SET", $"key{accepted}", Value)) == "+OK")
            (++accepted).ShouldBeLessThan(2 * KeyCapacity);
        reply.ShouldBe(OutOfMemory);
        cluster[0].Count("key", accepted).ShouldBe(accepted);
        accepted.ShouldBeGreaterThan(KeyCapacity * 3 / 4);
        cluster[0].Node.KeyStats.Evicted.ShouldBe(0);

        cluster[0].SetPolicy("allkeys-random");
        cluster.Elapse(20);
        cluster.Write("more", KeyCapacity);
        cluster[0].Node.KeyStats.Evicted.ShouldBe(accepted + KeyCapacity - cluster[0].LiveRecords());
        cluster[0].Node.HasFullDisk.ShouldBeFalse();
    }

    [Fact]
    public void With_a_log_and_no_eviction_cold_keys_go_to_disk()
    {
        LoopCluster cluster = Open("noeviction", mode: StorageMode.Log);
        cluster.Write("key", 4 * KeyCapacity);
        for (int number = 0; number < 4 * KeyCapacity; number++)
            cluster[0].CallAndWait("GET", $"key{number}").ShouldBe($"$400 {Value}");
        cluster[0].FirstShard().Store.Statistics.ColdReadsTotal.ShouldBeGreaterThan(2 * KeyCapacity);
    }

    [Fact]
    public void With_a_log_evicted_keys_free_the_disk_and_stay_gone_after_a_restart()
    {
        LoopCluster cluster = Open("allkeys-lru", mode: StorageMode.Log);
        cluster.Write("key", 8 * KeyCapacity);
        cluster.Elapse(2_000);
        cluster[0].FirstShard().Store.Statistics.DiskBytes.ShouldBeLessThan(3 * MemoryBytes);
        int kept = cluster[0].Count("key", 8 * KeyCapacity);

        cluster[0].Disks[0].Restart();
        cluster.StartOn(0, cluster[0].Disks[0]);
        cluster.Elapse(1_000);
        cluster[0].Count("key", 8 * KeyCapacity).ShouldBe(kept);
    }

    [Theory]
    [InlineData("allkeys-lfu", StorageMode.Memory)]
    [InlineData("volatile-lfu", StorageMode.Memory)]
    [InlineData("allkeys-lfu", StorageMode.Log)]
    public void LFU_keeps_frequently_used_keys_during_a_scan(string policy, StorageMode mode)
    {
        const int hot = KeyCapacity / 3;
        LoopCluster cluster = Open(policy, mode: mode);
        cluster.Write("hot", hot, LongTtl);
        for (int read = 0; read < 4 * hot; read++)
            cluster[0].CallAndWait("GET", $"hot{read % hot}");
        cluster[0].CallAndWait("OBJECT", "FREQ", "hot1").ShouldBe(":5");
        cluster.Write("scanned", 5 * KeyCapacity, LongTtl);
        cluster[0].Count("hot", hot).ShouldBeGreaterThan(hot * 19 / 20);
    }

    [Fact]
    public void LRU_keeps_recently_used_keys_and_evicts_idle_ones()
    {
        const int keys = KeyCapacity / 4;
        LoopCluster cluster = Open("allkeys-lru");
        cluster.Write("formerly", keys);
        cluster.Write("lately", keys);
        for (int read = 0; read < 20 * keys; read++)
            cluster[0].Call("GET", $"formerly{read % keys}");
        for (int round = 0; round < 8; round++)
        {
            for (int number = 0; number < keys; number++)
                cluster[0].Call("GET", $"lately{number}");
            cluster.Write($"new{round}-", KeyCapacity / 3);
        }
        cluster[0].Count("lately", keys).ShouldBeGreaterThan(keys * 9 / 10);
        cluster[0].Count("formerly", keys).ShouldBeLessThan(keys / 10);
        cluster[0].Call("OBJECT", "FREQ", "lately1").ShouldStartWith("-ERR An LFU maxmemory policy is not selected");
    }

    [Fact]
    public void Volatile_ttl_evicts_the_keys_that_expire_soonest()
    {
        const int keys = KeyCapacity / 2;
        LoopCluster cluster = Open("volatile-ttl");
        for (int number = 0; number < keys; number++)
        {
            cluster[0].Call("SET", $"late{number}", Value, "EX", "1000000").ShouldBe("+OK");
            cluster[0].Call("SET", $"soon{number}", Value, "EX", "1000").ShouldBe("+OK");
            cluster.Elapse(20);
        }
        cluster.Write("between", 2 * KeyCapacity, "EX", "30000");
        cluster[0].Count("soon", keys).ShouldBeLessThan(keys / 10);
        cluster[0].Count("late", keys).ShouldBeGreaterThan(keys * 9 / 10);
    }

    [Fact]
    public void LFU_has_a_higher_hit_ratio_than_LRU_and_LRU_than_random()
    {
        double[] ratios = [HitRatio("allkeys-lfu"), HitRatio("allkeys-lru"), HitRatio("allkeys-random")];
        ratios.ShouldBeInOrder(SortDirection.Descending);
        ratios[0].ShouldBeGreaterThan(0.7);
    }

    [Fact]
    public void Overwrites_cause_no_eviction_while_the_keys_fit()
    {
        const int keys = KeyCapacity / 2;
        LoopCluster cluster = Open("allkeys-lru");
        var random = new SeededRandom(1);
        for (int write = 0; write < 20 * KeyCapacity; write++)
        {
            cluster[0].CallAndWait("SET", $"key{(write < keys ? write : random.Below(keys))}", new string('v', 200 + random.Below(400))).ShouldBe("+OK");
            if (write % WritesPerTick == 0)
                cluster.Elapse(20);
        }
        cluster[0].Count("key", keys).ShouldBe(keys);
    }

    [Theory]
    [InlineData(StorageMode.Memory)]
    [InlineData(StorageMode.Log)]
    public void Large_collections_are_evicted_too(StorageMode mode)
    {
        const int lists = 150, elements = 12;
        LoopCluster cluster = Open("allkeys-lfu", mode: mode);
        for (int list = 0; list < lists; list++)
        {
            for (int element = 1; element <= elements; element++)
                Ask(cluster, 0, "RPUSH", $"list{list}", Value).ShouldStartWith(":");
            cluster.Elapse(60);
            cluster[0].FirstShard().Eviction.UsedBytes.ShouldBeLessThan(MemoryBytes * 11 / 10);
        }
        string[] lengths = [.. Enumerable.Range(0, lists).Select(list => cluster[0].CallAndWait("LLEN", $"list{list}"))];
        lengths.Count(static length => length == ":0").ShouldBeInRange(lists / 2, lists - 10);
        cluster[0].Node.KeyStats.Evicted.ShouldBeGreaterThan(lists / 2);
    }

    [Fact]
    public void A_lowered_limit_is_reached_gradually_while_writes_continue()
    {
        LoopCluster cluster = Open("allkeys-lfu");
        cluster[0].SetMemoryLimit(8 * MemoryBytes);
        cluster.Write("key", 7 * KeyCapacity);
        cluster[0].SetMemoryLimit(MemoryBytes);
        cluster.Elapse(20);
        cluster[0].Node.KeyStats.Evicted.ShouldBeInRange(1, KeyCapacity);
        cluster[0].Send("SET", "another", Value).ShouldBe("+OK");
        cluster.Write("more", KeyCapacity / 4);
    }

    [Fact]
    public void A_large_value_waits_for_eviction_but_an_oversized_one_evicts_nothing()
    {
        LoopCluster cluster = Open("allkeys-lru");
        cluster[0].SetMemoryLimit(30_000);
        cluster.Write("key", 50);
        cluster[0].CallAndWait("SET", "wide", new string('v', 29_000)).ShouldBe(OutOfMemory);
        cluster[0].Count("key", 50).ShouldBe(50);
        cluster[0].CallAndWait("SET", "wide", new string('v', 20_000)).ShouldBe("+OK");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Eviction_notifies_subscribers_and_tracking_clients(int nodes)
    {
        LoopCluster cluster = Open("allkeys-random", nodes, options: new NodeOptions { KeyEvents = KeyEventKinds.KeyspaceChannel | KeyEventKinds.Evicted });
        cluster[0].CallAndWait("SET", "watched", Value).ShouldBe("+OK");
        LoopNode listener = cluster[nodes - 1];
        listener.Call("HELLO", "3");
        listener.Call("CLIENT", "TRACKING", "ON").ShouldBe("+OK");
        listener.Call("GET", "watched").ShouldBe($"$400 {Value}");
        listener.Call("SUBSCRIBE", "__keyspace@0__:watched");
        cluster.Elapse(100);
        string received = "";
        for (int number = 0; number < 2 * KeyCapacity; number++)
        {
            received += cluster[0].CallAndWait("SET", $"key{number}", Value);
            cluster.Elapse(number % WritesPerTick == 0 ? 20 : 0);
            received += listener.TakeOutput();
        }
        received.ShouldContain("__keyspace@0__:watched $7 evicted");
        received.ShouldContain("invalidate *1 $7 watched");
    }

    private static double HitRatio(string policy)
    {
        const int requests = 30 * KeyCapacity;
        LoopCluster cluster = Open(policy);
        var random = new SeededRandom(7);
        int hits = 0;
        for (int request = 0; request < requests; request++)
        {
            string key = $"key{(int)Math.Pow(10.0 * KeyCapacity, random.NextDouble())}";
            if (cluster[0].Call("STRLEN", key) == ":0")
                cluster[0].CallAndWait("SET", key, Value).ShouldBe("+OK");
            else if (request >= requests / 2)
                hits++;
            if (request % 50 == 0)
                cluster.Elapse(20);
        }
        return hits / (requests / 2.0);
    }
}
