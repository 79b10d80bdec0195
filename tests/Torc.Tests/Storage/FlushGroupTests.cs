using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Tests.Hosting;

namespace Torc.Tests.Storage;

/// <summary>
/// Tests the log's written and durable offsets. A flush group is one batch of log I/O that writes, syncs or does both,
/// and a write may run concurrently with a sync.
/// </summary>
public class FlushGroupTests
{
    private const int SyncAfterMs = 1_000;
    private readonly CrashableDisk _disk = new();
    private int _puts;

    [Fact]
    public void A_write_advances_the_written_offset_and_a_sync_advances_the_durable_offset()
    {
        using StoreHarness harness = Open(Durability.EverySecond);
        ShardStore store = harness.Store;
        Put(harness);
        long written = store.WrittenOffset, durable = store.DurableOffset;
        written.ShouldBeLessThan(store.AppendedOffset);

        Complete(store, Require(store.BeginWrite()));
        store.WrittenOffset.ShouldBe(store.AppendedOffset);
        store.DurableOffset.ShouldBe(durable);
        store.BeginWrite().ShouldBeNull("nothing was appended since");
        store.BeginSync(harness.Now).ShouldBeNull("a second has not gone by");

        harness.Advance(SyncAfterMs);
        Complete(store, Require(store.BeginSync(harness.Now)));
        store.DurableOffset.ShouldBe(store.WrittenOffset);
        harness.Advance(SyncAfterMs);
        store.BeginSync(harness.Now).ShouldBeNull("nothing was written since");
    }

    [Fact]
    public void A_sync_does_not_cover_data_written_while_it_runs()
    {
        using StoreHarness harness = Open(Durability.EverySecond);
        ShardStore store = harness.Store;
        Put(harness);
        Complete(store, Require(store.BeginWrite()));
        long before = store.WrittenOffset;
        harness.Advance(SyncAfterMs);
        FlushGroup sync = store.BeginSync(harness.Now).ShouldNotBeNull();
        sync.Run(_disk);

        Name late = Put(harness);
        Complete(store, Require(store.BeginWrite()));
        store.WrittenOffset.ShouldBe(store.AppendedOffset);
        store.EndFlush(sync);
        store.DurableOffset.ShouldBe(before);
        HasAfterPowerLoss(harness, late).ShouldBeFalse();

        harness.Advance(SyncAfterMs);
        Complete(store, Require(store.BeginSync(harness.Now)));
        store.DurableOffset.ShouldBe(store.AppendedOffset);
        HasAfterPowerLoss(harness, late).ShouldBeTrue("the next sync must cover the data written during the first");
    }

    [Fact]
    public void A_sync_does_not_cover_a_write_that_was_in_progress_when_it_began()
    {
        using StoreHarness harness = Open(Durability.EverySecond);
        ShardStore store = harness.Store;
        Put(harness);
        Complete(store, Require(store.BeginWrite()));
        long before = store.WrittenOffset;
        harness.Advance(SyncAfterMs);
        Put(harness);
        FlushGroup write = store.BeginWrite().ShouldNotBeNull();
        FlushGroup sync = store.BeginSync(harness.Now).ShouldNotBeNull();
        sync.Run(_disk);
        Complete(store, write);
        store.EndFlush(sync);
        store.DurableOffset.ShouldBe(before);
        store.WrittenOffset.ShouldBe(store.AppendedOffset);
    }

    [Fact]
    public void At_most_one_write_and_one_sync_run_at_a_time()
    {
        using StoreHarness harness = Open(Durability.EverySecond);
        ShardStore store = harness.Store;
        Put(harness);
        Complete(store, Require(store.BeginWrite()));
        Put(harness);
        harness.Advance(SyncAfterMs);
        FlushGroup write = store.BeginWrite().ShouldNotBeNull();
        Put(harness);
        store.BeginWrite().ShouldBeNull();
        FlushGroup sync = store.BeginSync(harness.Now).ShouldNotBeNull();
        store.BeginSync(harness.Now).ShouldBeNull();
        store.BeginFlush(harness.Now).ShouldBeNull();
        Complete(store, write);
        store.BeginFlush(harness.Now).ShouldBeNull();
        Complete(store, sync);
        Complete(store, Require(store.BeginFlush(harness.Now)));
        store.WrittenOffset.ShouldBe(store.AppendedOffset);
    }

    [Fact]
    public void The_first_flush_after_a_start_and_the_clean_shutdown_marker_are_always_synced()
    {
        var harness = new StoreHarness(_disk, StoreHarness.Small() with { Durability = Durability.OperatingSystem });
        harness.Put(new Name(0, 0, "first"), new Row(RecordFlags.None, 1, "row"));
        harness.Store.SyncsSeparately.ShouldBeFalse();
        harness.Store.BeginWrite().ShouldBeNull();
        harness.Store.BeginSync(harness.Now).ShouldBeNull();
        harness.Flush();
        harness.Store.DurableOffset.ShouldBe(harness.Store.AppendedOffset);

        Put(harness);
        harness.Store.CloseClean().ShouldBe(PutOutcome.Done);
        harness.Store.BeginWrite().ShouldBeNull();
        harness.CloseClean();
        harness.Reopen();
        harness.Report.CleanStop.ShouldBeTrue();
        harness.Dispose();
    }

    [Fact]
    public void With_durability_always_every_write_includes_a_sync()
    {
        using StoreHarness harness = Open(Durability.Always);
        Put(harness);
        harness.Advance(SyncAfterMs);
        harness.Store.BeginWrite().ShouldBeNull();
        harness.Store.BeginSync(harness.Now).ShouldBeNull();
        harness.Flush();
        harness.Store.WrittenOffset.ShouldBe(harness.Store.AppendedOffset);
        harness.Store.DurableOffset.ShouldBe(harness.Store.AppendedOffset);
    }

    [Fact]
    public void A_write_that_hits_a_full_disk_during_a_sync_advances_no_offset_and_is_retried()
    {
        var full = new FailingDisk(_disk);
        using StoreHarness harness = Open(Durability.EverySecond, full);
        ShardStore store = harness.Store;
        Put(harness);
        Complete(store, Require(store.BeginWrite()));
        long before = store.WrittenOffset;
        Name refused = Put(harness);
        harness.Advance(SyncAfterMs);
        FlushGroup sync = store.BeginSync(harness.Now).ShouldNotBeNull();
        FlushGroup write = store.BeginWrite().ShouldNotBeNull();
        full.FillUp();
        Complete(store, write);
        store.WrittenOffset.ShouldBe(before);
        Complete(store, sync);
        store.DurableOffset.ShouldBe(before);
        store.Statistics.IsDiskFull.ShouldBeTrue();

        full.MakeSpace();
        Complete(store, Require(store.BeginWrite()));
        store.WrittenOffset.ShouldBe(store.AppendedOffset);
        harness.Advance(SyncAfterMs);
        Complete(store, Require(store.BeginSync(harness.Now)));
        HasAfterPowerLoss(harness, refused).ShouldBeTrue();
    }

    [Fact]
    public void A_sync_skipped_because_of_a_full_disk_is_performed_later()
    {
        var full = new FailingDisk(_disk);
        using StoreHarness harness = Open(Durability.EverySecond, full);
        Name written = Put(harness);
        Complete(harness.Store, Require(harness.Store.BeginWrite()));
        Put(harness);
        harness.Advance(SyncAfterMs);
        full.FillUp();
        harness.Flush();
        full.MakeSpace();
        Complete(harness.Store, Require(harness.Store.BeginSync(harness.Now)));
        harness.Store.DurableOffset.ShouldBe(harness.Store.WrittenOffset);
        HasAfterPowerLoss(harness, written).ShouldBeTrue();
    }

    [Fact]
    public void Written_data_survives_a_process_kill_and_durable_data_survives_a_power_loss()
    {
        for (int seed = 0; seed < 40; seed++)
        {
            var random = new SeededRandom((ulong)seed);
            var run = new RandomRun(random, new CrashableDisk());
            run.Steps(120);
            run.CheckPowerLoss($"seed {seed}");
            run.CheckKill($"seed {seed}");
        }
    }

    private StoreHarness Open(Durability durability, IDisk? disk = null)
    {
        var harness = new StoreHarness(disk ?? _disk, StoreHarness.Small(64 << 10) with { Durability = durability });
        harness.Put(new Name(0, 0, "first"), new Row(RecordFlags.None, 1, "row"));
        harness.Flush();
        return harness;
    }

    private Name Put(StoreHarness harness)
    {
        var name = new Name(0, 0, "key" + _puts++);
        harness.TryPut(name, new Row(RecordFlags.None, 1, new string('r', 40))).ShouldBe(PutOutcome.Done);
        return name;
    }

    private static FlushGroup Require(FlushGroup? group) => group.ShouldNotBeNull();

    private void Complete(ShardStore store, FlushGroup group)
    {
        group.Run(_disk);
        store.EndFlush(group);
    }

    private bool HasAfterPowerLoss(StoreHarness harness, Name name)
    {
        CrashableDisk image = _disk.CrashClone(new SeededRandom(1), new CrashOptions { Mode = CrashMode.DropUnsynced });
        using var recovered = new StoreHarness(image, harness.Options);
        return recovered.Get(name) != null;
    }

    /// <summary>Randomly interleaves puts, maintenance, and the starts and ends of log writes and syncs.</summary>
    private sealed class RandomRun
    {
        private readonly SeededRandom _random;
        private readonly CrashableDisk _disk;
        private readonly StoreHarness _harness;
        private readonly List<(long EndOffset, Name Name, Row Row)> _done = [];
        private FlushGroup? _write, _sync;

        internal RandomRun(SeededRandom random, CrashableDisk disk)
        {
            (_random, _disk) = (random, disk);
            _harness = new StoreHarness(disk, StoreHarness.Small() with { Durability = Durability.EverySecond });
            _harness.RunUntilIdle();
        }

        internal void Steps(int count)
        {
            for (int step = 0; step < count; step++)
            {
                Step(step);
                ShardStore store = _harness.Store;
                store.WrittenOffset.ShouldBeLessThanOrEqualTo(store.AppendedOffset);
                store.DurableOffset.ShouldBeLessThanOrEqualTo(store.WrittenOffset);
            }
        }

        internal void CheckPowerLoss(string context) => Check(
            _disk.CrashClone(_random, new CrashOptions { Mode = CrashMode.DropUnsynced }), _harness.Store.DurableOffset, context);

        internal void CheckKill(string context)
        {
            long written = _harness.Store.WrittenOffset;
            _harness.Dispose();
            _disk.Restart();
            Check(_disk, written, context);
        }

        private void Check(CrashableDisk image, long safeOffset, string context)
        {
            var model = new PrefixModel();
            foreach ((long endOffset, Name name, Row row) in _done)
                model.Record(endOffset, rows => rows[name] = row);
            model.BecameDurable(safeOffset);
            using var recovered = new StoreHarness(image, _harness.Options);
            recovered.Report.Damages.ShouldBeEmpty(context);
            model.IsPossible(recovered.ScanAll(1, 1, 100)).ShouldBeTrue(context);
        }

        private void Step(int step)
        {
            ShardStore store = _harness.Store;
            switch (_random.Below(8))
            {
                case 0:
                    _write ??= MaybeRunNow(store.SyncsSeparately ? store.BeginWrite() : store.BeginFlush(_harness.Now));
                    break;
                case 1:
                    _sync ??= MaybeRunNow(store.BeginSync(_harness.Now));
                    break;
                case 2:
                    Finish(ref _write);
                    break;
                case 3:
                    Finish(ref _sync);
                    break;
                case 4:
                    _harness.Advance(_random.Between(0, SyncAfterMs));
                    _harness.Maintain(2);
                    break;
                default:
                    var name = new Name(0, 0, "key" + _random.Below(25));
                    var row = new Row(RecordFlags.None, (UInt128)step, "row " + step + new string('y', _random.Below(200)));
                    if (_harness.TryPut(name, row) == PutOutcome.Done)
                        _done.Add((store.AppendedOffset, name, row));
                    break;
            }
        }

        /// <summary>
        /// Performs the group's I/O immediately half of the time. Otherwise <see cref="Finish"/> performs it.
        /// </summary>
        private FlushGroup? MaybeRunNow(FlushGroup? group)
        {
            if (_random.Chance(0.5))
                group?.Run(_disk);
            return group;
        }

        private void Finish(ref FlushGroup? group)
        {
            if (group == null)
                return;
            if (!group.IsDone)
                group.Run(_disk);
            _harness.Store.EndFlush(group);
            group = null;
        }
    }
}
