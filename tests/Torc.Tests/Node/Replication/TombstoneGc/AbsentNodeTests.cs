using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Topology;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Messages;
using Torc.Storage;
using Torc.Tests.Node.Replication.Eviction;

namespace Torc.Tests.Node.Replication.TombstoneGc;

/// <summary>Tombstones are collected without absent nodes, where that loses nothing that was promised.</summary>
public sealed class AbsentNodeTests
{
    private const int Absent = 2, Keys = 20, Seconds = 30;
    private const int RecordsMax = 10 * Churn.KeysPerSecond;

    private static readonly NodeOptions Impatient = new()
    {
        AbsenceMs = 2_000,
        LeaveOutBytesMin = 20_000,
        TombstonesPerRound = 32,
    };

    [Theory]
    [InlineData(3, 1, 3)]
    [InlineData(5, 1, 3)]
    [InlineData(5, 1, 5)]
    [InlineData(3, 3, 1)]
    [InlineData(6, 3, 1)]
    public void Records_level_off_while_a_node_or_site_is_away_and_nothing_comes_back(
        int nodes, int sites, int replicas)
    {
        var cluster = new LoopCluster(
            nodes, partitions: 4, shards: 1, dataCenters: sites, replicas: replicas, options: Impatient,
            storage: Churn.OnDisk);
        int[] away =
            [.. Enumerable.Range(0, nodes).Where(node => node == Absent || (sites > 1 && node % sites == Absent))];
        Fill(cluster);
        Array.ForEach(away, cluster.Kill);
        cluster.Elapse(4_000);
        Change(cluster);

        Churn.Run(cluster, Seconds).ShouldBeLessThan(RecordsMax);
        for (int node = 0; node < nodes; node++)
            cluster[node].HintBytesFor(Absent).ShouldBe(0);

        Array.ForEach(away, cluster.RestartLinks);
        cluster.Run();
        ShouldShowChanges(cluster, Enumerable.Range(0, nodes));
        cluster.Elapse(10_000);
        ShouldShowChanges(cluster, Enumerable.Range(0, nodes));
        cluster[Absent].CallAndWait("DBSIZE").ShouldBe($":{2 * Keys}");
    }

    /// <summary>Each agreement takes many round trips, so many have to run at once.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Collection_keeps_up_between_distant_sites(bool isSiteAway)
    {
        const int partitions = 256;
        var cluster = new LoopCluster(
            3, partitions, shards: 1, dataCenters: 3, replicas: 1, options: Impatient with { TombstonesPerRound = 4 })
        {
            Distances = new(3, FirstToSecond: 80_000, FirstToThird: 80_000, SecondToThird: 80_000),
        };
        cluster.Elapse(5_000);
        if (isSiteAway)
            cluster.Kill(Absent);
        for (int tick = 0; tick < 20 * 10; tick++)
        {
            cluster[0].SendPipelined([.. Enumerable.Range(0, 30).Select(key => $"SET {tick}:{key} v PX 500")]);
            cluster.Elapse(100);
            cluster[0].TakeOutput().ShouldNotContain("-");
        }

        cluster[0].Records().ShouldBeLessThan((4 * partitions) + (6 * 300));
    }

    [Fact]
    public void A_short_outage_leaves_no_node_out()
    {
        var cluster = new LoopCluster(
            3, partitions: 4, shards: 1, options: Impatient with { AbsenceMs = 30_000 }, storage: Churn.OnDisk);
        cluster.Kill(Absent);
        Churn.Run(cluster, seconds: 20);
        cluster[0].Node.Shards[0].Tombstones.OverdueMs.ShouldBeGreaterThan(10_000);

        cluster.RestartLinks(Absent);
        Churn.Run(cluster, seconds: 10);

        cluster.CountEvents(NodeEventKind.LeftOut).ShouldBe(0);
        cluster[0].Records().ShouldBeLessThan(RecordsMax);
    }

    [Fact]
    public void A_long_outage_needs_fewer_tombstones()
    {
        NodeOptions options = Impatient with { LeaveOutBytesMin = 2 << 20 };
        var cluster = new LoopCluster(3, partitions: 4, shards: 1, options: options, storage: Churn.OnDisk);
        cluster.Kill(Absent);

        Churn.Run(cluster, seconds: 3 * options.AbsenceMs / 1_000);
        cluster.CountEvents(NodeEventKind.FloorRaised).ShouldBe(0);

        Churn.Run(cluster, Seconds).ShouldBeLessThan(RecordsMax + (2 * Churn.KeysPerSecond));
    }

    [Fact]
    public void Records_level_off_while_a_node_keeps_failing_right_after_its_return()
    {
        var cluster = new LoopCluster(
            3, partitions: 4, shards: 1, options: Impatient with { AbsenceMs = 10_000 }, storage: Churn.OnDisk);
        Fill(cluster);
        cluster.Kill(Absent);
        Change(cluster);

        for (int outage = 0; outage < 6; outage++)
            ReturnBriefly(cluster, afterSeconds: 7, milliseconds: 100);

        cluster[0].Records().ShouldBeLessThan(RecordsMax);
        cluster.RestartLinks(Absent);
        cluster.Elapse(10_000);
        ShouldShowChanges(cluster, [0, 1, Absent]);
    }

    /// <summary>The node's partitions have no majority without it, but its peers are not cut off.</summary>
    [Fact]
    public void With_two_replicas_a_crash_loop_does_not_hold_up_the_partitions_of_other_nodes()
    {
        var cluster = new LoopCluster(
            3, partitions: 16, shards: 1, replicas: 2, storage: Churn.OnDisk,
            options: Impatient with { AbsenceMs = 10_000, AbsentNodes = AbsentNodePolicy.Skip });
        string tag = Enumerable.Range(0, 100).Select(static number => $"{{{number}}}")
            .First(key => !cluster[0].ReplicasOf(key).Contains((ushort)Absent));
        cluster.Kill(Absent);

        for (int outage = 0; outage < 4; outage++)
        {
            Churn.Run(cluster, seconds: 7, prefix: tag);
            cluster.RestartLinks(Absent);
            cluster.Elapse(20);
            cluster.Kill(Absent);
        }
        Churn.Run(cluster, seconds: 8, prefix: tag);

        cluster[0].Records().ShouldBeLessThan(RecordsMax);
    }

    [Fact]
    public void Short_outages_that_are_far_apart_do_not_add_up()
    {
        NodeOptions options = Impatient with { AbsenceMs = 10_000 };
        var cluster = new LoopCluster(3, partitions: 4, shards: 1, options: options, storage: Churn.OnDisk);
        cluster.Kill(Absent);

        for (int outage = 0; outage < 3; outage++)
            ReturnBriefly(cluster, afterSeconds: 7, milliseconds: options.AbsenceMs + 1_000);

        cluster.CountEvents(NodeEventKind.LeftOut).ShouldBe(0);
    }

    /// <summary>To a node that was cut off, all others have been absent, and their links return one by one.</summary>
    [Fact]
    public void A_returning_node_does_not_leave_out_a_node_that_it_has_not_reached_yet()
    {
        var cluster = new LoopCluster(3, partitions: 4, shards: 1, options: Impatient, storage: Churn.OnDisk);
        cluster.Kill(Absent);
        cluster[Absent].CallAndWait("TORC.CONSISTENCY", "READ", "ONE", "WRITE", "ONE").ShouldBe("+OK");
        Churn.Run(cluster, seconds: 3, node: Absent);
        cluster.Elapse(10_000);

        cluster.Paused = 0; // keeps it from starting attempts of its own
        cluster.Link(1, Absent);
        cluster.Link(Absent, 1);
        cluster.Elapse(2_500);
        cluster.Paused = -1;
        cluster.Link(0, Absent);
        cluster.Link(Absent, 0);

        for (int tick = 0; tick < 500; tick++)
        {
            cluster[0].Node.Shards[0].InSyncPartitions.ShouldNotContain(false);
            cluster.Elapse(20);
        }
        cluster[0].Records().ShouldBe(0);
    }

    [Fact]
    public void The_time_for_which_a_node_was_cut_off_does_not_count_against_its_peers()
    {
        var cluster = new LoopCluster(
            3, partitions: 4, shards: 1, options: Impatient with { AbsenceMs = 20_000 }, storage: Churn.OnDisk);
        cluster.Kill(0);
        cluster.Elapse(25_000);
        cluster.RestartLinks(0);
        cluster.Elapse(5_000);

        cluster.Kill(Absent);
        Churn.Run(cluster, seconds: 15);

        cluster.CountEvents(NodeEventKind.FloorRaised).ShouldBe(0);
    }

    [Fact]
    public void Two_nodes_that_only_cannot_reach_each_other_do_not_leave_each_other_out()
    {
        var cluster = new LoopCluster(3, partitions: 4, shards: 1, options: Impatient, storage: Churn.OnDisk);
        cluster.Cut(0, Absent);
        cluster.Cut(Absent, 0);
        cluster.Elapse(5_000);

        Churn.Run(cluster, seconds: 20, node: 1);

        cluster.CountEvents(NodeEventKind.LeftOut).ShouldBe(0);
    }

    [Theory]
    [InlineData(ConsistencyLevel.Quorum, AbsentNodePolicy.Wait, false)]
    [InlineData(ConsistencyLevel.One, AbsentNodePolicy.Auto, false)]
    [InlineData(ConsistencyLevel.One, AbsentNodePolicy.SkipIfSafe, false)]
    [InlineData(ConsistencyLevel.LocalOne, AbsentNodePolicy.Auto, false)]
    [InlineData(ConsistencyLevel.Two, AbsentNodePolicy.Auto, true)]
    [InlineData(ConsistencyLevel.One, AbsentNodePolicy.Skip, true)]
    public void Collection_waits_for_a_node_that_can_acknowledge_writes(
        ConsistencyLevel level, AbsentNodePolicy policy, bool skips)
    {
        var cluster = new LoopCluster(
            3, partitions: 4, shards: 1, options: Impatient with { AbsentNodes = policy }, storage: Churn.OnDisk);
        KeyspaceSettings other = cluster[0].Node.View.Map!.Keyspaces[5] with { Write = level };
        cluster.Submit(new OperatorRequest.Change(new ChangeRequest.Keyspaces([other])), elapseMs: 3_000);
        cluster.Kill(Absent);

        Churn.Run(cluster, seconds: 15);

        (cluster.CountEvents(NodeEventKind.FloorRaised) > 0).ShouldBe(skips);
    }

    [Fact]
    public void A_sloppy_write_on_two_absent_nodes_survives()
    {
        var cluster = new LoopCluster(5, partitions: 1, shards: 1, options: Impatient, storage: Churn.OnDisk);
        int[] replicas = [.. cluster[0].ReplicasOf("k").Select(static node => (int)node)];
        int[] others = [.. Enumerable.Range(0, 5).Except(replicas)];
        int[] near = [replicas[0], replicas[1], others[0]], far = [replicas[2], others[1]];
        (int From, int To)[] links =
            [.. near.SelectMany(one => far.SelectMany(other => new[] { (one, other), (other, one) }))];
        Array.ForEach(links, link => cluster.Cut(link.From, link.To));
        cluster.Elapse(6_000);
        cluster[far[0]].CallAndWait("SET", "k", "sloppy").ShouldBe("+OK");

        Churn.Run(cluster, seconds: 15, near[0]);
        Array.ForEach(links, link => cluster.Heal(link.From, link.To));
        Array.ForEach(far, cluster.Kill);
        Array.ForEach(far, cluster.RestartLinks);
        cluster.Elapse(10_000);

        cluster[near[0]].CallAndWait("GET", "k").ShouldBe("$6 sloppy");
    }

    [Fact]
    public void A_returning_replica_needs_only_one_peer()
    {
        LoopCluster cluster = LeaveOut();
        cluster.RestartLinks(Absent);
        cluster.Kill(1);
        cluster.Elapse(5_000);

        ShouldShowChanges(cluster, [0, Absent]);
    }

    [Fact]
    public void A_returning_replica_that_also_lost_data_needs_both_peers()
    {
        LoopCluster cluster = LeaveOut();
        cluster[Absent].Interceptor = MessageFilter.Without(PeerMessageKind.TreeRootsReply);
        cluster.RestartLinks(Absent);
        cluster.Kill(1);
        cluster.Elapse(1_000);
        cluster[Absent].Node.Shards[0].IsInSync(0).ShouldBeFalse();

        cluster[Absent].ShardTurn(0, static shard => shard.OnDamagedRecord(0));
        cluster[Absent].Interceptor = null;
        cluster.Elapse(10_000);

        cluster[Absent].Node.Shards[0].IsInSync(0).ShouldBeFalse();
        cluster[Absent].Node.Shards[0].IsInSync(1).ShouldBeTrue();
    }

    [Fact]
    public void A_replica_catches_up_while_collection_goes_on()
    {
        LoopCluster cluster = LeaveOut(Impatient with { RepairBytesPerSecondMax = 64 << 10, LeaveOutBytesMin = 0 });
        for (int key = 0; key < 600; key++)
            cluster[0].CallAndWait("SET", $"big:{key}", new string('v', 1_000)).ShouldBe("+OK");
        cluster.RestartLinks(Absent);

        Churn.Run(cluster, Seconds).ShouldBeLessThan(2 * RecordsMax);

        Enumerable.Range(0, 4).ShouldAllBe(partition => cluster[Absent].Node.Shards[0].IsInSync(partition));
        cluster.CountEvents(NodeEventKind.LeftOut).ShouldBe(4);
    }

    [Fact]
    public void A_store_in_memory_keeps_accepting_sessions_while_a_node_is_down()
    {
        var cluster = new LoopCluster(
            3, partitions: 4, shards: 1,
            storage: new StorageOptions { SegmentBytes = 64 << 10, Mode = StorageMode.Memory });
        for (int node = 0; node < 3; node++)
            cluster[node].SetMemoryLimit(1 << 20);
        cluster.Kill(Absent);

        Churn.Run(cluster, seconds: 90).ShouldBeLessThan(RecordsMax);
    }

    [Theory]
    [InlineData(AbsentNodePolicy.Auto, false)]
    [InlineData(AbsentNodePolicy.SkipIfSafe, true)]
    public void An_upgraded_cluster_has_to_opt_in(AbsentNodePolicy policy, bool skips)
    {
        var cluster = new LoopCluster(
            3, partitions: 4, shards: 1, options: Impatient with { AbsentNodes = policy }, storage: Churn.OnDisk,
            levelMax: ClusterLevel.Feeds);
        cluster.LevelMax = ClusterLevel.Newest;
        for (int node = 0; node < 3; node++)
        {
            cluster.Restart(node);
            cluster.Elapse(5_000);
        }
        cluster[0].Node.View.Map!.Level.ShouldBe(ClusterLevel.Newest);
        cluster.Kill(Absent);

        Churn.Run(cluster, seconds: 15);

        (cluster.CountEvents(NodeEventKind.FloorRaised) > 0).ShouldBe(skips);
    }

    [Fact]
    public void The_hints_of_updates_neither_block_the_collection_nor_leave_deadlines_behind()
    {
        NodeOptions options = Impatient with { HintRetryMs = 5_000, TombstoneAgeMs = 1_000, LeaveOutBytesMin = 0 };
        var cluster = new LoopCluster(4, partitions: 4, shards: 1, options: options, storage: Churn.OnDisk);
        cluster.Kill(Absent);
        cluster.Elapse(4_000);

        for (int key = 0; key < Seconds * 50; key++)
        {
            cluster[0].CallAndWait("SET", $"key:{key}", "v", "NX", "EX", "1000").ShouldBe("+OK");
            cluster[0].CallAndWait("GETDEL", $"key:{key}").ShouldBe("$1 v");
            cluster.Elapse(20);
        }

        foreach (LoopNode node in new[] { cluster[0], cluster[1], cluster[3] })
        {
            node.TombstoneCount().ShouldBeLessThan(10 * 50);
            node.HintBytesFor(Absent).ShouldBe(0);
            node.Node.Shards.Sum(static shard => shard.Store.Deadlines.Count).ShouldBe(0);
        }
    }

    private static LoopCluster LeaveOut(NodeOptions? options = null)
    {
        var cluster = new LoopCluster(
            3, partitions: 4, shards: 1, options: options ?? Impatient, storage: Churn.OnDisk);
        Fill(cluster);
        cluster.Kill(Absent);
        Change(cluster);
        Churn.Run(cluster, Seconds).ShouldBeLessThan(RecordsMax);
        return cluster;
    }

    private static void ReturnBriefly(LoopCluster cluster, int afterSeconds, int milliseconds)
    {
        Churn.Run(cluster, afterSeconds);
        cluster.RestartLinks(Absent);
        cluster.Elapse(milliseconds);
        cluster.Kill(Absent);
    }

    private static void Fill(LoopCluster cluster)
    {
        for (int key = 0; key < Keys; key++)
        {
            foreach (string kind in (string[])["kept", "deleted", "expired"])
                cluster[0].CallAndWait("SET", $"{kind}:{key}", "old").ShouldBe("+OK");
        }
        cluster.Elapse(100);
    }

    private static void Change(LoopCluster cluster)
    {
        for (int key = 0; key < Keys; key++)
        {
            cluster[0].CallAndWait("DEL", $"deleted:{key}").ShouldBe(":1");
            cluster[0].CallAndWait("SET", $"expired:{key}", "new", "PX", "100").ShouldBe("+OK");
            cluster[0].CallAndWait("SET", $"added:{key}", "new").ShouldBe("+OK");
        }
    }

    private static void ShouldShowChanges(LoopCluster cluster, IEnumerable<int> nodes)
    {
        foreach (int node in nodes)
        {
            for (int key = 0; key < Keys; key++)
            {
                cluster[node].CallAndWait("GET", $"kept:{key}").ShouldBe("$3 old");
                cluster[node].CallAndWait("GET", $"added:{key}").ShouldBe("$3 new");
                cluster[node].CallAndWait("GET", $"deleted:{key}").ShouldBe("$-1");
                cluster[node].CallAndWait("GET", $"expired:{key}").ShouldBe("$-1");
            }
            cluster[node].CallAndWait("KEYS", "*ed:*").ShouldStartWith($"*{Keys} ");
        }
    }
}
