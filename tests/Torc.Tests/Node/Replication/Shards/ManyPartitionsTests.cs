using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Simulator.Runs;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Measures the cost of many partitions for a small cluster, in virtual time and in bytes between nodes.
/// </summary>
public sealed class ManyPartitionsTests(ITestOutputHelper output)
{
    private const int Few = 256, Many = 1_024, Keys = 500;

    [Fact]
    public void Four_times_the_partitions_do_not_slow_down_single_keys_or_background_work()
    {
        Dictionary<string, long> few = Measure(Few), many = Measure(Many);
        foreach (string cost in few.Keys)
            output.WriteLine($"{cost}: {few[cost]} with {Few} partitions, {many[cost]} with {Many}");

        // Idle traffic grows only by a bit for each partition in the heartbeats, which 12 links carry 4 times a second.
        const string idle = "idle bytes per second";
        (many[idle] - few[idle]).ShouldBeLessThan(12 * 4 * (Many - Few) / 8 * 11 / 10);
        string[] flat = [.. few.Keys.Except([idle, "KEYS bytes", "FLUSHDB bytes"])];
        flat.Where(cost => many[cost] > few[cost] * 3 / 2).ShouldBeEmpty();
    }

    [Theory]
    [InlineData(ClusterLevel.GroupedCounts - 1, 2)]
    [InlineData(ClusterLevel.Newest, 2)]
    [InlineData(ClusterLevel.Newest, 3)]
    public void Counts_are_exact_at_any_level_and_with_any_number_of_shards(byte level, int shardsOfOneNode)
    {
        var cluster = new LoopCluster(4, partitions: 512, levelMax: level);
        SetAll(cluster, "EX", "1000");
        cluster.ShardCount = shardsOfOneNode;
        cluster.Kill(1);
        cluster.RestartEmpty(1, losesIdentity: false, startCount: 2);

        do
        {
            cluster.Elapse(200);
            cluster[0].CallAndWait("DBSIZE").ShouldBe($":{Keys}");
            cluster[1].CallAndWait("INFO", "keyspace").ShouldContain($"db0:keys={Keys},expires={Keys},");
        }
        while (!IsInSync(cluster[1]));
    }

    [Fact]
    public void Tombstones_are_collected_about_as_fast_with_many_partitions()
    {
        long few = CollectionMs(Few), many = CollectionMs(Many);

        output.WriteLine($"tombstone ms: {few} with {Few} partitions, {many} with {Many}");
        many.ShouldBeLessThan(few * 3 / 2);

        static long CollectionMs(int partitions)
        {
            var cluster = new LoopCluster(2, partitions, shards: 1, options: new() { TombstoneAgeMs = 4_000 });
            SetAll(cluster);
            CallForAll(cluster, static key => ["DEL", key], ":1");
            return MsUntil(cluster, () => cluster[0].Node.Shards[0].Tombstones.Collected == Keys);
        }
    }

    [Fact]
    public void Each_node_of_a_new_cluster_has_one_slot_range()
    {
        var cluster = new LoopCluster(3, Many);

        cluster[0].Node.Topology.GetCurrent(cluster.Now)!.Ranges.Count.ShouldBe(3);
    }

    [Fact]
    public void Info_reports_how_many_partitions_it_could_not_count()
    {
        var cluster = new LoopCluster(2, partitions: 512, replicas: 1);
        cluster.Kill(1);
        cluster.Elapse(100);

        string info = cluster[0].Call("INFO", "keyspace");
        MsUntil(cluster, () => (info += cluster[0].TakeOutput()).Length > 0);

        info.ShouldContain("torc_partitions_not_counted:256");
    }

    [Theory]
    [Trait("Category", "Nightly")]
    [InlineData(2)] // a slow network
    [InlineData(4)]
    [InlineData(8)]
    public void A_simulated_run_with_faults_and_topology_changes_passes(ulong seed)
    {
        Assert.SkipUnless(Environment.GetEnvironmentVariable("TORC_NIGHTLY") == "1", "runs with TORC_NIGHTLY=1");
        const long Micros = 10_000_000;
        RunSettings drawn = RunPlan.Draw(seed, Micros, changes: true).Settings;
        RunSettings settings = drawn with
        {
            Partitions = Many,
            OmitsPartitions = true,
            Workload = drawn.Workload with { FlushingShare = 1, FlushShare = 0.02 },
        };

        RunResult result = SimulationRun.Run(RunPlan.Of(seed, settings, Micros));

        output.WriteLine($"{result.Flushes} flushes");
        result.Violations.ShouldBeEmpty(RunReport.Violations(result));
    }

    private static Dictionary<string, long> Measure(int partitions)
    {
        var cluster = new LoopCluster(4, partitions);
        cluster.Elapse(2_000);
        Dictionary<string, long> costs = new()
        {
            ["SET bytes"] = BytesOf(cluster, () => SetAll(cluster)) / Keys,
            ["GET bytes"] = BytesOf(cluster, () => CallForAll(cluster, static key => ["GET", key], "$1 v")) / Keys,
            ["idle bytes per second"] = BytesOf(cluster, () => cluster.Elapse(6_000)) / 6, // two rounds of repair
            ["DBSIZE bytes"] = BytesOf(cluster, () => cluster[0].Call("DBSIZE").ShouldBe($":{Keys}")),
            ["INFO bytes"] = BytesOf(cluster, () => cluster[0].Call("INFO", "keyspace")),
            ["KEYS bytes"] = BytesOf(cluster, () => cluster[0].Call("KEYS", "*").ShouldStartWith($"*{Keys} ")),
        };
        cluster.Kill(1);
        cluster.RestartEmpty(1, losesIdentity: false, startCount: 2);
        costs["catch-up ms"] = MsUntil(cluster, () => IsInSync(cluster[1]));

        var leave = new ClusterRequest(1, new OperatorRequest.Change(new ChangeRequest.Leave([3])));
        cluster[0].ControlTurn((control, outbox) => control.Submit(leave, cluster.Now, outbox));
        costs["leave ms"] = MsUntil(cluster, () => cluster[0].Node.View.Map!.Nodes.Count == 3);

        SetAll(cluster, "PX", "1");
        costs["expiry ms"] = MsUntil(cluster, () => cluster[0].LiveRecords() == 0);
        costs["FLUSHDB bytes"] = BytesOf(cluster, () => cluster[0].Call("FLUSHDB").ShouldBe("+OK"));
        for (int key = 0; key < 10; key++)
            cluster[0].Call("SET", $"key{key}", "v");
        foreach (string command in (string[])["KEYS *", "SCAN 0 COUNT 100", "FLUSHALL", "RANDOMKEY"])
            costs[$"{command} bytes with few keys"] = BytesOf(cluster, () => cluster[0].Call(command.Split(' ')));
        return costs;
    }

    private static void SetAll(LoopCluster cluster, params string[] options) =>
        CallForAll(cluster, key => ["SET", key, "v", .. options], "+OK");

    private static void CallForAll(LoopCluster cluster, Func<string, string[]> command, string reply)
    {
        for (int key = 0; key < Keys; key++)
            cluster[0].CallAndWait(command($"key{key}")).ShouldBe(reply);
    }

    private static bool IsInSync(LoopNode node) => node.Node.AllPartitions.All(partition =>
        !node.Node.View.Map!.IsReplica(partition, (ushort)node.Index) || node.Node.IsInSyncHere(partition));

    private static long BytesOf(LoopCluster cluster, Action action)
    {
        long before = cluster.BytesSent;
        action();
        return cluster.BytesSent - before;
    }

    private static long MsUntil(LoopCluster cluster, Func<bool> isDone)
    {
        long ms = 0;
        for (; !isDone(); ms += 20)
        {
            ms.ShouldBeLessThan(120_000);
            cluster.Elapse(20);
        }
        return ms;
    }
}
