using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Eviction;
using Torc.Storage.Segments;

namespace Torc.Tests.Storage.Eviction;

/// <summary>
/// A segment marks its overwritten (dead) records in memory, so that compaction can skip them. Under a memory limit,
/// the memory for these marks must not grow with the log.
/// </summary>
public sealed class DeadMarkTests : IKeyOwner
{
    private const int SegmentBytes = 16 << 10;
    private const int Keys = 2_000;
    private const long LimitBytes = 128 << 10;

    [Fact]
    public void Segments_on_disk_have_no_marks_under_a_limit_and_are_still_compacted()
    {
        using var harness = new StoreHarness(new CrashableDisk(), StoreHarness.Small(SegmentBytes));
        for (int key = 0; key < Keys; key++)
            Put(harness, key, version: 1, limitBytes: 0);
        harness.Find(NameOf(0), out _, out RecordLocation place);
        Segment first = place.Segment!;
        Put(harness, 0, version: 2, limitBytes: 0);
        HasMarks(first).ShouldBeTrue();

        for (int key = Keys / 2; key < Keys; key++)
            Put(harness, key, version: 2, LimitBytes);
        first.IsResident.ShouldBeFalse();
        HasMarks(first).ShouldBeFalse();
        harness.Put(NameOf(1), RowOf(version: 2));
        HasMarks(first).ShouldBeFalse();

        for (int key = 3; key < Keys / 2; key++)
            Put(harness, key, version: 2, LimitBytes);
        harness.RunUntilIdle();
        harness.Store.ListSegments().ShouldNotContain(extent => extent.Sequence == first.Sequence);
        for (int key = 0; key < Keys; key++)
            harness.Get(NameOf(key)).ShouldBe(RowOf(key == 2 ? 1u : 2u));
    }

    long IKeyOwner.MsToLive(Unsigned128 version, ReadOnlySpan<byte> row) => long.MaxValue;

    bool IKeyOwner.TryEvict(in RecordKey key) => false;

    private static Name NameOf(int key) => new(0, 0, $"key{key}");

    private static Row RowOf(uint version) => new(RecordFlags.None, version, new string('x', 200));

    private static bool HasMarks(Segment segment) => Enumerable.Range(0, SegmentBytes).Any(segment.IsKnownDead);

    private void Put(StoreHarness harness, int key, uint version, long limitBytes)
    {
        harness.Store.Cache.Configure(limitBytes, new EvictionRule(EvictionOrder.Never, false, 1), harness.Now);
        harness.Store.Cache.MakeRoom(this);
        harness.Put(NameOf(key), RowOf(version));
        harness.Flush();
        harness.Maintain(3);
    }
}
