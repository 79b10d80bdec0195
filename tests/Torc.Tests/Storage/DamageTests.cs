using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Tests.Storage;

/// <summary>
/// Injects flipped bits and unreadable sectors. A read must never return a value that was not written. It may miss a
/// record or return an older version only if the recovery report or the read itself signals corruption.
/// </summary>
public class DamageTests
{
    private const int Keys = 40;

    private readonly CrashableDisk _disk = new();
    private readonly Dictionary<Name, List<Row>> _history = [];

    [Fact]
    public void A_flipped_bit_never_causes_a_wrong_value_or_a_silent_loss()
    {
        StorageOptions options = Fill();
        var random = new SeededRandom(11);
        int damaged = 0, reported = 0, trials = 0;
        foreach (DiskFileInfo file in _disk.List())
        {
            for (long offset = 0; offset < file.Length; offset += offset < 80 ? 1 : 1 + random.Below(60))
            {
                CrashableDisk disk = Copy();
                disk.FlipBits(file.Name, offset, 1, 1, random);
                trials++;
                (int reads, int reports) = CheckAll(disk, options, $"{file.Name} at {offset}");
                damaged += reads;
                reported += reports;
            }
        }
        trials.ShouldBeGreaterThan(500);
        damaged.ShouldBeGreaterThan(20);
        reported.ShouldBeGreaterThan(20);
    }

    [Fact]
    public void A_flipped_bit_in_a_row_or_its_edit_records_never_causes_a_wrong_value_or_a_silent_loss()
    {
        StorageOptions options = FillWithEdits();
        var random = new SeededRandom(12);
        int reported = 0;
        foreach (DiskFileInfo file in _disk.List().Where(static file => file.Name.StartsWith("segment", StringComparison.Ordinal)))
        {
            for (long offset = 64; offset < file.Length; offset += 1 + random.Below(60))
            {
                CrashableDisk disk = Copy();
                disk.FlipBits(file.Name, offset, 1, 1, random);
                reported += CheckAll(disk, options, $"{file.Name} at {offset}").Reported;
            }
        }
        reported.ShouldBeGreaterThan(20);
    }

    [Fact]
    public void An_unreadable_sector_never_silently_hides_a_key()
    {
        StorageOptions options = Fill();
        foreach (DiskFileInfo file in _disk.List().Where(file => file.Name.StartsWith("segment", StringComparison.Ordinal)))
        {
            for (long offset = 0; offset < file.Length; offset += 512)
            {
                CrashableDisk disk = Copy();
                disk.FailReads(file.Name, offset, 512);
                CheckAll(disk, options, $"{file.Name} at {offset}");
            }
        }
    }

    [Fact]
    public void Corruption_found_by_a_read_is_repaired_by_overwriting_the_key()
    {
        StorageOptions options = Fill();
        var random = new SeededRandom(5);
        string segment = _disk.List().First(file => file.Name.StartsWith("segment", StringComparison.Ordinal)).Name;
        // Corrupt the first record's key or value. The hint file, the segment's index of keys, still lists the record.
        _disk.FlipBits(segment, 64 + 32 + 20, 1, 1, random);
        using var harness = new StoreHarness(_disk, options);
        Name[] unreadable = _history.Keys.Where(name => harness.Find(name, out _) == FindOutcome.Damaged).ToArray();
        unreadable.Length.ShouldBe(1);
        harness.Store.Statistics.DamagedReadsTotal.ShouldBe(1);
        harness.Scan(0, unreadable[0].Partition, 1000, out bool sawDamage).ShouldNotContainKey(unreadable[0]);
        sawDamage.ShouldBeTrue();
        harness.TryPut(unreadable[0], new Row(RecordFlags.None, 99_999, "repaired")).ShouldBe(PutOutcome.Done);
        harness.Get(unreadable[0])!.Bytes.ShouldBe("repaired");
        harness.RunUntilIdle();
        harness.CloseClean();
        harness.Open();
        harness.Get(unreadable[0])!.Bytes.ShouldBe("repaired");
        harness.Scan(0, unreadable[0].Partition, 1000, out sawDamage);
        sawDamage.ShouldBeFalse();
        harness.Store.Counts(0, unreadable[0].Partition).Records.ShouldBe(_history.Keys.Count(name => name.Partition == unreadable[0].Partition));
    }

    [Fact]
    public void A_later_flush_proves_that_a_corrupt_earlier_flush_was_durable()
    {
        var harness = new StoreHarness(_disk, StoreHarness.Small());
        for (int group = 0; group < 2; group++)
        {
            harness.Put(new Name(0, 0, "key" + group), new Row(RecordFlags.None, 1, new string('a', 300)));
            harness.Flush();
        }
        _disk.FlipBits("segment-0000000000000001.torc", 200, 1, 1, new SeededRandom(1));
        harness.Reopen();
        harness.Report.Damages.Count.ShouldBe(1);
        harness.Get(new Name(0, 0, "key1")).ShouldNotBeNull();
        harness.Dispose();
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(5_000, true)]
    public void An_idle_log_marks_its_last_flush_as_durable_even_without_the_high_water_mark_file(long idleMs, bool isReported)
    {
        var harness = new StoreHarness(_disk, StoreHarness.Small());
        harness.Put(new Name(0, 0, "a"), new Row(RecordFlags.None, 1, new string('a', 300)));
        harness.Flush();
        harness.Maintain();
        harness.Advance(idleMs);
        harness.Maintain();
        harness.Flush();
        _disk.Delete("reached.torc");
        _disk.FlipBits("segment-0000000000000001.torc", 200, 1, 1, new SeededRandom(1));
        harness.Reopen();
        harness.Report.Damages.Count.ShouldBe(isReported ? 1 : 0);
        // An idle log appends a marker that proves that its last flush was synced. Without that marker or reached.torc
        // (the high-water mark file), recovery mistakes the corruption for a torn write, and reports no loss.
        harness.Report.LogProvedComplete.ShouldBe(!isReported);
        harness.Dispose();
    }

    [Fact]
    public void Damage_below_the_durable_offset_is_reported_with_file_and_offset()
    {
        StorageOptions options = Fill();
        foreach (DiskFileInfo hint in _disk.List().Where(file => file.Name.StartsWith("hint", StringComparison.Ordinal)))
            _disk.Delete(hint.Name);
        string segment = _disk.List().First(file => file.Name.StartsWith("segment", StringComparison.Ordinal)).Name;
        _disk.FlipBits(segment, 64 + 40, 1, 1, new SeededRandom(1));
        using var harness = new StoreHarness(_disk, options);
        harness.Report.Damages.Count.ShouldBe(1);
        harness.Report.Damages[0].File.ShouldBe(segment);
        harness.Report.Damages[0].Offset.ShouldBe(64);
        harness.Report.CleanStop.ShouldBeTrue();
        harness.Report.LogProvedComplete.ShouldBeFalse();
        harness.RunUntilIdle();
        harness.Store.Statistics.SegmentsDamaged.ShouldBe(1);
    }

    private static (int Damaged, int Reported) CheckRead(StoreHarness harness, Name name, List<Row> history, string context)
    {
        FindOutcome outcome = harness.Find(name, out Row? row);
        bool isReported = harness.Report.Damages.Count > 0;
        switch (outcome)
        {
            case FindOutcome.Found:
                history.ShouldContain(row!, context);
                if (row != history[^1])
                    isReported.ShouldBeTrue($"{context}: {name} is silently an older value");
                return (0, isReported ? 1 : 0);
            case FindOutcome.Damaged:
                return (1, 0);
            default:
                isReported.ShouldBeTrue($"{context}: {name} is silently lost");
                return (0, 1);
        }
    }

    private (int Damaged, int Reported) CheckAll(CrashableDisk disk, StorageOptions options, string context)
    {
        if (ShardStore.Open(disk, options, new Instant(5, 5), out ShardStore? store, out RecoveryReport report) != OpenOutcome.Opened)
            throw new InvalidOperationException($"{context}: {report.Refusal}");
        store!.Dispose();
        int damaged = 0, reported = 0;
        using var harness = new StoreHarness(Copy(disk), options);
        foreach ((Name name, List<Row> history) in _history)
        {
            (int reads, int reports) = CheckRead(harness, name, history, context);
            damaged += reads;
            reported += reports;
        }
        harness.RunUntilIdle();
        foreach ((Name name, List<Row> history) in _history)
            CheckRead(harness, name, history, context + ", settled");
        return (damaged, reported);
    }

    private CrashableDisk Copy() => Copy(_disk);

    private static CrashableDisk Copy(CrashableDisk disk) => disk.CrashClone(new SeededRandom(1), new CrashOptions { Mode = CrashMode.KeepAll });

    /// <summary>
    /// Updates a few rows many times, so that the log stores each as a full record followed by edit records (deltas).
    /// </summary>
    private StorageOptions FillWithEdits()
    {
        StorageOptions options = StoreHarness.Small() with { EditedRowBytesMin = 64 };
        var harness = new StoreHarness(_disk, options);
        for (int step = 0; step < 60; step++)
        {
            var name = new Name(0, 0, "key" + (step % 5));
            var row = new Row(RecordFlags.None, (UInt128)step, $"{name.Key} {step} " + new string('v', 300));
            harness.Put(name, row);
            if (!_history.TryGetValue(name, out List<Row>? history))
                _history.Add(name, history = []);
            history.Add(row);
        }
        harness.Store.Statistics.EditsTotal.ShouldBeGreaterThan(40);
        harness.CloseClean();
        return options;
    }

    /// <summary>
    /// Writes several sealed segments with hint files and one more segment, and shuts down cleanly so that all data is
    /// known to be durable.
    /// </summary>
    private StorageOptions Fill()
    {
        StorageOptions options = StoreHarness.Small() with { CompactionLiveRatioMax = 0.1, ReservedSegments = 1 };
        var harness = new StoreHarness(_disk, options);
        for (int step = 0; step < 150; step++)
        {
            var name = new Name(0, (ushort)(step % 2), step < 9 ? "once" + step : "key" + (step * 7 % Keys));
            var row = new Row(RecordFlags.None, (UInt128)step, $"{name.Key} {step} " + new string('v', 40));
            harness.Put(name, row);
            if (!_history.TryGetValue(name, out List<Row>? history))
                _history.Add(name, history = []);
            history.Add(row);
            if (step % 4 == 0)
                harness.Flush();
        }
        harness.RunUntilIdle();
        harness.CloseClean();
        return options;
    }
}
