using Torc.Core.Topology;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Repair;

/// <summary>
/// A replica that stays in a changing replica set gets the writes that the change made it miss. No peer counts as down
/// in these tests, and anti-entropy does not run.
/// </summary>
public sealed class MovedPartitionTests
{
    private const int RepairMsMax = 8_000;

    private static readonly NodeOptions Options = new() { RepairIntervalMs = 600_000 };

    [Fact]
    public void A_replica_gets_a_write_that_the_new_map_has_overtaken()
    {
        var cluster = new LoopCluster(4, partitions: 1, shards: 1, options: Options);
        (int writer, int replica) = TwoReplicas(cluster[0].ReplicasOf("k"));
        cluster.Cut(writer, replica);
        cluster[writer].CallAndWait("SET", "k", "v").ShouldBe("+OK");

        ChangeReplicas(cluster, 4, elapseMs: 1_000);
        cluster.Heal(writer, replica);
        cluster.Elapse(RepairMsMax);

        cluster[replica].LiveRecords().ShouldBe(1);
    }

    [Fact]
    public void The_slowest_replica_of_a_shrinking_set_catches_up_although_the_move_ends_without_it()
    {
        const int Keys = 200; // at one row per tick, fetching them takes longer than the move
        var cluster = new LoopCluster(
            5, partitions: 1, shards: 1, options: Options with { ExchangeRowsPerTickMax = 1 }, replicas: 5);
        var change = new ChangeRequest.ReplicationFactor(3);
        ushort[] staying = [.. ChangePlanner.Plan(cluster[0].Node.View.Map!, change).FirstMap!.MoveOf(0)!.Replicas];
        (int writer, int slowest) = TwoReplicas(staying);
        cluster.Cut(writer, slowest);
        for (int key = 0; key < Keys; key++)
            cluster[writer].CallAndWait("SET", $"k{key}", "v").ShouldBe("+OK");
        cluster.DropFrames(writer, slowest);
        cluster.Heal(writer, slowest);

        ChangeReplicas(cluster, 3, elapseMs: 3_000);
        cluster[slowest].ReplicasOf("k").ShouldBe(staying);
        cluster[slowest].LiveRecords().ShouldBeLessThan(Keys);
        cluster.Elapse(RepairMsMax);

        cluster[slowest].LiveRecords().ShouldBe(Keys);
    }

    /// <summary>The new replica asks in order, and waits for a write timeout only while it needs more.</summary>
    [Theory]
    [InlineData(0, 80_000)]
    [InlineData(1, 80_000)]
    [InlineData(2, 20_000)]
    public void A_move_ends_although_a_replica_that_is_up_never_answers(int silent, int elapseMs)
    {
        NodeOptions patient = Options with { OperationTimeoutMs = 60_000, PeerSilenceMs = 600_000 };
        var cluster = new LoopCluster(4, partitions: 1, shards: 1, options: patient);
        ushort[] replicas = cluster[0].ReplicasOf("k");
        int added = Enumerable.Range(0, 4).Single(node => !replicas.Contains((ushort)node));
        cluster[0].CallAndWait("SET", "k", "v").ShouldBe("+OK");
        cluster.Cut(replicas[silent], added);

        ChangeReplicas(cluster, 4, elapseMs);

        cluster[0].ReplicasOf("k").Length.ShouldBe(4);
        cluster[added].LiveRecords().ShouldBe(1);
    }

    [Fact]
    public void A_move_ends_although_the_disk_reads_of_a_replica_hang()
    {
        const int Keys = 300;
        var cluster = new LoopCluster(
            4, partitions: 1, shards: 1, options: Options,
            storage: new StorageOptions { SegmentBytes = 16 << 10, ResidentBytesMax = 64 << 10 });
        ushort[] replicas = cluster[0].ReplicasOf("k");
        int added = Enumerable.Range(0, 4).Single(node => !replicas.Contains((ushort)node));
        for (int key = 0; key < Keys; key++)
            cluster[0].CallAndWait("SET", $"k{key}", new string('v', 1_000)).ShouldBe("+OK");
        cluster.Elapse(1_000);
        cluster[replicas[0]].HeldReads = [];

        ChangeReplicas(cluster, 4, elapseMs: 20_000);

        cluster[0].ReplicasOf("k").Length.ShouldBe(4);
        cluster[added].LiveRecords().ShouldBe(Keys);
    }

    /// <summary>Chooses two replicas other than node 0, which drives the change.</summary>
    private static (int First, int Second) TwoReplicas(ushort[] replicas)
    {
        ushort[] chosen = Array.FindAll(replicas, static node => node != 0);
        return (chosen[0], chosen[1]);
    }

    private static void ChangeReplicas(LoopCluster cluster, int replicas, int elapseMs) =>
        cluster.Submit(new OperatorRequest.Change(new ChangeRequest.ReplicationFactor(replicas)), elapseMs);
}
