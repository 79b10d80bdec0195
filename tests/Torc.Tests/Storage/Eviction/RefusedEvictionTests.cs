using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Eviction;
using Torc.Tests.Storage.Large;

namespace Torc.Tests.Storage.Eviction;

/// <summary>A node may refuse to evict keys for a long time, such as those of a partition that it has left.</summary>
public sealed class RefusedEvictionTests : IKeyOwner
{
    private const int Keys = 1_000;
    private const long LimitBytes = 44 << 10;
    private static readonly Row Value = new(RecordFlags.None, 1u, new string('x', 200));

    [Fact]
    public void A_store_with_files_leaves_keys_on_disk_if_none_can_be_evicted()
    {
        using var harness = new StoreHarness(new CrashableDisk(), StoreHarness.Small(8 << 20));
        StoreCache cache = harness.Store.Cache;
        for (int key = 0; key < Keys; key++)
            harness.Put(NameOf(key), Value);

        Sweep(harness, turns: 500);

        cache.UsedBytes.ShouldBeLessThanOrEqualTo(LimitBytes);
        for (int key = 0; key < Keys; key++)
            harness.Get(NameOf(key)).ShouldBe(Value);
    }

    [Theory]
    [InlineData(true, RecordFlags.Tombstone)] // the policy protects the large row
    [InlineData(false, RecordFlags.None)] // the owner refuses all keys
    public void Copying_stops_and_writes_resume_if_a_large_row_exceeds_the_limit(bool requiresExpiry, RecordFlags flags)
    {
        using var harness = new StoreHarness(
            new CrashableDisk(), StoreHarness.Small(1 << 20) with { LargeRows = new LargeText.Maker() });
        StoreCache cache = harness.Store.Cache;
        harness.Put(NameOf(0), new Row(RecordFlags.None, 1u, new string('x', 100_000)));
        harness.Enlarge(NameOf(0));
        Sweep(harness, turns: 5, requiresExpiry);
        for (int key = 1; key <= 2; key++) // enough to make further writes wait for the sweep
            harness.Put(NameOf(key), new Row(flags, 1u, new string('x', 900)));
        Sweep(harness, turns: 200, requiresExpiry);
        long copiedBytes = cache.CopiedBytesTotal;

        Sweep(harness, turns: 10, requiresExpiry);

        cache.LargeBytes.ShouldBeGreaterThan(LimitBytes);
        cache.CopiedBytesTotal.ShouldBe(copiedBytes);
        harness.TryPut(NameOf(3), Value).ShouldBe(PutOutcome.Done);
    }

    /// <summary>
    /// The sweep copies tombstones and refused keys, which leaves garbage among the keys that stay on disk.
    /// Compacting that garbage brings those keys into memory, and so causes another sweep.
    /// </summary>
    [Theory]
    [InlineData(0.5, true, false)]
    [InlineData(0.7, true, false)]
    [InlineData(0.9, true, false)]
    [InlineData(0.5, false, false)]
    [InlineData(0.5, true, true)]
    public void The_sweep_and_compaction_stop_in_an_idle_store(double liveRatioMax, bool requiresExpiry, bool isFull)
    {
        Row tombstone = Value with { Flags = RecordFlags.Tombstone };
        for (ulong seed = 1; seed <= 20; seed++)
        {
            var random = new SeededRandom(seed);
            double tombstoneShare = random.NextDouble();
            var disk = new CrashableDisk();
            using var harness = new StoreHarness(
                disk, StoreHarness.Small(32 << 10) with { CompactionLiveRatioMax = liveRatioMax });
            for (int key = 0; key < Keys; key++)
                harness.Put(NameOf(key), random.Chance(tombstoneShare) ? tombstone : Value);
            if (isFull)
                disk.CapacityBytes -= disk.FreeBytes;
            SweepAndCompact(harness, turns: 5_000, requiresExpiry);
            long appended = harness.Store.AppendedOffset;

            SweepAndCompact(harness, turns: 100, requiresExpiry);

            harness.Store.AppendedOffset.ShouldBe(appended, $"seed {seed}");
            harness.Store.Cache.UsedBytes.ShouldBeLessThanOrEqualTo(LimitBytes);
            harness.ScanAll(keyspaces: 1, partitions: 1, budget: 64).Count.ShouldBe(Keys);
        }
    }

    long IKeyOwner.MsToLive(Unsigned128 version, ReadOnlySpan<byte> row) => long.MaxValue;

    bool IKeyOwner.TryEvict(in RecordKey key) => false;

    private static Name NameOf(int key) => new(0, 0, $"key{key}");

    private void SweepAndCompact(StoreHarness harness, int turns, bool requiresExpiry)
    {
        for (int turn = 0; turn < turns; turn++)
        {
            harness.Advance(20);
            Sweep(harness, turns: 1, requiresExpiry);
            harness.Maintain(stepsMax: 2);
        }
    }

    private void Sweep(StoreHarness harness, int turns, bool requiresExpiry = false)
    {
        var rule = new EvictionRule(EvictionOrder.Recency, requiresExpiry, EvictableKeyspaceCount: 1);
        for (int turn = 0; turn < turns; turn++)
        {
            harness.Flush();
            harness.Store.Cache.Configure(LimitBytes, rule, harness.Now);
            harness.Store.Cache.MakeRoom(this);
        }
    }
}
