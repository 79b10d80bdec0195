using Torc.Commands.Cluster;
using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Storage;

namespace Torc.Tests.Node.Cluster.Control;

/// <summary>
/// Tombstones are collected only once all replicas have them, so a dead node makes the others fill up. Tests that
/// removing that node still succeeds and frees the space. The GC watermark (floor) is the timestamp up to which
/// tombstones have been collected.
/// </summary>
[Trait("Category", "Nightly")]
[Trait("Nightly", "slow")]
public sealed class RemovalWhenFullTests
{
    private const ushort Dead = 3;
    private const int WritesMax = 5_000;
    private const int TimeoutMs = 90_000;
    private const int SegmentBytes = 1 << 14;
    private const int CapacityBytes = 1 << 18;

    private static readonly StorageOptions InMemory = new()
    {
        SegmentBytes = SegmentBytes,
        Mode = StorageMode.Memory,
        ResidentBytesMax = CapacityBytes,
        MaintenanceStepBytes = 1 << 12,
    };

    /// <summary>Otherwise the tombstones would be collected before they fill anything.</summary>
    private static readonly NodeOptions Waiting = new() { AbsentNodes = AbsentNodePolicy.Wait };

    private long _requests;

    [Theory]
    [InlineData(4, 4, 1_000, ClusterLevel.RingPlacement - 1)] // all partitions move at once
    [InlineData(5, 32, 1_000, ClusterLevel.RingPlacement - 1)]
    [InlineData(4, 16, 100, ClusterLevel.Newest)] // short keys, so many small tombstones fill the memory
    public void Removing_the_dead_node_frees_the_memory(int nodes, int partitions, int keyBytes, byte level) =>
        FillRemoveAndWrite(
            new LoopCluster(nodes, partitions, shards: 1, options: Waiting, storage: InMemory, levelMax: level),
            keyBytes);

    /// <summary>
    /// Uses ring placement, in which neighboring nodes share partitions, and nodes may fill up at different times.
    /// DBSIZE is checked last, because it counts an expired key until its replicas have room for the tombstone. The
    /// test waits a second before it writes, because collection frees space gradually.
    /// </summary>
    [Theory]
    [InlineData(4, 4)] // all partitions move at once
    [InlineData(5, 16)]
    [InlineData(5, 32)]
    public void Removing_the_dead_node_of_a_ring_admits_writes_within_a_second_and_frees_all_garbage(
        int nodes, int partitions)
    {
        const int keyBytes = 1_000;
        var cluster = new LoopCluster(nodes, partitions, shards: 1, options: Waiting, storage: InMemory);
        int written = Fill(cluster, keyBytes);

        RemoveDeadNode(cluster);
        cluster.Elapse(1_000);

        ShouldAcceptWrites(cluster, written, keyBytes);
        int[] remaining = [.. Enumerable.Range(0, nodes).Except([Dead])];
        WaitUntil(cluster, () => remaining.All(node => RecordsOn(cluster, node) <= 1), "the collection");
        cluster[0].Call("DBSIZE").ShouldBe(":1");
    }

    [Fact]
    public void Removing_the_dead_node_frees_the_disk()
    {
        var storage = new StorageOptions { SegmentBytes = SegmentBytes, ReservedSegments = 2 };
        var cluster = new LoopCluster(4, partitions: 4, shards: 1, options: Waiting, storage: storage);
        for (int node = 0; node < 4; node++)
            cluster[node].Disks[0].CapacityBytes = CapacityBytes;
        const int keyBytes = 1_000;
        int written = Fill(cluster, keyBytes);

        RemoveDeadNode(cluster);
        cluster.Elapse(3_000); // the tombstones must first be collected, and their segments compacted

        cluster[0].Call("DBSIZE").ShouldBe(":1");
        ShouldAcceptWrites(cluster, written, keyBytes);
    }

    [Fact]
    public void A_change_that_lacks_memory_reports_it_and_finishes_when_keys_are_deleted()
    {
        var cluster = new LoopCluster(4, partitions: 4, shards: 1, storage: InMemory);
        string value = new('v', 1_000);
        int keys = 0;
        while (cluster[0].CallAndWait("SET", $"key{keys}", value) == "+OK")
            (++keys).ShouldBeLessThan(WritesMax);
        cluster.Kill(Dead);
        Submit(cluster, new OperatorRequest.Change(new ChangeRequest.Remove([Dead])));
        cluster.Elapse(8_000);
        ChangeWaits.Describe(cluster[0].Node.View)
            .ShouldContain(static wait => wait.Contains("out of memory or disk space", StringComparison.Ordinal));

        for (int key = 0; key < keys; key++)
            WaitUntil(cluster, () => cluster[0].CallAndWait("DEL", $"key{key}").StartsWith(':'), "a delete");
        WaitUntil(cluster, () => MapOf(cluster).IsRemoved(Dead), "the removal");
    }

    [Fact]
    public void A_removed_node_that_returns_after_a_cancel_does_not_undo_deletes()
    {
        const int keys = 20;
        var cluster = new LoopCluster(4, partitions: 4, shards: 1, options: new NodeOptions
        {
            TombstoneAgeMs = 1_000,
            MovesPerNodeMax = 0, // no move begins, so the node stays a replica
        });
        for (int key = 0; key < keys; key++)
            cluster[0].Call("SET", $"key{key}", "old").ShouldBe("+OK");
        cluster.Kill(Dead);
        for (int key = 0; key < keys; key++)
            cluster[0].CallAndWait("DEL", $"key{key}").ShouldBe(":1");
        Submit(cluster, new OperatorRequest.Change(new ChangeRequest.Remove([Dead])));
        WaitUntil(cluster, () => Enumerable.Range(0, Dead).All(node => RecordsOn(cluster, node) == 0), "the collection");

        Submit(cluster, new OperatorRequest.Cancel());
        WaitUntil(cluster, () => !MapOf(cluster).IsChanging, "the cancel");
        cluster[Dead].LiveRecords().ShouldBeGreaterThan(0);
        cluster.RestartLinks(Dead);
        cluster.Run();
        for (int key = 0; key < keys; key++)
        {
            for (int node = 0; node <= Dead; node++)
                cluster[node].CallAndWait("GET", $"key{key}").ShouldNotContain("old");
        }
        WaitUntil(cluster, () => Enumerable.Range(0, Dead + 1).All(node => RecordsOn(cluster, node) == 0), "the catch-up");
    }

    /// <summary>
    /// Once the watermark has risen without the removed node, replicas must reject that node's writes, which could
    /// revive deleted keys. Below the required cluster level (feature version), a replica may run a release that
    /// forgets this rule when it restarts.
    /// </summary>
    [Theory]
    [InlineData(ClusterLevel.WatermarksWithoutGoneNodes - 1, false)]
    [InlineData(ClusterLevel.WatermarksWithoutGoneNodes, true)]
    public void The_GC_watermark_ignores_a_removed_node_only_at_the_required_cluster_level(byte level, bool rises)
    {
        var options = new NodeOptions { TombstoneAgeMs = 1_000, MovesPerNodeMax = 0 };
        var cluster = new LoopCluster(4, partitions: 4, shards: 1, options: options, levelMax: level);
        cluster.Kill(Dead);
        cluster[0].CallAndWait("SET", "key", "value").ShouldBe("+OK");
        cluster[0].CallAndWait("DEL", "key").ShouldBe(":1");
        Submit(cluster, new OperatorRequest.Change(new ChangeRequest.Remove([Dead])));
        cluster.Elapse(30_000);
        cluster.Events.Exists(static nodeEvent => nodeEvent.Kind == NodeEventKind.FloorRaised).ShouldBe(rises);
    }

    /// <summary>
    /// The removed node was the only replica that stored the write, which now survives only as hints on other nodes. If
    /// the watermark rose before they were delivered, the replicas would discard the write as too old.
    /// </summary>
    [Fact]
    public void The_GC_watermark_waits_for_late_hints_during_a_removal()
    {
        var options = new NodeOptions { TombstoneAgeMs = 1_000, MovesPerNodeMax = 0, HintRetryMs = 10_000 };
        var cluster = new LoopCluster(5, shards: 1, options: options);
        (string key, int[] remaining, int[] others) = KeyOfTheDeadNode(cluster);
        cluster[Dead].CallPipelined($"SET {{{key}}}deleted v", $"DEL {{{key}}}deleted").ShouldBe("+OK :1");
        Array.ForEach(remaining, cluster.Kill);
        cluster[Dead].CallAndWait("SET", key, "hinted").ShouldBe("+OK");
        cluster.Kill(Dead);
        Array.ForEach(remaining, cluster.RestartLinks);
        cluster.Kill(Dead);
        LoseMessages(cluster, others, remaining);

        Submit(cluster, new OperatorRequest.Change(new ChangeRequest.Remove([Dead])));
        WaitUntil(cluster, () => cluster.Events.Exists(static nodeEvent => nodeEvent.Kind == NodeEventKind.FloorRaised), "a floor");

        cluster[0].CallAndWait("GET", key).ShouldBe("$6 hinted");
    }

    /// <summary>A key of the dead node, its other replicas, and the nodes that keep hints for it.</summary>
    private static (string Key, int[] Remaining, int[] Others) KeyOfTheDeadNode(LoopCluster cluster)
    {
        string key = Enumerable.Range(0, 100).Select(static number => $"key{number}")
            .First(name => cluster[0].ReplicasOf(name).Contains(Dead));
        int[] replicas = [.. cluster[0].ReplicasOf(key).Select(static node => (int)node)];
        return (key, [.. replicas.Except([Dead])], [.. Enumerable.Range(0, 5).Except(replicas)]);
    }

    private static void LoseMessages(LoopCluster cluster, int[] senders, int[] receivers)
    {
        (int From, int To)[] links = [.. senders.SelectMany(from => receivers.Select(to => (from, to)))];
        foreach ((int from, int to) in links)
            cluster.Cut(from, to);
        cluster.Elapse(500);
        foreach ((int from, int to) in links)
        {
            cluster.DropFrames(from, to);
            cluster.Heal(from, to);
        }
    }

    private void FillRemoveAndWrite(LoopCluster cluster, int keyBytes)
    {
        int written = Fill(cluster, keyBytes);
        cluster[0].Call("DBSIZE").ShouldBe(":1");
        RemoveDeadNode(cluster);
        cluster.Elapse(1_000); // partitions that were moving are collected last
        ShouldAcceptWrites(cluster, written, keyBytes);
    }

    /// <summary>Kills a node and writes short-lived keys until the others are full. Returns their number.</summary>
    private static int Fill(LoopCluster cluster, int keyBytes)
    {
        cluster[0].Call("SET", "kept", "value").ShouldBe("+OK");
        cluster.Kill(Dead);
        int written = 0;
        for (int refused = 0; refused < 20; written++)
        {
            written.ShouldBeLessThan(WritesMax);
            refused += TryWrite(cluster, written, keyBytes) ? 0 : 1;
            if (keyBytes >= 1_000 || written % 10 == 0)
                cluster.Elapse(20);
        }
        cluster.Elapse(2_000);
        return written;
    }

    private void RemoveDeadNode(LoopCluster cluster)
    {
        Submit(cluster, new OperatorRequest.Change(new ChangeRequest.Remove([Dead])));
        WaitUntil(cluster, () => MapOf(cluster).IsRemoved(Dead), "the removal");
        WaitUntil(cluster, () => cluster[0].Node.View.Peers.All(static peer => !peer.HasFullDisk), "free space");
    }

    private static void ShouldAcceptWrites(LoopCluster cluster, int written, int keyBytes)
    {
        for (int key = 0; key < 20; key++)
            TryWrite(cluster, written + key, keyBytes).ShouldBeTrue();
        cluster[0].CallAndWait("GET", "kept").ShouldBe("$5 value");
    }

    private static bool TryWrite(LoopCluster cluster, int number, int keyBytes)
    {
        string reply = cluster[0].Call("SET", $"{number}".PadRight(keyBytes, 'k'), "v", "PX", "100");
        WaitUntil(cluster, () => (reply += cluster[0].TakeOutput()).Length > 0, "a reply");
        return reply == "+OK";
    }

    private static long RecordsOn(LoopCluster cluster, int node) => Enumerable.Range(0, cluster.Partitions)
        .Sum(partition => cluster[node].Node.Shards[0].Store.Counts(0, (ushort)partition).Records);

    private static ClusterMap MapOf(LoopCluster cluster) => cluster[0].Node.View.Map!;

    private static void WaitUntil(LoopCluster cluster, Func<bool> condition, string what)
    {
        for (int elapsedMs = 0; !condition(); elapsedMs += 100)
        {
            elapsedMs.ShouldBeLessThan(TimeoutMs, $"waiting for {what}");
            cluster.Elapse(100);
        }
    }

    private void Submit(LoopCluster cluster, OperatorRequest request) => cluster[0].ControlTurn(
        (control, outbox) => control.Submit(new ClusterRequest(++_requests, request), cluster.Now, outbox));
}
