using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Tests.Storage;

/// <summary>
/// Tests corruption in a segment that is being compacted. Compaction must not delete a segment whose records it could
/// not copy.
/// </summary>
public class DamagedSourceTests
{
    private const string FirstSegment = "segment-0000000000000001.torc";
    private const int KeysOfFirstSegment = 24;

    [Fact]
    public void A_segment_found_corrupt_during_warm_up_between_compaction_steps_is_kept()
    {
        var disk = new CrashableDisk();
        StorageOptions options = StoreHarness.Small() with { CompactionLiveRatioMax = 0 };
        using (var writer = new StoreHarness(disk, options))
        {
            for (int key = 0; key < KeysOfFirstSegment; key++)
                writer.Put(NameOf(key), RowOf(key, round: 1));
            // Overwrite all keys except the first and the last two, so that the first segment is mostly garbage.
            for (int round = 2; round < 5; round++)
            {
                for (int key = 1; key < KeysOfFirstSegment - 2; key++)
                    writer.Put(NameOf(key), RowOf(key, round));
            }
            // This seals the segments and writes their hint files (key indexes). The next start reads only those files,
            // and so does not notice the corruption.
            writer.RunUntilIdle();
            writer.CloseClean();
        }
        FlipBitsOfRow(disk, KeysOfFirstSegment - 1);

        // Throttle compaction, so that warm-up (loading segments into memory) finds the corruption between two of its
        // steps.
        using var harness = new StoreHarness(disk, options with
        {
            CompactionLiveRatioMax = 0.5,
            MaintenanceStepBytes = 256,
            CompactionBytesPerSecondMax = 128
        });
        harness.Report.Damages.ShouldBeEmpty();
        for (int round = 0; round < 300; round++)
        {
            harness.Advance(1_100);
            harness.Flush();
            harness.Maintain();
        }
        harness.Find(NameOf(0), out Row? first).ShouldBe(FindOutcome.Found);
        first.ShouldBe(RowOf(0, round: 1));
        harness.Find(NameOf(KeysOfFirstSegment - 2), out Row? intact).ShouldBe(FindOutcome.Found);
        intact.ShouldBe(RowOf(KeysOfFirstSegment - 2, round: 1));
        harness.Find(NameOf(KeysOfFirstSegment - 1), out _).ShouldBe(FindOutcome.Damaged);
    }

    /// <summary>
    /// A delete ("forget") record must be kept while an older segment may contain its key. A corrupt segment is not
    /// removed, so compacting such records repeatedly would free nothing.
    /// </summary>
    [Fact]
    public void Delete_records_pinned_by_a_corrupt_segment_do_not_cause_endless_compaction()
    {
        var disk = new CrashableDisk();
        using (var writer = new StoreHarness(disk, StoreHarness.Small()))
        {
            for (int key = 0; key < KeysOfFirstSegment; key++)
                writer.Put(NameOf(key), RowOf(key, round: 1));
            writer.CloseClean();
        }
        FlipBitsOfRow(disk, 1);

        using var harness = new StoreHarness(disk, StoreHarness.Small());
        harness.Report.Damages.ShouldNotBeEmpty();
        for (int key = 100; key < 500; key++)
        {
            harness.Put(NameOf(key), RowOf(key, round: 1));
            harness.Forget(NameOf(key));
        }
        harness.RunUntilIdle();
        long copied = harness.Store.Statistics.CompactedBytesTotal;
        harness.Put(NameOf(200), RowOf(200, round: 1));
        harness.RunUntilIdle();
        (harness.Store.Statistics.CompactedBytesTotal - copied).ShouldBeLessThan(4 * harness.Options.SegmentBytes);
    }

    private static Name NameOf(int key) => new(0, 0, $"key-{key:d3}");

    private static Row RowOf(int key, int round) => new(RecordFlags.None, (UInt128)round, $"<{key:d3}.{round}>{new string('x', 100)}");

    private static void FlipBitsOfRow(CrashableDisk disk, int key)
    {
        using IDiskFile file = disk.Open(FirstSegment);
        byte[] bytes = new byte[file.Length];
        file.Read(0, bytes).ShouldBe(DiskOutcome.Done);
        int at = bytes.AsSpan().IndexOf(StoreHarness.Bytes(RowOf(key, round: 1).Bytes));
        at.ShouldBeGreaterThan(0);
        disk.FlipBits(FirstSegment, at + 20, byteCount: 8, count: 1, new SeededRandom(1));
    }
}
