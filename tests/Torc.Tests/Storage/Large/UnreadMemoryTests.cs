using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Segments;

namespace Torc.Tests.Storage.Large;

/// <summary>
/// Large rows are kept in memory as separate objects, so requests never read their log records, and the store releases
/// the memory of those records. A released range within a segment is called a hole.
/// </summary>
public sealed class UnreadMemoryTests
{
    private const int SegmentBytes = 64 << 10, RowBytes = 12_000;

    private static readonly Name Large = new(0, 0, "large"), Small = new(0, 0, "small");

    [Fact]
    public void Full_segments_without_a_live_record_leave_memory()
    {
        using StoreHarness harness = Make();
        Edit(harness, 3_500);
        harness.Flush();
        harness.Maintain();

        StoreStatistics statistics = harness.Store.Statistics;
        statistics.Segments.ShouldBeGreaterThan(4);
        statistics.SegmentsResident.ShouldBeLessThanOrEqualTo(2, "only the active and the next segment");
        harness.Get(Large)!.Version.ShouldBe((UInt128)3_500);
    }

    /// <summary>
    /// Live records between released ranges must remain readable through compaction, eviction and restarts.
    /// </summary>
    [Fact]
    public void Live_records_between_released_ranges_are_preserved()
    {
        using StoreHarness harness = Make();
        for (int round = 1; round <= 12; round++)
        {
            Edit(harness, round * 300);
            harness.Put(Small with { Key = $"small{round}" }, new Row(RecordFlags.None, 1, $"value {round}"));
            harness.RunUntilIdle();
        }
        Compare();
        harness.Reopen();
        Compare();
        harness.CloseClean();
        harness.Open();
        Compare();

        void Compare()
        {
            harness.RunUntilIdle();
            harness.Get(Large)!.Version.ShouldBe((UInt128)3_600);
            harness.Get(Large)!.Bytes.Length.ShouldBe(RowBytes);
            for (int round = 1; round <= 12; round++)
                harness.Get(Small with { Key = $"small{round}" })!.Bytes.ShouldBe($"value {round}");
        }
    }

    [Fact]
    public void A_released_range_is_skipped_from_its_start_offset()
    {
        var unread = new UnreadRecords();
        unread.Add(5_000);
        unread.SetHoles([(64, 4_096), (8_192, 16_384)], bytesSeen: 4_000);
        unread.NewBytes.ShouldBe(1_000);
        unread.EndOfHoleAt(64).ShouldBe(4_096);
        unread.EndOfHoleAt(8_192).ShouldBe(16_384);
        unread.EndOfHoleAt(4_096).ShouldBe(4_096);
    }

    private static StoreHarness Make()
    {
        var harness = new StoreHarness(
            new CrashableDisk(), StoreHarness.Small(SegmentBytes)
            with
            { LargeRows = new LargeText.Maker(), ResidentBytesMax = 20 * SegmentBytes });
        harness.Put(Large, new Row(RecordFlags.None, 1, new string('r', RowBytes)));
        harness.Enlarge(Large);
        return harness;
    }

    /// <summary>Applies one small edit per version until the large row reaches <paramref name="version"/>.</summary>
    private static void Edit(StoreHarness harness, int version)
    {
        for (var next = (int)harness.Get(Large)!.Version + 1; next <= version; next++)
            harness.Put(Large, new Row(
                RecordFlags.None, (UInt128)next,
                string.Concat(new string('r', next % RowBytes), "e", new string('r', RowBytes - 1 - (next % RowBytes)))));
    }
}
