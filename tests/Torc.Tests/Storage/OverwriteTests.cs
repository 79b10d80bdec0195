using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Storage;

/// <summary>
/// Tests repeated overwrites, which happen in place in memory mode, and by appending and compacting in log mode.
/// </summary>
public class OverwriteTests
{
    private const int Keys = 300;

    [Fact]
    public void In_memory_mode_a_row_of_the_same_length_is_overwritten_in_place()
    {
        using var harness = new StoreHarness(new CrashableDisk(), StoreHarness.Small() with { Mode = StorageMode.Memory });
        Write(harness, 1, 1, "once");
        long appended = harness.Store.Statistics.AppendedBytesTotal;
        Write(harness, 20, 2, "more");
        StoreStatistics after = harness.Store.Statistics;
        after.AppendedBytesTotal.ShouldBe(appended);
        after.CompactedSegmentsTotal.ShouldBe(0);
        Check(harness, 21, "more");

        harness.Put(Key(0), new Row(RecordFlags.Tombstone, 50, "more"));
        harness.Put(Key(1), new Row(RecordFlags.HasDeadline, 51, "more"));
        PartitionCounts counts = harness.Store.Counts(0, 0);
        (counts.Records, counts.Live, counts.WithExpiry).ShouldBe((Keys, Keys - 1, 1));
        counts.VersionMax.ShouldBe((UInt128)51);
        harness.Store.Statistics.AppendedBytesTotal.ShouldBe(appended);

        harness.Put(Key(2), new Row(RecordFlags.None, 52, "a longer one than before"));
        harness.Store.Statistics.AppendedBytesTotal.ShouldBeGreaterThan(appended);
        harness.Get(Key(2))!.Bytes.ShouldBe("a longer one than before");
    }

    [Fact]
    public void Continuous_overwrites_keep_disk_use_and_write_amplification_bounded()
    {
        const int keys = 3_000, steps = 40_000;
        const int spareBytes = 8 * 4096;
        var random = new SeededRandom(20_261_123);
        var disk = new CrashableDisk();
        using var harness = new StoreHarness(disk, StoreHarness.Small());
        for (int key = 0; key < keys; key++)
            harness.Put(Key(key), new Row(RecordFlags.None, 1, new string('v', 80)));
        long liveBytes = harness.Store.Statistics.LiveBytes, before = harness.Store.Statistics.AppendedBytesTotal;
        long diskBytesMax = 0;
        for (int step = 0; step < steps; step++)
        {
            harness.Put(Key(random.Below(keys)), new Row(RecordFlags.None, (UInt128)(step + 2), new string('v', 80)));
            if (step % 8 != 0)
                continue;
            harness.Advance(1);
            harness.Flush();
            harness.Maintain();
            diskBytesMax = Math.Max(diskBytesMax, harness.Store.Statistics.DiskBytes);
        }
        long put = steps * (liveBytes / keys), appended = harness.Store.Statistics.AppendedBytesTotal - before;
        diskBytesMax.ShouldBeLessThan(2 * liveBytes + spareBytes);
        appended.ShouldBeLessThan(put * 3 / 2);
        long removed = harness.Store.Statistics.CompactedSegmentsTotal;
        removed.ShouldBeGreaterThan(500);
        disk.Calls.Deletes.ShouldBeLessThan(removed / 4, "the files of compacted segments must be recycled");
        harness.RunUntilIdle();
        harness.Reopen();
        harness.Store.Counts(0, 0).Records.ShouldBe(keys);
    }

    [Fact]
    public void Under_continuous_writes_mostly_live_segments_get_hint_files_first()
    {
        const int overwritten = 20; // A segment holds about 30 records.
        var disk = new CrashableDisk();
        using var harness = new StoreHarness(disk, StoreHarness.Small());
        Write(harness, 1, 1, new string('v', 80));
        string first = Files("segment")[0];
        for (int key = 0; key < overwritten; key++)
            harness.Put(Key(key), new Row(RecordFlags.None, 2, "new"));
        KeepWriting(seconds: 15);
        string[] hinted = Files("hint");
        hinted.Length.ShouldBeGreaterThan(5);
        hinted.ShouldNotContain(first);
        KeepWriting(seconds: 50);
        Files("hint").ShouldContain(first, "a segment that was not compacted eventually needs a hint file");

        void KeepWriting(int seconds)
        {
            for (int step = 0; step < 2 * seconds; step++)
            {
                harness.Put(new Name(0, 0, "busy"), new Row(RecordFlags.None, (UInt128)step, "row"));
                harness.Flush();
                harness.Maintain();
                harness.Advance(500);
            }
        }

        string[] Files(string kind) =>
            [.. disk.List().Where(file => file.Name.StartsWith(kind, StringComparison.Ordinal)).Select(file => file.Name[(kind.Length + 1)..]).Order()];
    }

    [Fact]
    public void Freed_memory_is_returned_to_the_operating_system_after_a_delay()
    {
        using var harness = new StoreHarness(new CrashableDisk(), StoreHarness.Small() with { Mode = StorageMode.Memory });
        Write(harness, 10, 1, "row");
        for (int key = 0; key < Keys; key++)
            harness.Forget(Key(key));
        harness.Maintain();
        harness.Advance(1_100);
        harness.Maintain();
        harness.Advance(1_000);
        harness.Maintain().ShouldBe(0, "recently freed memory is kept for reuse");
        int steps = 0;
        for (int second = 0; second < 90; second++)
        {
            harness.Advance(1_000);
            steps += harness.Maintain();
        }
        steps.ShouldBeGreaterThan(0);
        harness.Put(Key(1), new Row(RecordFlags.None, 1, "back"));
        harness.Get(Key(1))!.Bytes.ShouldBe("back");
    }

    private static Name Key(int index) => new(0, 0, $"key{index:D4}");

    /// <summary>
    /// Writes every key <paramref name="times"/> times, with versions that start at <paramref name="version"/>.
    /// </summary>
    private static void Write(StoreHarness harness, int times, int version, string row)
    {
        for (int time = 0; time < times; time++)
        {
            for (int key = 0; key < Keys; key++)
                harness.Put(Key(key), new Row(RecordFlags.None, (UInt128)(version + time), row));
        }
    }

    private static void Check(StoreHarness harness, int version, string row)
    {
        for (int key = 0; key < Keys; key++)
            harness.Get(Key(key)).ShouldBe(new Row(RecordFlags.None, (UInt128)version, row));
    }
}
