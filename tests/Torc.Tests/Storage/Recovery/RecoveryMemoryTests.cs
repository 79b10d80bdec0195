using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Storage.Eviction;
using Torc.Storage.Memory;

namespace Torc.Tests.Storage.Recovery;

/// <summary>
/// Recovery and the writing of hint files (per-segment key indexes) must use a bounded amount of memory, however many
/// records the log has.
/// </summary>
public sealed class RecoveryMemoryTests
{
    private const int Partitions = 16;

    private readonly CrashableDisk _disk = new();
    private readonly SortedDictionary<Name, Row> _expected = [];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_log_whose_indexes_exceed_the_limit_is_recovered_within_it(bool hasHints)
    {
        const int SegmentBytes = 128 << 10;
        StorageOptions options = StoreHarness.Small(SegmentBytes) with { RecoveryBytesMax = 512 << 10 };
        using var harness = new StoreHarness(_disk, options);
        Write(harness, 50_000);
        harness.CloseClean();
        foreach (DiskFileInfo hint in Hints().Where(_ => !hasHints))
            _disk.Delete(hint.Name);

        NativeMemoryCounter.TakePeak();
        harness.Open();

        long temporaryBytes = NativeMemoryCounter.TakePeak() - NativeMemoryCounter.BytesOfThread;
        temporaryBytes.ShouldBeLessThan(options.RecoveryBytesMax + (4 * SegmentBytes));
        harness.Report.Damages.ShouldBeEmpty();
        harness.ScanAll(1, Partitions, 1_000).SequenceEqual(_expected).ShouldBeTrue();
    }

    [Fact]
    public void A_damaged_log_recovers_the_same_records_with_and_without_a_limit()
    {
        using (var writer = new StoreHarness(_disk, StoreHarness.Small()))
        {
            Write(writer, 600);
            writer.CloseClean();
        }
        foreach (DiskFileInfo hint in Hints().Where(static (_, index) => index % 2 == 0))
        {
            _disk.Delete(hint.Name);
            _disk.FlipBits(hint.Name.Replace("hint", "segment"), 100, 3_000, 2, new SeededRandom((ulong)hint.Length));
        }

        using var unlimited = new StoreHarness(_disk.CrashClone(new SeededRandom(1), new()), StoreHarness.Small());
        using var limited = new StoreHarness(_disk, StoreHarness.Small() with { RecoveryBytesMax = 2_000 });

        limited.Report.Damages.ShouldNotBeEmpty();
        limited.Report.Damages.ShouldBe(unlimited.Report.Damages);
        limited.ScanAll(1, Partitions, 100).ShouldBe(unlimited.ScanAll(1, Partitions, 100));
    }

    [Fact]
    public void A_segment_of_small_records_gets_its_hint_file_under_a_low_memory_limit()
    {
        const int SegmentBytes = 4 << 20;
        using var harness = new StoreHarness(_disk, StoreHarness.Small(SegmentBytes) with { ReservedSegments = 0 });
        harness.Store.Cache.Configure(16 << 20, new EvictionRule(EvictionOrder.Never, false, 1), harness.Now);

        Write(harness, 100_000);

        Hints().ShouldHaveSingleItem().Length.ShouldBeGreaterThan(3 << 20);
        harness.CloseClean();
        harness.Open();
        harness.Report.SegmentsScanned.ShouldBe(2, "only the active and the next segment");
        harness.ScanAll(1, Partitions, 1_000).SequenceEqual(_expected).ShouldBeTrue();
    }

    [Theory]
    [InlineData(32 << 10, false)]
    [InlineData(1 << 20, true)]
    public void Warm_up_after_a_start_loads_segments_only_up_to_its_memory_limit(int bytesMax, bool loadsAll)
    {
        using var harness = new StoreHarness(_disk, StoreHarness.Small());
        Write(harness, 2_000);
        harness.CloseClean();
        harness.Open();

        harness.Store.Cache.LimitPreloading(bytesMax);
        harness.Store.Cache.Configure(1 << 20, new EvictionRule(EvictionOrder.Never, false, 1), harness.Now);
        harness.RunUntilIdle();

        StoreStatistics statistics = harness.Store.Statistics;
        statistics.ResidentBytes.ShouldBeLessThan(bytesMax);
        (statistics.SegmentsResident == statistics.Segments).ShouldBe(loadsAll);
    }

    private List<DiskFileInfo> Hints() =>
        [.. _disk.List().Where(static file => file.Name.StartsWith("hint", StringComparison.Ordinal))];

    private void Write(StoreHarness harness, int operations)
    {
        var random = new SeededRandom(1);
        for (int operation = 1; operation <= operations; operation++)
        {
            int key = random.Below(4 * operations);
            var name = new Name(0, (ushort)(key % Partitions), $"key:{key}");
            if (_expected.ContainsKey(name) && random.Chance(0.5))
            {
                harness.Forget(name);
                _expected.Remove(name);
                continue;
            }
            _expected[name] = new Row(RecordFlags.None, (UInt128)operation, $"{operation}");
            harness.Put(name, _expected[name]);
        }
        harness.RunUntilIdle();
    }
}
