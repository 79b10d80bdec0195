using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Storage.Large;

/// <summary>
/// Tests large rows on a full disk. Their edits (delta records) pin segments that compaction could otherwise free.
/// </summary>
public sealed class FullDiskTests
{
    private const int Rows = 40, RowBytes = 1_000, SegmentBytes = 4096;

    /// <summary>The large rows fill many segments, and each row has edits in most of those segments.</summary>
    [Fact]
    public void A_full_disk_recovers_when_deletes_free_space()
    {
        var disk = new CrashableDisk(40 * SegmentBytes);
        using var harness = new StoreHarness(disk, StoreHarness.Small(SegmentBytes) with { ReservedSegments = 4, LargeRows = new LargeText.Maker() });
        harness.Store.AllowEdits();
        var random = new SeededRandom(20_261_220);
        for (int row = 0; row < Rows; row++)
        {
            harness.Put(new Name(0, 0, $"large{row}"), new Row(RecordFlags.None, 1, new string('r', RowBytes)));
            harness.Enlarge(new Name(0, 0, $"large{row}"));
        }
        harness.Store.Statistics.LargeRows.ShouldBe(Rows);
        int small = 0;
        for (int version = 2; !harness.Store.IsDiskFull; version++)
        {
            var edited = new Name(0, 0, $"large{random.Below(Rows)}");
            string row = harness.Get(edited)!.Bytes;
            int at = random.Below(RowBytes);
            harness.TryPut(edited, new Row(RecordFlags.None, (UInt128)version, string.Concat(row.AsSpan(0, at), "e", row.AsSpan(at + 1))));
            if (harness.TryPut(new Name(0, 0, $"small{small}"), new Row(RecordFlags.None, 1, new string('s', 100))) == PutOutcome.Done)
                small++;
            harness.Flush();
            harness.Maintain();
        }

        for (int deleted = 0; deleted < small; deleted++)
        {
            // A delete may have to wait for compaction, but must succeed without an operator adding space.
            for (int attempts = 0; harness.TryPut(new Name(0, 0, $"small{deleted}"), new Row(RecordFlags.Tombstone, 2, "")) != PutOutcome.Done; attempts++)
            {
                attempts.ShouldBeLessThan(20);
                harness.RunUntilIdle();
            }
        }
        harness.RunUntilIdle();

        harness.Store.IsDiskFull.ShouldBeFalse();
        harness.Put(new Name(0, 0, "new"), new Row(RecordFlags.None, 1, new string('n', 100)));
        for (int row = 0; row < Rows; row++)
            harness.Get(new Name(0, 0, $"large{row}"))!.Bytes.Length.ShouldBe(RowBytes);
    }
}
