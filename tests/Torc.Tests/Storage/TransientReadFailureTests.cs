using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Storage;

/// <summary>
/// A key is overwritten while its old record is temporarily unreadable. The old record must not reappear when it
/// becomes readable, whichever operation finds it first. Otherwise scans would return the key twice, and compaction
/// could copy the old record to the end of the log, where it would win after a restart.
/// </summary>
public class TransientReadFailureTests
{
    private const int Others = 40;
    private static readonly Name Key = new(0, 0, "key");
    private static readonly Row Old = new(RecordFlags.None, 1, "old " + new string('o', 100));
    private static readonly Row New = new(RecordFlags.None, 2, "new " + new string('n', 120));
    private readonly CrashableDisk _disk = new();

    [Fact]
    public void A_scan_returns_only_the_new_record()
    {
        using StoreHarness harness = OpenCold();
        PutWhileUnreadable(harness);
        SortedDictionary<Name, Row> rows = harness.Scan(0, 0, 1000, out bool sawDamage);
        sawDamage.ShouldBeFalse();
        rows[Key].ShouldBe(New);
        rows.Count.ShouldBe(Others + 1);
        harness.Store.Counts(0, 0).Records.ShouldBe(Others + 1);
        harness.Store.Counts(0, 0).Live.ShouldBe(Others + 1);
        harness.Get(Key).ShouldBe(New);
    }

    [Fact]
    public void A_lookup_returns_only_the_new_record_and_later_puts_replace_it()
    {
        using StoreHarness harness = OpenCold();
        PutWhileUnreadable(harness);
        for (int round = 0; round < 3; round++)
        {
            harness.Get(Key).ShouldBe(New with { Version = (UInt128)(2 + round) });
            harness.Put(Key, New with { Version = (UInt128)(3 + round) });
        }
        EvictFromMemory(harness);
        harness.Get(Key).ShouldBe(New with { Version = 5 });
        harness.Scan(0, 0, 1000, out _)[Key].ShouldBe(New with { Version = 5 });
    }

    [Fact]
    public void Compaction_does_not_copy_the_old_record()
    {
        using StoreHarness harness = OpenCold();
        PutWhileUnreadable(harness);
        EvictFromMemory(harness);
        long compacted = harness.Store.Statistics.CompactedSegmentsTotal;
        for (int round = 0; round < 4; round++)
        {
            for (int other = 1; other < Others; other++)
                harness.Put(NameOf(other), new Row(RecordFlags.None, (UInt128)(10 + round), new string('z', 100)));
            harness.RunUntilIdle();
        }
        harness.Store.Statistics.CompactedSegmentsTotal.ShouldBeGreaterThan(compacted);
        _disk.List().ShouldNotContain(static file => file.Name == FirstSegment, "the segment must be compacted");
        harness.Get(Key).ShouldBe(New);
        harness.CloseClean();
        harness.Open();
        harness.Get(Key).ShouldBe(New);
        harness.Store.Counts(0, 0).Records.ShouldBe(Others + 1);
    }

    [Fact]
    public void Loading_the_segment_into_memory_does_not_resurrect_the_old_record()
    {
        FillAndClose();
        using var harness = new StoreHarness(_disk, Options() with { ResidentBytesMax = 64 << 20 });
        PutWhileUnreadable(harness);
        harness.RunUntilIdle();
        long reads = harness.Store.Statistics.ColdReadsTotal;
        harness.Get(Key).ShouldBe(New);
        harness.Scan(0, 0, 1000, out _)[Key].ShouldBe(New);
        harness.Store.Statistics.ColdReadsTotal.ShouldBe(reads, "all segments are in memory");
        harness.Store.Counts(0, 0).Records.ShouldBe(Others + 1);
    }

    [Fact]
    public void A_key_that_was_deleted_while_unreadable_does_not_reappear()
    {
        using StoreHarness harness = OpenCold();
        WhileUnreadable(() =>
        {
            harness.Find(Key, out _).ShouldBe(FindOutcome.Damaged);
            harness.Store.Forget(new RecordKey(0, 0, StoreHarness.Bytes(Key.Key))).ShouldBe(PutOutcome.Done);
        });
        harness.Find(Key, out _).ShouldBe(FindOutcome.NotFound);
        harness.Scan(0, 0, 1000, out _).ShouldNotContainKey(Key);
        harness.Store.Counts(0, 0).Records.ShouldBe(Others);
        harness.CloseClean();
        harness.Open();
        harness.Find(Key, out _).ShouldBe(FindOutcome.NotFound);
    }

    private const string FirstSegment = "segment-0000000000000001.torc";

    private static Name NameOf(int other) => new(0, 0, "other" + other);

    private static StorageOptions Options() => StoreHarness.Small() with { ResidentBytesMax = 4 * 4096, CompactionLiveRatioMax = 0.5, ReservedSegments = 0 };

    /// <summary>Opens a store in which the old record is only on disk.</summary>
    private StoreHarness OpenCold()
    {
        FillAndClose();
        return new StoreHarness(_disk, Options());
    }

    private void FillAndClose()
    {
        using var writer = new StoreHarness(_disk, Options());
        writer.Put(Key, Old);
        for (int other = 0; other < Others; other++)
            writer.Put(NameOf(other), new Row(RecordFlags.None, 1, new string('v', 100)));
        writer.RunUntilIdle();
        writer.CloseClean();
    }

    private void PutWhileUnreadable(StoreHarness harness)
    {
        WhileUnreadable(() =>
        {
            harness.Find(Key, out _).ShouldBe(FindOutcome.Damaged);
            harness.TryPut(Key, New).ShouldBe(PutOutcome.Done);
        });
        harness.Flush();
    }

    private void WhileUnreadable(Action action)
    {
        _disk.FailReads(FirstSegment, 64, 100);
        action();
        _disk.HealReads();
    }

    /// <summary>Writes other keys until the earlier records are evicted from memory.</summary>
    private static void EvictFromMemory(StoreHarness harness)
    {
        for (int other = 0; other < 2 * Others; other++)
            harness.Put(NameOf(other % Others), new Row(RecordFlags.None, 9, new string('w', 300)));
        harness.Flush();
    }
}
