using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Tests.Storage.Large;

namespace Torc.Tests.Storage;

/// <summary>The log's size follows the live data, however long the writes last.</summary>
public sealed class LevelOffTests : IDisposable
{
    private const int SegmentBytes = 64 << 10;
    private const int ChurnSegments = 100;

    private readonly CrashableDisk _disk = new();
    private readonly StoreHarness _harness;
    private long _diskBytesMax;
    private int _keys;

    public LevelOffTests()
    {
        _harness = new StoreHarness(_disk, StoreHarness.Small(SegmentBytes) with
        {
            LargeRows = new LargeText.Maker(),
            CompactionBacklogBytesMax = 6 * SegmentBytes,
            ThrottledBytesPerSecondMin = 256,
        });
        _harness.RunUntilIdle();
    }

    private long DiskBytes => _disk.List().Sum(static file => file.Length);

    public void Dispose() => _harness.Dispose();

    [Fact]
    public void An_empty_store_takes_the_active_segment_the_next_and_the_reserve() =>
        (DiskBytes / SegmentBytes).ShouldBe(4);

    [Fact]
    public void Short_lived_keys_leave_little_to_store_copy_or_recover()
    {
        Churn();

        (_diskBytesMax / SegmentBytes).ShouldBeLessThanOrEqualTo(5);
        StoreStatistics statistics = _harness.Store.Statistics;
        statistics.SegmentsResident.ShouldBeLessThanOrEqualTo(3);
        statistics.AppendedBytesTotal.ShouldBeLessThan(_keys * 300L);
        _harness.Reopen();
        _harness.Report.LogBytes.ShouldBeLessThan(2 * SegmentBytes);
        _harness.Report.Records.ShouldBe(statistics.Records);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_row_that_was_edited_once_does_not_pin_the_log(bool isLarge)
    {
        var name = new Name(0, 0, "cold");
        var edited = new Row(RecordFlags.None, 2, new string('r', 999) + "e");
        _harness.Put(name, new Row(RecordFlags.None, 1, new string('r', 1_000)));
        if (isLarge)
            _harness.Enlarge(name);
        _harness.Put(name, edited);
        _harness.Store.Statistics.EditsTotal.ShouldBe(1);

        Churn();

        (_diskBytesMax / SegmentBytes).ShouldBeLessThanOrEqualTo(7);
        var random = new SeededRandom(1);
        _harness.Reopen(_disk.CrashClone(random, CrashOptions.Draw(random)));
        _harness.Get(name).ShouldBe(edited);
    }

    [Fact]
    public void Large_rows_that_keep_being_edited_take_twice_their_size()
    {
        const int rows = 100, rowBytes = 10_000;
        for (int row = 0; row < rows; row++)
        {
            _harness.Put(new Name(0, 0, $"large{row}"), new Row(RecordFlags.None, 1, new string('r', rowBytes)));
            _harness.Enlarge(new Name(0, 0, $"large{row}"));
        }

        for (int edit = 2; edit < 5_000; edit++)
        {
            string bytes = new string((char)('a' + (edit % 23)), 1_000).PadRight(rowBytes, 'r');
            _harness.Put(new Name(0, 0, $"large{edit % rows}"), new Row(RecordFlags.None, (UInt128)edit, bytes));
            Step(int.MaxValue);
        }

        _harness.Store.Statistics.LargeRows.ShouldBe(rows);
        _diskBytesMax.ShouldBeLessThan((2 * rows * rowBytes) + (10 * SegmentBytes));
    }

    [Fact]
    public void Writers_that_outrun_compaction_are_slowed_down()
    {
        const int keys = 1_000, rowBytes = 400;
        var random = new SeededRandom(2);
        long written = 0, backlogMax = 0;

        for (int step = 0; step < 20_000; step++)
        {
            for (int put = 0; put < 5; put++)
                written += TryPut($"key{random.Below(keys)}", rowBytes) ? rowBytes : 0;
            Step(maintenanceSteps: 1);
            backlogMax = Math.Max(backlogMax, _harness.Store.Statistics.CompactionBacklogBytes);
        }

        written.ShouldBeGreaterThan(ChurnSegments * SegmentBytes);
        backlogMax.ShouldBeGreaterThan(2 * SegmentBytes);
        _diskBytesMax.ShouldBeLessThan((long)(2.5 * keys * (rowBytes + 32)) + (16 * SegmentBytes));
        _harness.RunUntilIdle();
        _harness.Store.Statistics.CompactionBacklogBytes.ShouldBe(0);
    }

    [Fact]
    public void Replicated_writes_leave_a_throttled_store_credit_for_its_own_clients()
    {
        for (int key = 0; key < 700; key++)
            _harness.Put(new Name(0, 1, $"key{key}"), new Row(RecordFlags.None, 1, new string('v', 400)));
        _harness.RunUntilIdle();
        _harness.Store.RetainedGarbage = new RetainedGarbage(0, ReleasedBytes: _harness.Store.Statistics.LiveBytes);
        int ownWrites = 0;

        for (int ms = 0; ms < 4_000; ms++)
        {
            for (int put = 0; put < 5; put++)
            {
                _harness.Find(new Name(0, 0, "peer"), out _, out RecordLocation place);
                var key = new RecordKey(0, 0, "peer"u8);
                _harness.Store.Put(key, place, RecordFlags.None, (UInt128)1, new byte[400], WritePurpose.Replicated)
                    .ShouldBeOneOf(PutOutcome.Done, PutOutcome.Stalled);
            }
            Step(int.MaxValue);
            for (int put = 0; ms >= 2_000 && put < 100 && TryPut("own", 400); put++)
                ownWrites++;
        }

        ownWrites.ShouldBeInRange(80, 140); // half of about 48 KB a second, for two seconds
    }

    [Fact]
    public void The_first_edit_of_a_row_is_throttled_like_the_rewrite_that_it_causes()
    {
        const int rows = 8, rowBytes = 600;
        _harness.Store.RetainedGarbage = new RetainedGarbage(0, ReleasedBytes: 1L << 40);
        for (int ms = 0; ms < 30_000; ms++)
        {
            TryPut($"filler{ms}", 400);
            Step(int.MaxValue);
        }
        int edits = 0;

        for (int row = 0; row < rows; row++)
        {
            for (int ms = 0; !TryPut($"row{row}", rowBytes); ms++)
            {
                ms.ShouldBeLessThan(5_000);
                Step(int.MaxValue);
            }
        }
        for (int ms = 0; ms < 2_000 && edits < rows; ms++)
        {
            edits += TryPut($"row{rows - 1 - edits}", rowBytes + 1) ? 1 : 0;
            Step(int.MaxValue);
        }

        _harness.Store.Statistics.EditsTotal.ShouldBe(edits);
        edits.ShouldBeInRange(1, 4); // an expensive write makes the next wait for half a second
    }

    /// <summary>All rows pin the first segment, and their full copies are larger than the reserve.</summary>
    [Fact]
    public void Pinning_rows_that_do_not_fit_into_a_full_disk_can_be_deleted()
    {
        const int rows = 40;
        _disk.CapacityBytes = (8 * SegmentBytes) + (SegmentBytes / 2);
        for (int row = 0; row < rows; row++)
        {
            _harness.Put(NameOf(row), new Row(RecordFlags.None, 1, new string('r', 1_000)));
            _harness.Enlarge(NameOf(row));
        }
        PutOutcome outcome = PutOutcome.Done;
        for (int edit = 0; outcome != PutOutcome.DiskFull; edit++)
        {
            edit.ShouldBeLessThan(10_000);
            Row old = _harness.Get(NameOf(edit % rows))!;
            var longer = new Row(RecordFlags.None, old.Version + 1, old.Bytes + new string('e', 150));
            outcome = _harness.TryPut(NameOf(edit % rows), longer);
            _harness.Advance(outcome == PutOutcome.Stalled ? 50 : 0);
            Step(1_000);
        }
        (rows * _harness.Get(NameOf(0))!.Bytes.Length).ShouldBeGreaterThan(2 * SegmentBytes);
        _harness.RunUntilIdle();

        for (int row = 0; row < rows; row++)
        {
            _harness.Put(NameOf(row), new Row(RecordFlags.Tombstone, 1_000, "t"));
            _harness.RunUntilIdle();
        }

        _harness.Store.IsDiskFull.ShouldBeFalse();
        TryPut("new", 400).ShouldBeTrue();
    }

    [Fact]
    public void Garbage_that_writers_did_not_cause_does_not_slow_them_down()
    {
        for (int key = 0; key < 10_000; key++)
            _harness.Put(new Name(0, 1, $"key{key}"), new Row(RecordFlags.None, 1, new string('v', 400)));
        _harness.RunUntilIdle();

        _harness.Store.RetainedGarbage = new RetainedGarbage(0, ReleasedBytes: _harness.Store.Statistics.LiveBytes);
        Step(int.MaxValue);

        _harness.Store.Statistics.CompactionBacklogBytes.ShouldBeGreaterThan(50 * SegmentBytes);
        for (int key = 0; key < 100; key++)
        {
            TryPut($"new{key}", 400).ShouldBeTrue();
            Step(int.MaxValue);
        }
    }

    [Fact]
    public void Garbage_that_cannot_be_freed_does_not_slow_writers_down()
    {
        _harness.Store.RetainedGarbage = new RetainedGarbage(JournalBytes: 1L << 40, 0);

        for (int key = 0; key < 10_000; key++)
        {
            TryPut($"key{key}", 400).ShouldBeTrue();
            Step(int.MaxValue);
        }

        _harness.Store.Statistics.CompactionBacklogBytes.ShouldBe(0);
    }

    /// <summary>Keys keep coming and going while the directories are being moved.</summary>
    [Fact]
    public void The_key_directory_shrinks_after_a_burst()
    {
        const int burst = 600_000, keptOneIn = 50;
        StorageOptions options =
            StoreHarness.Small(1 << 20) with { Mode = StorageMode.Memory, ResidentBytesMax = 1 << 30 };
        using var harness = new StoreHarness(_disk, options);
        var row = new Row(RecordFlags.None, 1, "v");
        for (int key = 0; key < burst; key++)
            harness.Put(NameOf(key), row);
        harness.Store.Statistics.DirectoryBytes.ShouldBeGreaterThan(6 << 20);

        for (int key = 0; key < burst; key++)
        {
            if (key % keptOneIn == 0)
                harness.Put(NameOf(burst + key), row);
            else
                harness.Forget(NameOf(key));
            if (key % 1_000 == 0)
                harness.Maintain(1);
        }
        harness.RunUntilIdle();

        harness.Store.Statistics.DirectoryBytes.ShouldBeLessThanOrEqualTo(4 << 20);
        harness.ScanAll(1, 8, 100).Keys.ShouldBe(
            Enumerable.Range(0, 2 * burst / keptOneIn).Select(static kept => NameOf(kept * keptOneIn)).Order());
        for (int key = 0; key < 2 * burst; key += keptOneIn)
            harness.Get(NameOf(key)).ShouldBe(row);
    }

    private static Name NameOf(int key) => new(0, (ushort)(key % 8), $"key{key}");

    /// <summary>Writes keys that are soon replaced by a tombstone, which is then forgotten.</summary>
    private void Churn()
    {
        const int liveKeys = 10, tombstones = 40;
        while (_harness.Store.Statistics.AppendedBytesTotal < ChurnSegments * SegmentBytes)
        {
            _harness.Put(NameOf(_keys++), new Row(RecordFlags.HasDeadline, 1, new string('v', 100)));
            if (_keys > liveKeys)
                _harness.Put(NameOf(_keys - liveKeys - 1), new Row(RecordFlags.Tombstone, 2, "t"));
            if (_keys > liveKeys + tombstones)
                _harness.Forget(NameOf(_keys - liveKeys - tombstones - 1));
            if (_keys % 10 == 0)
                Step(int.MaxValue);
        }
    }

    private bool TryPut(string key, int rowBytes)
    {
        PutOutcome outcome =
            _harness.TryPut(new Name(0, 0, key), new Row(RecordFlags.None, 1, new string('v', rowBytes)));
        outcome.ShouldBeOneOf(PutOutcome.Done, PutOutcome.Stalled);
        return outcome == PutOutcome.Done;
    }

    private void Step(int maintenanceSteps)
    {
        _harness.Advance(1);
        _harness.Flush();
        _harness.Maintain(maintenanceSteps);
        _diskBytesMax = Math.Max(_diskBytesMax, DiskBytes);
    }
}
