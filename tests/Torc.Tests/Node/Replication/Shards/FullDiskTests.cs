using Torc.Node;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>Three replicas, of which one has no space left on its disk.</summary>
public sealed class FullDiskTests
{
    private const int Full = 1;
    private const int WritesMax = 1_000;
    private const int Keys = 20;
    private const int SegmentBytes = 1 << 14;
    private static readonly string Large = new('v', 1_000);
    private readonly LoopCluster _cluster;
    private int _filled;

    public FullDiskTests()
    {
        // The tests cut links only to delay the report of the full disk, so the node must not count as stalled.
        _cluster = new LoopCluster(
            3, shards: 1, options: new NodeOptions { PeerStallMs = int.MaxValue },
            storage: new StorageOptions { SegmentBytes = SegmentBytes, ReservedSegments = 0 });
        _cluster[Full].Disks[0].CapacityBytes = 0;
        while (!_cluster[Full].Node.HasFullDisk)
            Fill(1);
    }

    /// <summary>
    /// Until the peers learn of the full disk, a read may ask that replica, find it stale, and fail to repair it. The
    /// read must then use the third replica.
    /// </summary>
    [Fact]
    public void Reads_use_another_replica_if_one_cannot_be_repaired()
    {
        foreach (int other in (int[])[0, 2])
            _cluster.Cut(Full, other);
        Fill(3 * SegmentBytes / Large.Length);
        foreach (int other in (int[])[0, 2])
        {
            _cluster.DropFrames(Full, other);
            _cluster.Heal(Full, other);
            // Reads avoid a silent replica until it has answered again.
            _cluster[other].CallPipelined("TORC.CONSISTENCY READ ALL", "GET none", "TORC.CONSISTENCY READ QUORUM");
        }
        for (int key = 0; key < Keys; key++)
            _cluster[0].Call("SET", $"key{key}", "1").ShouldBe("+OK");
        _cluster[0].Node.View.PeerOf(Full)!.HasFullDisk.ShouldBeFalse("the full disk has not been reported yet");
        foreach (int node in (int[])[0, 2, Full])
            ReadAll(node, "$1 1");
        _cluster.Events.ShouldContain(static nodeEvent => nodeEvent.Kind == NodeEventKind.ReadRepaired);
    }

    [Fact]
    public void Other_replicas_coordinate_for_a_full_node_until_it_has_space()
    {
        _cluster.Elapse(1_000);
        Fill(3 * SegmentBytes / Large.Length);
        for (int key = 0; key < Keys; key++)
        {
            _cluster[Full].CallAndWait("SET", $"key{key}", "1").ShouldBe("+OK", $"key{key}");
            _cluster[Full].CallAndWait("INCR", $"key{key}").ShouldBe(":2", $"key{key}");
        }
        ReadAll(Full, "$1 2");
        _cluster[Full].Node.View.RoutingPenaltyOf(Full).ShouldBeGreaterThan(0);

        _cluster[Full].Disks[0].CapacityBytes = long.MaxValue;
        _cluster.Elapse(3_000);
        _cluster[0].Node.View.PeerOf(Full)!.HasFullDisk.ShouldBeFalse();
        _cluster.Kill(2);
        for (int key = 0; key < Keys; key++)
            _cluster[Full].CallAndWait("INCR", $"key{key}").ShouldBe(":3", $"key{key}");
    }

    [Fact]
    public void A_write_is_refused_if_only_the_full_node_can_coordinate_it()
    {
        _cluster.Elapse(1_000);
        Fill(3 * SegmentBytes / Large.Length);
        _cluster.Kill(0);
        _cluster.Kill(2);
        _cluster[Full].Call("TORC.CONSISTENCY", "WRITE", "ONE").ShouldBe("+OK");
        _cluster[Full].CallAndWait("SET", "key", Large).ShouldStartWith("-DISKFULL");
    }

    private void Fill(int records)
    {
        for (int record = 0; record < records; record++)
        {
            _cluster[0].Call("SET", $"filler{_filled++}", Large).ShouldBe("+OK");
            _cluster.Elapse(20);
        }
        _filled.ShouldBeLessThan(WritesMax);
    }

    private void ReadAll(int node, string expected)
    {
        for (int key = 0; key < Keys; key++)
            _cluster[node].CallAndWait("GET", $"key{key}").ShouldBe(expected, $"key{key} through node {node}");
    }
}
