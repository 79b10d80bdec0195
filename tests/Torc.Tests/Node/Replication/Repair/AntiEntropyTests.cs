using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Repair;

namespace Torc.Tests.Node.Replication.Repair;

/// <summary>Anti-entropy finds a write that a replica has missed without noticing.</summary>
public sealed class AntiEntropyTests
{
    private const int Partitions = 1_024, Keys = 2_000, MissedKeys = 10;

    /// <summary>Comparing each pair of replicas in turn would take 205 seconds on three nodes.</summary>
    [Theory]
    [InlineData(3, 1)]
    [InlineData(5, 1)]
    [InlineData(5, 3)]
    public void Missed_writes_are_found_within_seconds_among_many_equal_partitions(int nodes, int shards)
    {
        var cluster = new LoopCluster(nodes, Partitions, shards);
        for (int key = 0; key < Keys; key++)
            cluster[0].Call("SET", $"key:{key}", "value").ShouldBe("+OK");
        cluster.Elapse(15_000);
        long complete = MissWritesOnNode2(cluster);

        cluster.Elapse(6_000);

        cluster[2].LiveRecords().ShouldBe(complete);
    }

    [Fact]
    public void Equal_partitions_need_no_exchanges_but_count_toward_a_round()
    {
        var cluster = new LoopCluster(3, Partitions, shards: 1);
        for (int key = 0; key < Keys; key++)
            cluster[0].Call("SET", $"key:{key}", "value").ShouldBe("+OK");
        cluster.Elapse(20_000);
        RepairProgress progress = cluster[2].Node.Shards[0].Repairs;
        (long exchanges, long rounds) = (progress.Exchanges, progress.Rounds);

        cluster.Elapse(4_000);

        progress.Exchanges.ShouldBe(exchanges);
        progress.Rounds.ShouldBeGreaterThan(rounds);
    }

    [Theory]
    [InlineData(ClusterLevel.PartitionDigests - 1, false)]
    [InlineData(ClusterLevel.PartitionDigests, true)]
    public void Missed_writes_are_found_without_digests(byte level, bool dropsDigests)
    {
        var cluster = new LoopCluster(3, partitions: 64, shards: 1, levelMax: level);
        if (dropsDigests)
            cluster[2].Interceptor = MessageFilter.Without(PeerMessageKind.DigestsReply);
        cluster.Elapse(15_000);
        long complete = MissWritesOnNode2(cluster);

        cluster.Elapse(35_000);

        cluster[2].LiveRecords().ShouldBe(complete);
    }

    /// <summary>Returns the number of keys that node 2 would have if it had received the writes.</summary>
    private static long MissWritesOnNode2(LoopCluster cluster)
    {
        long before = cluster[2].LiveRecords();
        cluster.Cut(0, 2);
        foreach (string key in Enumerable.Range(0, 1_000).Select(static number => $"missed:{number}")
            .Where(key => cluster[0].ReplicasOf(key).Count(static node => node is 0 or 2) == 2)
            .Take(MissedKeys))
            cluster[0].Call("SET", key, "value").ShouldBe("+OK");
        cluster.DropFrames(0, 2);
        cluster.Heal(0, 2);
        cluster[2].LiveRecords().ShouldBe(before);
        return before + MissedKeys;
    }
}
