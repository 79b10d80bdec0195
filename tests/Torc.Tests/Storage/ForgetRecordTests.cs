using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Storage;

/// <summary>A Forget record stays as long as a segment may hold a record of its key, and not much longer.</summary>
public sealed class ForgetRecordTests : IDisposable
{
    private const int SegmentBytes = 16 << 10;
    private const string FirstSegment = "segment-0000000000000001.torc";
    private const int ColdKeys = 8_000;

    private static readonly Name Key = new(0, 0, "key");

    private readonly CrashableDisk _disk = new();
    private readonly StoreHarness _harness;
    private int _keys;

    public ForgetRecordTests() => _harness = new StoreHarness(_disk, StoreHarness.Small(SegmentBytes));

    private long DiskBytes => _disk.List().Sum(static file => file.Length);

    public void Dispose() => _harness.Dispose();

    [Theory]
    [InlineData(100)]
    [InlineData(1_000)] // long enough to be logged as edits
    public void Old_data_does_not_retain_the_removals_of_short_lived_keys(int rowBytes)
    {
        const int keys = 10_000;
        WriteColdKeys();
        Churn(500, rowBytes);
        long before = DiskBytes;

        Churn(keys, rowBytes);

        ((DiskBytes - before) / keys).ShouldBeLessThan(10); // a Forget record and its index entry take about 100 bytes
        _harness.Reopen();
        _harness.Report.Records.ShouldBe(ColdKeys);
    }

    [Fact]
    public void Old_data_is_not_copied_for_the_removals_of_short_lived_keys()
    {
        WriteColdKeys();

        Churn(20_000, rowBytes: 8, lastingOneIn: 2_000);

        _disk.List().ShouldContain(static file => file.Name == FirstSegment);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_key_stays_removed_while_its_first_segment_exists(bool restarts)
    {
        _harness.Put(Key, RowOf(1));
        WriteColdKeys();
        if (restarts)
            _harness.Reopen();
        _harness.Put(Key, RowOf(2));
        Churn(500);

        _harness.Forget(Key);

        StaysRemoved();
    }

    [Fact]
    public void A_key_that_was_inserted_again_stays_removed()
    {
        _harness.Put(Key, RowOf(1));
        WriteColdKeys();
        _harness.Forget(Key);
        _harness.Put(Key, RowOf(2));

        _harness.Forget(Key);

        StaysRemoved();
    }

    [Fact]
    public void A_key_that_was_overwritten_while_it_was_unreadable_stays_removed()
    {
        _harness.Put(Key, RowOf(1));
        WriteColdKeys();
        _harness.CloseClean();
        _harness.Options = _harness.Options with { ResidentBytesMax = 4 * SegmentBytes };
        _harness.Open();
        _disk.FailReads(FirstSegment, 64, 100);
        _harness.Find(Key, out _).ShouldBe(FindOutcome.Damaged);
        _harness.TryPut(Key, RowOf(2)).ShouldBe(PutOutcome.Done);
        _disk.HealReads();

        _harness.Forget(Key);

        StaysRemoved();
    }

    [Fact]
    public void A_key_that_one_recovery_could_not_read_stays_removed()
    {
        _harness.Put(Key, RowOf(1));
        WriteColdKeys();
        _harness.CloseClean();
        _disk.Delete("hint-0000000000000001.torc");
        _disk.FailReads(FirstSegment, 64, 100);
        _harness.Open();
        _disk.HealReads();
        _harness.Get(Key).ShouldBeNull();
        _harness.Put(Key, RowOf(2));

        _harness.Forget(Key);

        Churn(2_000);
        _harness.Reopen();
        _harness.Get(Key).ShouldBeNull();
    }

    /// <summary>Bursts of lasting keys leave segments that are never compacted between those that are.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void No_removed_key_returns_after_a_crash(ulong seed)
    {
        var random = new SeededRandom(seed);
        var model = new SortedDictionary<Name, Row>();
        for (int step = 1; step <= 12_000; step++)
        {
            bool isLasting = step / 200 % 4 == 0 && random.Below(10) > 0;
            var name = new Name(0, 0, isLasting ? $"lasting{step}" : $"key{(step / 8) + random.Below(60)}");
            if (!isLasting && random.Below(3) == 0 && model.Remove(name))
                _harness.Forget(name);
            else
                _harness.Put(name, model[name] = RowOf(step, name.Key[^1] == '0' ? 1_000 : 100));
            if (step % 10 == 0)
                Step();
            if (step % 3_000 > 0)
                continue;
            _harness.RunUntilIdle();
            _harness.Reopen(((CrashableDisk)_harness.Disk).CrashClone(random, CrashOptions.Draw(random)));
            _harness.ScanAll(1, 1, 1_000).ShouldBe(model);
        }
    }

    private static Row RowOf(int version, int bytes = 100) =>
        new(RecordFlags.None, (UInt128)version, $"{version}".PadRight(bytes, 'v'));

    private void StaysRemoved()
    {
        Churn(2_000);
        _disk.List().ShouldContain(static file => file.Name == FirstSegment);
        _harness.Reopen();
        _harness.Get(Key).ShouldBeNull();
    }

    private void WriteColdKeys()
    {
        for (int key = 0; key < ColdKeys; key++)
            _harness.Put(new Name(0, 1, $"cold{key}"), RowOf(1, 400));
        _harness.RunUntilIdle();
    }

    /// <summary>Writes keys that are renewed, deleted and forgotten, each step some records after the last.</summary>
    private void Churn(int keys, int rowBytes = 100, int lastingOneIn = int.MaxValue)
    {
        const int renewedAfter = 3, deletedAfter = 20, forgottenAfter = 60;
        for (int step = 0; step < keys + forgottenAfter; step++)
        {
            if ((step + 1) % lastingOneIn == 0)
                _harness.Put(new Name(0, 1, $"lasting{step}"), RowOf(1));
            if (NameAt(step) is { } added)
                _harness.Put(added, RowOf(1, rowBytes));
            if (NameAt(step - renewedAfter) is { } renewed)
                _harness.Put(renewed, RowOf(2, rowBytes));
            if (NameAt(step - deletedAfter) is { } deleted)
                _harness.Put(deleted, new Row(RecordFlags.Tombstone, 3, "t"));
            if (NameAt(step - forgottenAfter) is { } forgotten)
                _harness.Forget(forgotten);
            if (step % 10 == 0)
                Step();
        }
        _keys += keys;
        _harness.RunUntilIdle();

        Name? NameAt(int step) => step >= 0 && step < keys ? new Name(0, 0, $"short{_keys + step}") : null;
    }

    private void Step()
    {
        _harness.Advance(100);
        _harness.Flush();
        _harness.Maintain();
    }
}
