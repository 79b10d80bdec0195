using Torc.Node;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests disk read errors on a replica that was wiped and has caught up. That catch-up does not cover records that
/// become unreadable later, so the replica must catch up again, and end with a Merkle tree that matches its rows.
/// </summary>
public sealed class UnreadableRecordTests
{
    private const int Keys = 60;
    private const int Wiped = 1;
    private readonly LoopCluster _cluster;

    public UnreadableRecordTests()
    {
        _cluster = new LoopCluster(3, partitions: 1, shards: 1, storage: new StorageOptions
        {
            SegmentBytes = 1 << 14,
            ResidentBytesMax = 1 << 15,
            DirectoryBytesMax = 16 << 20,
            MaintenanceStepBytes = 1 << 12,
            ReservedSegments = 0,
        });
        for (int key = 0; key < Keys; key++)
        {
            _cluster[0].CallAndWait("SET", $"key{key}", ValueOf(key)).ShouldBe("+OK");
            _cluster.Elapse(20);
        }
        _cluster.Kill(Wiped);
        _cluster.RestartEmpty(Wiped, losesIdentity: true);
        _cluster.Elapse(10_000);
        AssertInSync();
        _cluster.Events.Clear();
    }

    /// <summary>
    /// The periodic rebuild of the Merkle tree leaves out the unreadable row. Once the row is readable again, nothing
    /// else would reveal that the tree lacks it.
    /// </summary>
    [Fact]
    public void A_transient_read_error_during_a_tree_rebuild_triggers_a_catch_up()
    {
        Disk.FailNextReads(ColdRead.AttemptsMax);
        _cluster.Elapse(10_000);
        Count(NodeEventKind.DamagedRead).ShouldBe(1);
        Count(NodeEventKind.PartitionIncomplete).ShouldBe(1);
        AssertInSync();
        Disk.FailNextReads(ColdRead.AttemptsMax, successesBefore: 3);
        _cluster.Elapse(10_000);
        Count(NodeEventKind.PartitionIncomplete).ShouldBe(2, "a new error needs a new catch-up");
        AssertInSync();
    }

    [Fact]
    public void A_failed_disk_read_is_retried()
    {
        Disk.FailNextReads(ColdRead.AttemptsMax - 1);
        long before = Disk.Calls.Reads;
        _cluster.Elapse(10_000);
        Disk.Calls.Reads.ShouldBeGreaterThan(before + ColdRead.AttemptsMax);
        Count(NodeEventKind.DamagedRead).ShouldBe(0);
        Count(NodeEventKind.PartitionIncomplete).ShouldBe(0);
    }

    [Fact]
    public void Rows_that_stay_unreadable_are_fetched_from_other_replicas()
    {
        foreach (DiskFileInfo file in Disk.List())
            Disk.FailReads(file.Name, 0, file.Length);
        _cluster.Elapse(10_000);
        Count(NodeEventKind.DamagedRead).ShouldBeGreaterThan(0);
        AssertInSync();
        _cluster.Kill(2);
        for (int key = 0; key < Keys; key++)
            _cluster[Wiped].CallAndWait("GET", $"key{key}").ShouldEndWith(ValueOf(key));
    }

    private CrashableDisk Disk => _cluster[Wiped].Disks[0];

    private static string ValueOf(int key) => new((char)('a' + (key % 26)), 1_500);

    private int Count(NodeEventKind kind) => _cluster.Events.Count(happened => happened.Kind == kind);

    private void AssertInSync()
    {
        RootOf(Wiped).ShouldBe(RootOf(0));
        _cluster[Wiped].Node.IsInSyncHere(0).ShouldBeTrue();
    }

    private ulong RootOf(int node)
    {
        _cluster[node].Node.Shards[0].TryGetTreeRoot(0, 0, out ulong root).ShouldBeTrue();
        return root;
    }
}
