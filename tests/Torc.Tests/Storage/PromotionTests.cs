using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Storage;

/// <summary>
/// Tests promotion, which copies frequently read records to the in-memory end of the log when the data is several times
/// larger than the memory budget.
/// </summary>
public sealed class PromotionTests : IDisposable
{
    private const int SegmentBytes = 64 << 10;
    private const int ResidentSegments = 8;
    private const int Keys = 8_000; // At about 160 bytes per key, this fills about twenty segments.

    private readonly StoreHarness _harness = new(new CrashableDisk(), StoreHarness.Small(SegmentBytes) with
    {
        ResidentBytesMax = ResidentSegments * SegmentBytes,
        CompactionLiveRatioMax = 0.3,
    });

    public void Dispose() => _harness.Dispose();

    [Fact]
    public void A_record_is_promoted_to_memory_on_its_second_disk_read()
    {
        Load();
        ReadsFromDisk("key0").ShouldBeTrue();
        ReadsFromDisk("key1").ShouldBeTrue();
        ReadsFromDisk("key0").ShouldBeTrue();
        ReadsFromDisk("key0").ShouldBeFalse();
        ReadsFromDisk("key2").ShouldBeTrue();
        _harness.Store.Statistics.PromotedRecordsTotal.ShouldBe(1);
        _harness.Store.Counts(0, 0).Records.ShouldBe(Keys);
    }

    [Fact]
    public void A_long_record_is_promoted_too()
    {
        _harness.Put(new Name(0, 0, "bitmap"), new Row(RecordFlags.None, 1, new string('b', SegmentBytes / 20)));
        Load();

        ReadsFromDisk("bitmap").ShouldBeTrue();
        ReadsFromDisk("bitmap").ShouldBeTrue();
        ReadsFromDisk("bitmap").ShouldBeFalse();
    }

    [Fact]
    public void A_promoted_record_survives_a_crash_before_its_new_copy_is_flushed()
    {
        Load();
        long durable = _harness.Store.DurableOffset;
        ReadsFromDisk("key0");
        ReadsFromDisk("key0");
        _harness.Store.AppendedOffset.ShouldBeGreaterThan(durable);
        _harness.Reopen();
        _harness.Get(new Name(0, 0, "key0"))!.Bytes.ShouldStartWith("row 0 ");
        _harness.Store.Counts(0, 0).Records.ShouldBe(Keys);
    }

    [Fact]
    public void A_put_replaces_a_record_that_its_own_lookup_promoted()
    {
        Load();
        ReadsFromDisk("key0");
        _harness.Put(new Name(0, 0, "key0"), new Row(RecordFlags.None, 2, "new"));
        _harness.Store.Statistics.PromotedRecordsTotal.ShouldBe(1);
        _harness.Get(new Name(0, 0, "key0"))!.Bytes.ShouldBe("new");
        _harness.Store.Counts(0, 0).Records.ShouldBe(Keys);
    }

    [Fact]
    public void Recently_read_records_stay_in_memory_when_their_segment_is_evicted()
    {
        for (int step = 0; step < Keys; step++)
        {
            Put(step);
            for (int hot = 0; hot < 20 && hot < step; hot++)
                ReadsFromDisk("key" + hot).ShouldBeFalse($"key{hot} after {step}");
        }
        StoreStatistics statistics = _harness.Store.Statistics;
        statistics.EvictedSegmentsTotal.ShouldBeGreaterThan(5);
        statistics.PromotedRecordsTotal.ShouldBeGreaterThan(19);
        statistics.ResidentBytes.ShouldBeLessThanOrEqualTo((ResidentSegments + 2) * SegmentBytes);
    }

    [Fact]
    public void Skewed_reads_of_data_larger_than_memory_are_mostly_served_from_memory()
    {
        Load();
        var random = new SeededRandom(5);
        int cold = 0;
        const int Reads = 60_000, WarmUpReads = 30_000;
        for (int read = 0; read < Reads; read++)
        {
            // The fourth power sends half of the reads to a sixteenth of the keys.
            double skewed = Math.Pow(random.NextDouble(), 4);
            bool isCold = ReadsFromDisk("key" + (int)(skewed * Keys));
            if (read >= WarmUpReads && isCold)
                cold++;
            if (read % 50 == 0)
                _harness.Maintain(4);
            if (read % 500 == 0)
                _harness.Flush();
        }
        cold.ShouldBeLessThan((Reads - WarmUpReads) / 3);
        _harness.Store.Statistics.ResidentBytes.ShouldBeLessThanOrEqualTo((ResidentSegments + 2) * SegmentBytes);
        for (int key = 0; key < Keys; key += 7)
            _harness.Get(new Name(0, 0, "key" + key))!.Bytes.ShouldStartWith($"row {key} ");
    }

    private void Load()
    {
        for (int step = 0; step < Keys; step++)
            Put(step);
        _harness.RunUntilIdle();
    }

    private void Put(int step)
    {
        _harness.Put(new Name(0, 0, "key" + step), new Row(RecordFlags.None, 1, $"row {step} " + new string('r', 110)));
        if (step % 16 != 0)
            return;
        _harness.Advance(1);
        _harness.Flush();
        _harness.Maintain(4);
    }

    private bool ReadsFromDisk(string key)
    {
        long before = _harness.Store.Statistics.ColdReadsTotal;
        _harness.Get(new Name(0, 0, key)).ShouldNotBeNull();
        return _harness.Store.Statistics.ColdReadsTotal > before;
    }
}
