using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Tests.Storage.Large;

namespace Torc.Tests.Storage.Edits;

/// <summary>Tests rows that the log stores as one full record followed by edits (deltas).</summary>
public sealed class EditedRowsTests : IDisposable
{
    private static readonly Name Large = new(0, 0, "large");
    private readonly StoreHarness _harness = new(new CrashableDisk(), StoreHarness.Small() with { EditedRowBytesMin = 64 });
    private int _version;

    [Fact]
    public void Updating_a_large_row_appends_only_a_delta()
    {
        PutLarge("first");
        long before = _harness.Store.AppendedOffset;
        Row changed = PutLarge("other");
        (_harness.Store.AppendedOffset - before).ShouldBeLessThan(120);
        _harness.Get(Large).ShouldBe(changed);
        _harness.Flush();
        _harness.Reopen();
        _harness.Get(Large).ShouldBe(changed);
    }

    [Fact]
    public void The_base_segment_of_edits_is_kept_until_the_row_is_rewritten_in_full()
    {
        PutLarge("first");
        Row changed = PutLarge("other");
        WriteOther(bytes: 3 * 4096);
        _harness.Maintain();
        _harness.Flush();
        _harness.Reopen();
        _harness.Get(Large).ShouldBe(changed);

        changed = PutLarge("third");
        _harness.RunUntilIdle();
        string[] left = [.. _harness.Disk.List().Select(static file => file.Name)];
        left.ShouldNotContain("segment-0000000000000001.torc");
        _harness.Reopen();
        _harness.Get(Large).ShouldBe(changed);
    }

    /// <summary>The segment with the full record has no space left for the first edit.</summary>
    [Fact]
    public void The_base_segment_is_kept_when_the_edit_is_in_the_next_segment()
    {
        PutLarge("first");
        for (int version = 0; _harness.Store.AppendedOffset % 4096 < 3980; version++)
            _harness.Put(new Name(0, 0, "other"), new Row(RecordFlags.None, (UInt128)(ulong)++_version, "x"));
        Row changed = PutLarge("other");
        (_harness.Store.AppendedOffset % 4096).ShouldBeLessThan(300);
        _harness.Store.Statistics.EditsTotal.ShouldBe(1);
        WriteOther(bytes: 3 * 4096);
        _harness.Maintain();
        _harness.Flush();
        _harness.Reopen();
        _harness.Get(Large).ShouldBe(changed);
    }

    [Fact]
    public void Rows_are_written_in_full_while_the_log_must_stay_readable_by_an_older_version()
    {
        _harness.Options = _harness.Options with { SupportsEditRecords = false };
        _harness.Reopen();
        PutLarge("first");
        PutLarge("other");
        _harness.Store.AllowEdits();
        PutLarge("third");
        _harness.Store.Statistics.EditsTotal.ShouldBe(0, "the segment has the old format");
        WriteOther(bytes: 2 * 4096);
        PutLarge("third");
        PutLarge("fifth");
        _harness.Store.Statistics.EditsTotal.ShouldBe(1);
    }

    [Fact]
    public void Under_continuous_writes_edited_rows_are_rewritten_and_old_segments_are_freed()
    {
        for (int round = 0; round < 200; round++)
        {
            PutLarge($"{round:00000}");
            WriteOther(bytes: 400);
            _harness.Advance(1);
            _harness.Flush();
            _harness.Maintain();
            _harness.Store.Statistics.Segments.ShouldBeLessThan(16);
        }
        _harness.Store.Statistics.EditsTotal.ShouldBeGreaterThan(100);
    }

    /// <summary>
    /// Compaction takes several steps, and a row in its segment may be edited between any two of them. The test
    /// converts the row to an in-memory object (<c>Enlarge</c>), because only such rows can get edits while their full
    /// record is in an old segment.
    /// </summary>
    [Fact]
    public void A_segment_is_kept_if_one_of_its_rows_is_edited_during_compaction()
    {
        for (int steps = 0; steps < 12; steps++)
        {
            using var harness = new StoreHarness(new CrashableDisk(), StoreHarness.Small() with
            {
                EditedRowBytesMin = 64,
                MaintenanceStepBytes = 1024,
                LargeRows = new LargeText.Maker(),
            });
            harness.Store.AllowEdits();
            WriteOther(harness, bytes: 2 * 4096);
            harness.Put(Large, new Row(RecordFlags.None, 1, new string('a', 800)));
            WriteOther(harness, bytes: 3 * 4096);
            harness.Flush();
            harness.Maintain(steps);

            harness.Enlarge(Large);
            var changed = new Row(RecordFlags.None, 2, new string('a', 700) + "b" + new string('a', 99));
            harness.Put(Large, changed);
            for (int round = 0; round < 40; round++)
            {
                harness.Advance(10);
                harness.Flush();
                harness.Maintain();
            }
            harness.Reopen();
            harness.Get(Large).ShouldBe(changed, $"after {steps} steps");
        }
    }

    public void Dispose() => _harness.Dispose();

    private Row PutLarge(string word)
    {
        var row = new Row(RecordFlags.None, (UInt128)(ulong)++_version, new string('a', 400) + word + new string('b', 400));
        _harness.Put(Large, row);
        return row;
    }

    private void WriteOther(int bytes) => WriteOther(_harness, bytes);

    private void WriteOther(StoreHarness harness, int bytes)
    {
        for (int written = 0; written < bytes; written += 80)
            harness.Put(new Name(0, 0, "other"), new Row(RecordFlags.None, (UInt128)(ulong)++_version, new string('x', 40)));
    }
}
