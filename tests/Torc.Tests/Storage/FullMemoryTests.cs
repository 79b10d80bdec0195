using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Storage;

/// <summary>
/// Tests a memory-only store at its memory limit. It must refuse writes that do not fit, and lose no data.
/// </summary>
public sealed class FullMemoryTests
{
    private const int SegmentBytes = 4096;
    private const int BudgetBytes = 64 * SegmentBytes;
    private const int PutsMax = 100_000;
    private readonly SortedDictionary<Name, Row> _expected = [];

    public static TheoryData<int, int> Sizes => new()
    {
        { SegmentBytes, 0 },
        { SegmentBytes, 3 },
        { SegmentBytes, 1_500 },
        { 4 * BudgetBytes, 100 }, // A single segment is larger than the whole budget.
    };

    [Theory]
    [MemberData(nameof(Sizes))]
    public void Writes_that_do_not_fit_are_refused_and_deletes_free_memory(int segmentBytes, int rowLength)
    {
        using StoreHarness harness = Open(segmentBytes);
        string row = new('r', rowLength);
        int count = Fill(harness, "first", row);
        harness.Store.IsMemoryFull.ShouldBeTrue();
        (count * (long)(RecordBytes + rowLength)).ShouldBeGreaterThan(BudgetBytes * 7 / 10);
        Compare(harness);

        Name[] gone = [.. _expected.Keys.Where(static (_, index) => index % 2 == 0)];
        foreach (Name name in gone)
        {
            harness.Forget(name);
            _expected.Remove(name);
        }
        Fill(harness, "second", row).ShouldBeGreaterThan(count / 3);
        Compare(harness);
        harness.Store.Statistics.ResidentBytes.ShouldBeLessThanOrEqualTo(BudgetBytes);
    }

    [Fact]
    public void Overwrites_that_need_no_extra_memory_succeed_when_memory_is_full()
    {
        using StoreHarness harness = Open(SegmentBytes);
        Fill(harness, "key", new string('r', 100));
        var random = new SeededRandom(20_261_220);
        for (int round = 2; round < 6; round++)
        {
            foreach (Name name in (Name[])[.. _expected.Keys])
            {
                // A delete writes a tombstone, which is shorter than the row that it replaces.
                bool isDelete = random.Below(4) == 0;
                int length = Math.Min(_expected[name].Bytes.Length, isDelete ? 2 : 101 - random.Below(20 * round));
                Put(harness, name, new Row(
                    isDelete ? RecordFlags.Tombstone : RecordFlags.None, (UInt128)round, new string('a', length)))
                    .ShouldBe(PutOutcome.Done);
            }
            Compare(harness);
        }
        harness.Maintain();
        Fill(harness, "more", new string('r', 100)).ShouldBeGreaterThan(100);
        Compare(harness);
    }

    /// <summary>
    /// If a full replica refused such a write, the replicas could not converge and quorum reads of the key would fail.
    /// </summary>
    [Fact]
    public void A_write_that_other_replicas_already_have_is_accepted_when_memory_is_full()
    {
        using StoreHarness harness = Open(SegmentBytes);
        string row = new('r', 100);
        Fill(harness, "key", row);
        var key = new RecordKey(0, 0, "another"u8);
        harness.Store.Put(key, default, RecordFlags.None, 1, new byte[100]).ShouldBe(PutOutcome.MemoryFull);
        harness.Store.Put(key, default, RecordFlags.None, 1, new byte[100], WritePurpose.Replicated)
            .ShouldBe(PutOutcome.Done);
    }

    /// <summary>
    /// Tombstones may use the memory that is reserved for deletes. The node can free them only after it has stored its
    /// GC watermark ("garbage-floor"), the version up to which tombstones may be dropped, so that record must always
    /// fit.
    /// </summary>
    [Fact]
    public void An_internal_record_fits_when_tombstones_have_used_up_the_reserve()
    {
        using StoreHarness harness = Open(SegmentBytes);
        var tombstone = new Row(RecordFlags.Tombstone, 1, "");
        for (int count = 0; Put(harness, new Name(0, 0, $"key{count}"), tombstone) == PutOutcome.Done; count++)
            count.ShouldBeLessThan(PutsMax);
        harness.Store.PutMetadata(new RecordKey(0, 0, "garbage-floor"u8), new byte[25]).ShouldBe(PutOutcome.Done);
    }

    [Fact]
    public void Dropped_partitions_give_their_memory_back()
    {
        using StoreHarness harness = Open(SegmentBytes);
        int count = Fill(harness, "key", "row");
        harness.Drop(0, 0);
        _expected.Clear();
        Fill(harness, "key", "row").ShouldBeGreaterThan(count * 9 / 10);
        Compare(harness);
    }

    /// <summary>Every accepted write must be readable, in any order of operations.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Random_operations_match_a_dictionary(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        using StoreHarness harness = Open(SegmentBytes);
        int refused = 0;
        for (int step = 0; step < 30_000; step++)
        {
            var name = new Name(0, (ushort)random.Below(3), $"key{random.Below(4_000)}");
            int choice = random.Below(1_000);
            if (choice < 1)
            {
                harness.Drop(0, name.Partition);
                foreach (Name dropped in (Name[])[.. _expected.Keys.Where(key => key.Partition == name.Partition)])
                    _expected.Remove(dropped);
            }
            else if (choice < 200)
            {
                harness.Forget(name);
                _expected.Remove(name);
            }
            else
            {
                PutOutcome outcome = Put(harness, name, new Row(RecordFlags.None, (UInt128)step, new string((char)('a' + (step % 26)), random.Below(400))));
                refused += outcome == PutOutcome.MemoryFull ? 1 : 0;
            }
            if (random.Below(20) == 0)
                harness.Maintain(random.Below(5));
            if (step % 3_000 == 0)
                Compare(harness);
        }
        Compare(harness);
        refused.ShouldBeGreaterThan(100);
    }

    private const int RecordBytes = 40;

    private static StoreHarness Open(int segmentBytes) =>
        new(new CrashableDisk(), StoreHarness.Small(segmentBytes) with { Mode = StorageMode.Memory, ResidentBytesMax = BudgetBytes });

    /// <summary>Inserts keys until a write is refused, and returns the number of keys inserted.</summary>
    private int Fill(StoreHarness harness, string prefix, string row)
    {
        for (int count = 0; count < PutsMax; count++)
        {
            if (Put(harness, new Name(0, 0, $"{prefix}{count}"), new Row(RecordFlags.None, 1, row)) == PutOutcome.MemoryFull)
                return count;
        }
        throw new InvalidOperationException("The store never became full.");
    }

    /// <summary>Retries a stalled put while maintenance frees memory, as a real write does.</summary>
    private PutOutcome Put(StoreHarness harness, Name name, Row row)
    {
        PutOutcome outcome;
        int waited = 0;
        while ((outcome = harness.TryPut(name, row)) == PutOutcome.Stalled)
        {
            harness.Maintain(1);
            harness.Advance(1);
            (++waited).ShouldBeLessThan(PutsMax);
        }
        if (outcome == PutOutcome.Done)
            _expected[name] = row;
        return outcome;
    }

    private void Compare(StoreHarness harness)
    {
        SortedDictionary<Name, Row> all = harness.ScanAll(1, 3, 64);
        all.Count.ShouldBe(_expected.Count);
        foreach ((Name name, Row row) in _expected)
        {
            all[name].ShouldBe(row);
            harness.Get(name).ShouldBe(row);
        }
    }
}
