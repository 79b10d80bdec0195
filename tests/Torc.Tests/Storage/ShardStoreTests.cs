using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Storage;

public class ShardStoreTests
{
    private readonly CrashableDisk _disk = new();

    [Fact]
    public void Find_and_put_of_resident_records_allocate_nothing()
    {
        using var harness = new StoreHarness(_disk, StoreHarness.Small(16 << 20) with { ResidentBytesMax = 1L << 30, ReservedSegments = 0 });
        harness.RunUntilIdle();
        byte[][] keys = Enumerable.Range(0, 2_000).Select(index => StoreHarness.Bytes("key" + index)).ToArray();
        byte[] row = new byte[100];
        for (int round = 0; round < 2; round++)
            ReadAndWrite(harness.Store, keys, row);
        Allocations.MinBytes(() => ReadAndWrite(harness.Store, keys, row)).ShouldBe(0);
    }

    [Fact]
    public void A_record_view_has_the_end_offset_of_the_record_in_the_log()
    {
        using var harness = new StoreHarness(_disk, StoreHarness.Small());
        harness.Put(new Name(1, 2, "a"), new Row(RecordFlags.HasDeadline, 7, "row"));
        harness.Store.Find(new RecordKey(1, 2, "a"u8), null, out RecordView view, out _).ShouldBe(FindOutcome.Found);
        view.EndOffset.ShouldBe(harness.Store.AppendedOffset);
        view.EndOffset.ShouldBeGreaterThan(harness.Store.DurableOffset);
        harness.Flush();
        harness.Store.DurableOffset.ShouldBeGreaterThanOrEqualTo(view.EndOffset);
    }

    [Theory]
    [InlineData(Durability.Always, 10, 10)]
    [InlineData(Durability.EverySecond, 2, 4)]
    [InlineData(Durability.OperatingSystem, 1, 1)] // The first flush after a start is always synced.
    public void The_number_of_syncs_follows_the_durability_setting(Durability durability, long syncsMin, long syncsMax)
    {
        using var harness = new StoreHarness(_disk, StoreHarness.Small(1 << 20) with { Durability = durability });
        for (int step = 0; step < 10; step++)
        {
            harness.Put(new Name(0, 0, "key" + step), new Row(RecordFlags.None, 1, "row"));
            harness.Flush();
            harness.Advance(300);
        }
        harness.Store.Statistics.SyncsTotal.ShouldBeInRange(syncsMin, syncsMax);
        harness.Store.Statistics.UnflushedBytes.ShouldBe(0);
    }

    [Fact]
    public void A_record_above_half_a_segment_is_too_large_and_one_at_the_limit_is_not()
    {
        using var harness = new StoreHarness(_disk, StoreHarness.Small());
        int rowMax = (4096 / 2) - 32 - 1;
        harness.TryPut(new Name(0, 0, "k"), new Row(RecordFlags.None, 1, new string('x', rowMax + 1))).ShouldBe(PutOutcome.TooLarge);
        for (int step = 0; step < 10; step++)
            harness.Put(new Name(0, 0, "k"), new Row(RecordFlags.None, 1, new string('x', rowMax)));
        harness.Get(new Name(0, 0, "k"))!.Bytes.Length.ShouldBe(rowMax);
        harness.RunUntilIdle();
    }

    [Fact]
    public void A_put_that_may_replace_a_record_on_disk_requires_a_lookup_first()
    {
        StorageOptions options = StoreHarness.Small() with { ResidentBytesMax = 4 * 4096, CompactionLiveRatioMax = 0 };
        using var harness = new StoreHarness(_disk, options);
        for (int step = 0; step < 400; step++)
            harness.Put(new Name(0, 0, "key" + step), new Row(RecordFlags.None, 1, new string('r', 60)));
        harness.RunUntilIdle();
        var key = new RecordKey(0, 0, "key0"u8);
        harness.Store.Put(key, RecordFlags.None, 2, "new"u8).ShouldBe(PutOutcome.NeedsDiskRead);
        harness.Store.Forget(key).ShouldBe(PutOutcome.NeedsDiskRead);
        harness.Put(new Name(0, 0, "key0"), new Row(RecordFlags.None, 2, "new"));
        harness.Store.Counts(0, 0).Records.ShouldBe(400);
        harness.Get(new Name(0, 0, "key0"))!.Bytes.ShouldBe("new");
    }

    [Fact]
    public void A_disk_read_is_retried_if_its_segment_was_compacted()
    {
        StorageOptions options = StoreHarness.Small() with { ResidentBytesMax = 4 * 4096 };
        using var harness = new StoreHarness(_disk, options);
        for (int step = 0; step < 400; step++)
            harness.Put(new Name(0, 0, "key" + step), new Row(RecordFlags.None, 1, $"row {step} " + new string('r', 60)));
        harness.RunUntilIdle();
        harness.Store.Find(new RecordKey(0, 0, "key5"u8), null, out _, out ColdRead? early).ShouldBe(FindOutcome.Cold);
        harness.Store.Find(new RecordKey(0, 0, "key6"u8), null, out _, out ColdRead? late).ShouldBe(FindOutcome.Cold);
        early!.Run(_disk);
        for (int step = 0; step < 400; step++)
        {
            if (step is not 5 and not 6)
                harness.Put(new Name(0, 0, "key" + step), new Row(RecordFlags.None, 2, $"new {step}"));
        }
        harness.RunUntilIdle();
        late!.Run(_disk);
        harness.Store.Statistics.CompactedSegmentsTotal.ShouldBeGreaterThan(0);
        FinishRead(harness, "key5", early).ShouldStartWith("row 5 ");
        FinishRead(harness, "key6", late).ShouldStartWith("row 6 ");
    }

    [Fact]
    public void A_full_disk_refuses_puts_but_allows_reads_and_deletes_and_then_recovers()
    {
        _disk.CapacityBytes = 16 * 4096;
        StorageOptions options = StoreHarness.Small() with { ReservedSegments = 2 };
        using var harness = new StoreHarness(_disk, options);
        harness.RunUntilIdle();
        int count = 0;
        while (true)
        {
            PutOutcome outcome = harness.TryPut(new Name(0, 0, "key" + count), new Row(RecordFlags.None, 1, new string('r', 100)));
            if (outcome == PutOutcome.DiskFull)
                break;
            if (outcome == PutOutcome.Done)
                count++;
            harness.Flush();
            harness.Maintain();
        }
        count.ShouldBeGreaterThan(150);
        harness.Store.Statistics.IsDiskFull.ShouldBeTrue();
        for (int index = 0; index < count; index++)
            harness.Get(new Name(0, 0, "key" + index))!.Bytes.Length.ShouldBe(100);
        for (int index = 0; index < count; index += 2)
        {
            // A delete may have to wait for compaction, but must succeed without an operator adding space.
            int attempts = 0;
            while (harness.TryPut(new Name(0, 0, "key" + index), new Row(RecordFlags.Tombstone, 2, "")) != PutOutcome.Done)
            {
                (attempts++).ShouldBeLessThan(20);
                harness.RunUntilIdle();
            }
        }
        harness.RunUntilIdle();
        for (int index = 0; index < 50; index++)
            harness.Put(new Name(0, 0, "new" + index), new Row(RecordFlags.None, 3, new string('n', 50)));
        harness.Store.Statistics.IsDiskFull.ShouldBeFalse();
        for (int index = 0; index < count; index++)
            harness.Get(new Name(0, 0, "key" + index))!.Flags.ShouldBe(index % 2 == 0 ? RecordFlags.Tombstone : RecordFlags.None);
        harness.Flush();
        harness.Reopen();
        harness.Store.Counts(0, 0).Records.ShouldBe(count + 50);
    }

    [Fact]
    public void A_full_disk_recovers_when_space_is_freed_externally()
    {
        _disk.CapacityBytes = 8 * 4096;
        using var harness = new StoreHarness(_disk, StoreHarness.Small());
        harness.RunUntilIdle();
        PutOutcome outcome = PutOutcome.Done;
        for (int index = 0; outcome != PutOutcome.DiskFull; index++)
        {
            outcome = harness.TryPut(new Name(0, 0, "key" + index), new Row(RecordFlags.None, 1, new string('r', 100)));
            harness.Flush();
            harness.Maintain();
        }
        _disk.CapacityBytes = 100 * 4096;
        harness.RunUntilIdle();
        harness.TryPut(new Name(0, 0, "more"), new Row(RecordFlags.None, 1, new string('r', 100))).ShouldBe(PutOutcome.Done);
    }

    [Fact]
    public void A_store_opens_and_serves_reads_on_a_full_disk()
    {
        var first = new StoreHarness(_disk, StoreHarness.Small() with { ReservedSegments = 0 });
        first.Put(new Name(0, 0, "a"), new Row(RecordFlags.None, 1, "1"));
        first.Flush();
        first.CloseClean();
        _disk.CapacityBytes = 0;
        using var harness = new StoreHarness(_disk, first.Options);
        harness.Get(new Name(0, 0, "a"))!.Bytes.ShouldBe("1");
        harness.TryPut(new Name(0, 0, "b"), new Row(RecordFlags.None, 1, "1")).ShouldBe(PutOutcome.DiskFull);
        _disk.CapacityBytes = 1 << 20;
        harness.RunUntilIdle();
        harness.TryPut(new Name(0, 0, "b"), new Row(RecordFlags.None, 1, "1")).ShouldBe(PutOutcome.Done);
    }

    /// <summary>
    /// FLUSHDB drops whole partitions. Their memory is freed in steps, so that other requests can run in between.
    /// </summary>
    [Fact]
    public void In_memory_mode_a_dropped_partition_is_freed_incrementally()
    {
        const int keys = 20_000, entriesPerStep = 4_096;
        using var harness = new StoreHarness(_disk, StoreHarness.Small(1 << 16) with { Mode = StorageMode.Memory });
        for (int key = 0; key < keys; key++)
            harness.Put(new Name(0, 0, "key" + key), new Row(RecordFlags.None, 1, "row"));
        harness.Maintain();
        harness.Drop(0, 0);
        harness.Store.Counts(0, 0).Records.ShouldBe(0);
        harness.Maintain().ShouldBeGreaterThan(keys / entriesPerStep);
        harness.Store.Statistics.ResidentBytes.ShouldBeLessThan(2 << 16);
    }

    [Fact]
    public void Memory_mode_touches_no_disk()
    {
        using var harness = new StoreHarness(_disk, StoreHarness.Small() with { Mode = StorageMode.Memory });
        for (int step = 0; step < 2_000; step++)
        {
            harness.Put(new Name(0, 0, "key" + step), new Row(RecordFlags.None, (UInt128)step, $"row {step} " + new string('r', 50)));
            harness.Maintain();
        }
        harness.Store.Counts(0, 0).Records.ShouldBe(2_000);
        harness.Scan(0, 0, 10, out _).Count.ShouldBe(2_000);
        harness.Store.WrittenOffset.ShouldBe(harness.Store.AppendedOffset);
        harness.Store.DurableOffset.ShouldBe(harness.Store.AppendedOffset);
        harness.Store.BeginFlush(harness.Now).ShouldBeNull();
        harness.Store.BeginWrite().ShouldBeNull();
        _disk.List().ShouldBeEmpty();
    }

    [Fact]
    public void Delete_records_do_not_accumulate_behind_a_segment_that_stays_live()
    {
        using var harness = new StoreHarness(_disk, StoreHarness.Small());
        for (int step = 0; step < 60; step++)
            harness.Put(new Name(0, 0, "stays" + step), new Row(RecordFlags.None, 1, new string('r', 60)));
        for (int round = 0; round < 40; round++)
        {
            for (int step = 0; step < 40; step++)
                harness.Put(new Name(0, 1, $"goes{round}.{step}"), new Row(RecordFlags.Tombstone, 1, ""));
            for (int step = 0; step < 40; step++)
                harness.Forget(new Name(0, 1, $"goes{round}.{step}"));
            harness.RunUntilIdle();
        }
        harness.Store.Statistics.DiskBytes.ShouldBeLessThan(24 * 4096);
        harness.Reopen();
        harness.Store.Counts(0, 0).Records.ShouldBe(60);
        harness.Store.Counts(0, 1).Records.ShouldBe(0);
    }

    [Fact]
    public void Many_starts_do_not_leave_many_segments()
    {
        var harness = new StoreHarness(_disk, StoreHarness.Small(8192));
        for (int start = 0; start < 40; start++)
        {
            harness.Put(new Name(0, 0, "key" + start), new Row(RecordFlags.None, 1, "row"));
            harness.RunUntilIdle();
            harness.CloseClean();
            harness.Open();
        }
        harness.RunUntilIdle();
        harness.Store.Statistics.Segments.ShouldBeLessThan(14);
        harness.Store.Counts(0, 0).Records.ShouldBe(40);
        harness.Dispose();
    }

    private static void ReadAndWrite(ShardStore store, byte[][] keys, byte[] row)
    {
        foreach (byte[] key in keys)
        {
            var name = new RecordKey(0, 3, key);
            RecordPrefetch prefetch = default;
            store.Prefetch(name, RecordUse.Write, ref prefetch);
            store.FinishPrefetch(new Span<RecordPrefetch>(ref prefetch));
            store.Find(name, null, out RecordView view, out _);
            if (store.Put(name, view.Location, RecordFlags.None, 1, row) != PutOutcome.Done)
                throw new InvalidOperationException("The segment is too small for this test.");
        }
    }

    private static string FinishRead(StoreHarness harness, string key, ColdRead? cold)
    {
        for (int attempt = 0; attempt < 10; attempt++)
        {
            if (harness.Store.Find(new RecordKey(0, 0, StoreHarness.Bytes(key)), cold, out RecordView view, out cold) == FindOutcome.Found)
                return StoreHarness.Text(view.Row);
            cold!.Run(harness.Disk);
        }
        throw new InvalidOperationException("The read never ends.");
    }
}
