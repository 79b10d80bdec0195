using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Tests.Storage;

/// <summary>
/// Tests salvaging a corrupt segment, which is allowed when other replicas have the lost data. The readable records are
/// copied, and the segment is deleted once none of its records is needed.
/// </summary>
public class SalvageTests
{
    private const int Keys = 40;
    private const int Damaged = 3;
    private static readonly StorageOptions Options = StoreHarness.Small() with { CompactionLiveRatioMax = 0 };
    private readonly CrashableDisk _disk = new();

    [Fact]
    public void A_corrupt_segment_is_deleted_once_its_unreadable_record_is_overwritten()
    {
        Fill();
        string segment = Corrupt(RowOf(Damaged).Bytes);
        using StoreHarness harness = OpenAndSalvage();
        AssertAllButDamaged(harness).ShouldBe(FindOutcome.Damaged);
        Files().ShouldContain(segment, "the unreadable record is still live");
        Files().ShouldNotContain(segment.Replace("segment", "hint"), "the next start has to see the damage");

        harness.Put(NameOf(Damaged), RowOf(Damaged));
        harness.RunUntilIdle();
        AssertAllButDamaged(harness).ShouldBe(FindOutcome.Found);
        Files().ShouldNotContain(segment);
        harness.CloseClean();
        harness.Open();
        harness.Report.Damages.ShouldBeEmpty();
        AssertAllButDamaged(harness).ShouldBe(FindOutcome.Found);
    }

    [Fact]
    public void After_a_restart_an_unrepaired_record_is_dropped_and_its_segment_is_deleted()
    {
        Fill();
        string segment = Corrupt(RowOf(Damaged).Bytes);
        using StoreHarness harness = OpenAndSalvage();
        harness.CloseClean();
        harness.Open();
        harness.Report.Damages.ShouldNotBeEmpty();
        AssertAllButDamaged(harness).ShouldBe(FindOutcome.NotFound);
        harness.Store.MaySalvage = true;
        harness.RunUntilIdle();
        Files().ShouldNotContain(segment);
        harness.CloseClean();
        harness.Open();
        harness.Report.Damages.ShouldBeEmpty();
        AssertAllButDamaged(harness).ShouldBe(FindOutcome.NotFound);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_log_levels_off_although_an_unreadable_record_stays(bool isRepairedLater)
    {
        Fill();
        string segment = Corrupt(RowOf(Damaged).Bytes);
        using StoreHarness harness = OpenAndSalvage(Options with { KeyBirthsLogBytesMax = 0 }); // as for old keys
        harness.Forget(NameOf(0));

        int segmentsMax = Churn(harness, firstKey: 1_000);

        Churn(harness, firstKey: 10_000).ShouldBeLessThanOrEqualTo(segmentsMax + 1);
        Files().ShouldNotContain(segment);
        harness.Store.OmitsDamagedSegment.ShouldBeTrue();
        harness.Store.ListSegments().Length.ShouldBe(harness.Store.Statistics.Segments - 1);
        harness.Find(NameOf(Damaged), out _).ShouldBe(FindOutcome.Damaged);
        if (isRepairedLater)
            harness.Put(NameOf(Damaged), RowOf(Damaged));
        harness.RunUntilIdle();
        harness.Store.OmitsDamagedSegment.ShouldBe(!isRepairedLater);

        harness.CloseClean();
        harness.Open();
        harness.Report.Damages.Any().ShouldBe(!isRepairedLater);
        for (int key = 0; key < Keys; key++)
            harness.Get(NameOf(key)).ShouldBe(key == 0 || (key == Damaged && !isRepairedLater) ? null : RowOf(key));
        harness.Store.Statistics.Records.ShouldBe(Keys - (isRepairedLater ? 1 : 2));
    }

    [Fact]
    public void One_salvage_step_reads_only_part_of_a_large_segment()
    {
        const int segmentBytes = 4 << 20, keys = 300;
        StorageOptions options = Options with { SegmentBytes = segmentBytes };
        using (var writer = new StoreHarness(_disk, options))
        {
            for (int key = 0; key < keys; key++)
                writer.Put(NameOf(key), LongRowOf(key));
            writer.RunUntilIdle();
            writer.CloseClean();
        }
        string segment = Corrupt("<row 200>");
        using var harness = new StoreHarness(_disk, options);
        harness.RunUntilIdle();
        harness.Store.MaySalvage = true;

        long start = _disk.Calls.BytesRead;
        harness.Maintain(1);
        (_disk.Calls.BytesRead - start).ShouldBeInRange(1, segmentBytes / 4);

        harness.Put(NameOf(200), LongRowOf(200));
        harness.RunUntilIdle();
        Files().ShouldNotContain(segment);
        for (int key = 0; key < keys; key++)
            harness.Get(NameOf(key)).ShouldBe(LongRowOf(key));

        static Row LongRowOf(int key) => new(RecordFlags.None, 1, $"<row {key:d3}>{new string('x', 16_000)}");
    }

    [Fact]
    public void The_only_replica_leaves_a_corrupt_segment_unchanged()
    {
        Fill();
        string segment = Corrupt(RowOf(Damaged).Bytes);
        using var harness = new StoreHarness(_disk, Options);
        harness.RunUntilIdle();
        harness.Advance(60_000);
        harness.RunUntilIdle();
        harness.Store.HasDamage.ShouldBeTrue();
        harness.Store.Statistics.CompactedBytesTotal.ShouldBe(0);
        Files().ShouldContain(segment);
        Files().ShouldContain(segment.Replace("segment", "hint"));
    }

    [Fact]
    public void A_transient_read_failure_loses_nothing()
    {
        Fill();
        using var harness = new StoreHarness(_disk, Options);
        _disk.FailNextReads(2); // Fail maintenance's first segment read, and the retry of that segment's first sector.
        harness.Maintain();
        harness.Store.Statistics.SegmentsDamaged.ShouldBe(1);
        harness.Store.MaySalvage = true;
        harness.RunUntilIdle();
        harness.Store.HasDamage.ShouldBeFalse();
        AssertAllButDamaged(harness).ShouldBe(FindOutcome.Found);
    }

    [Fact]
    public void The_only_replica_trusts_a_segment_again_once_it_is_readable()
    {
        Fill();
        using var harness = new StoreHarness(_disk, Options);
        foreach (DiskFileInfo file in _disk.List())
            _disk.FailReads(file.Name, 0, file.Length);
        RunFor(seconds: 10);
        harness.Store.HasDamage.ShouldBeTrue();

        _disk.HealReads();
        RunFor(seconds: 30);

        harness.Store.HasDamage.ShouldBeFalse();
        AssertAllButDamaged(harness).ShouldBe(FindOutcome.Found);

        void RunFor(int seconds)
        {
            for (int second = 0; second < seconds; second++)
            {
                harness.RunUntilIdle();
                harness.Advance(1_000);
            }
        }
    }

    /// <summary>
    /// The deleted key still has a record in an older segment, which would reappear if salvage dropped the delete
    /// ("forget") record.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Deleted_keys_stay_deleted(bool isForgetDamaged)
    {
        const int Forgotten = 1;
        using (var writer = new StoreHarness(_disk, Options))
        {
            for (int key = 0; key < Keys; key++)
                writer.Put(NameOf(key), RowOf(key));
            writer.Forget(NameOf(Forgotten));
            for (int key = 100; key < 100 + Keys; key++)
                writer.Put(NameOf(key), RowOf(key));
            writer.RunUntilIdle();
            writer.CloseClean();
        }
        string segment = isForgetDamaged ? Corrupt($"key-{Forgotten:d3}", last: true) : Corrupt(RowOf(Keys - 1).Bytes);
        using StoreHarness harness = OpenAndSalvage();
        harness.Find(NameOf(Forgotten), out _).ShouldBe(FindOutcome.NotFound);
        harness.Put(NameOf(Keys - 1), RowOf(Keys - 1));
        harness.RunUntilIdle();
        Files().Contains(segment)
            .ShouldBe(isForgetDamaged, "a segment with an unreadable delete must stay, so that recovery reports it");
        harness.CloseClean();
        harness.Open();
        if (isForgetDamaged)
            harness.Report.Damages.ShouldNotBeEmpty();
        else
            harness.Find(NameOf(Forgotten), out _).ShouldBe(FindOutcome.NotFound);
    }

    /// <summary>Adds and removes keys, and returns the most segments that the log had.</summary>
    private static int Churn(StoreHarness harness, int firstKey)
    {
        int segmentsMax = 0;
        for (int key = firstKey; key < firstKey + 2_000; key++)
        {
            harness.Put(NameOf(key), RowOf(key));
            harness.Forget(NameOf(key));
            harness.Advance(10);
            harness.RunUntilIdle();
            segmentsMax = Math.Max(segmentsMax, harness.Store.Statistics.Segments);
        }
        return segmentsMax;
    }

    private static Name NameOf(int key) => new(0, 0, $"key-{key:d3}");

    private static Row RowOf(int key) => new(RecordFlags.None, 1, $"<row {key:d3}>{new string('x', 100)}");

    private void Fill()
    {
        using var writer = new StoreHarness(_disk, Options);
        for (int key = 0; key < Keys; key++)
            writer.Put(NameOf(key), RowOf(key));
        writer.RunUntilIdle(); // This writes hint files (key indexes), so the next start does not read the records.
        writer.CloseClean();
    }

    private StoreHarness OpenAndSalvage(StorageOptions? options = null)
    {
        var harness = new StoreHarness(_disk, options ?? Options);
        harness.RunUntilIdle(); // loads segments into memory, and finds the damage
        harness.Store.HasDamage.ShouldBeTrue();
        harness.Store.MaySalvage = true;
        harness.RunUntilIdle();
        return harness;
    }

    private static FindOutcome AssertAllButDamaged(StoreHarness harness)
    {
        for (int key = 0; key < Keys; key++)
        {
            if (key != Damaged)
                harness.Get(NameOf(key)).ShouldBe(RowOf(key));
        }
        return harness.Find(NameOf(Damaged), out _);
    }

    private string[] Files() => [.. _disk.List().Select(static file => file.Name)];

    /// <summary>
    /// Flips a bit in the first or last record that contains the text, and returns the name of its segment.
    /// </summary>
    private string Corrupt(string text, bool last = false)
    {
        (string Name, int At)[] matches = [.. _disk.List()
            .Where(static file => file.Name.StartsWith("segment", StringComparison.Ordinal))
            .OrderBy(static file => file.Name, StringComparer.Ordinal)
            .SelectMany(file => OffsetsOf(file, StoreHarness.Bytes(text)).Select(at => (file.Name, at)))];
        (string name, int offset) = last ? matches[^1] : matches[0];
        _disk.FlipBits(name, offset, byteCount: 4, count: 1, new SeededRandom(1));
        return name;
    }

    private IEnumerable<int> OffsetsOf(DiskFileInfo info, byte[] text)
    {
        using IDiskFile file = _disk.Open(info.Name);
        byte[] bytes = new byte[file.Length];
        file.Read(0, bytes).ShouldBe(DiskOutcome.Done);
        for (int at = 0; at + text.Length <= bytes.Length; at++)
        {
            if (bytes.AsSpan(at, text.Length).SequenceEqual(text))
                yield return at;
        }
    }
}
