using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Tests.Hosting;

namespace Torc.Tests.Storage;

/// <summary>
/// Tests reached.torc, the file that records the log's highest durable offset. Recovery must report data loss if the
/// log ends before that offset, but not if a power loss only dropped unsynced writes.
/// </summary>
public class ReachedFileTests
{
    private const int SegmentBytes = 16 << 10;
    private const int HeaderBytes = 64;

    private readonly CrashableDisk _disk = new();
    private readonly List<int> _ends = []; // The end offsets of the records in the first segment.

    public enum Corruption
    {
        /// <summary>The file is truncated between two records, so the remaining content looks valid.</summary>
        CutBetweenRecords,
        CutInARecord,
        ZeroedFromARecordOn,
        ZeroedInARecord,

        /// <summary>Everything after the segment header is zeroed.</summary>
        Emptied,
        ABitOfTheLastRecord,
    }

    public static TheoryData<Durability, bool, Corruption> TailCorruptions()
    {
        var cases = new TheoryData<Durability, bool, Corruption>();
        foreach (Durability durability in Enum.GetValues<Durability>())
        {
            foreach (Corruption corruption in Enum.GetValues<Corruption>())
            {
                cases.Add(durability, false, corruption);
                cases.Add(durability, true, corruption);
            }
        }
        return cases;
    }

    /// <summary>
    /// The newest segment with records is not the last file, because an empty preallocated segment follows it.
    /// </summary>
    [Theory]
    [MemberData(nameof(TailCorruptions))]
    public void A_lost_tail_of_the_newest_segment_is_detected(Durability durability, bool stopsCleanly, Corruption corruption)
    {
        StoreHarness harness = Fill(durability);
        Segments().Length.ShouldBe(2);
        Stop(harness, stopsCleanly);
        Corrupt(corruption, Segments()[0], _ends[^1]);

        harness.Open();
        harness.Report.LogProvedComplete.ShouldBeFalse();
        if (durability == Durability.OperatingSystem && !stopsCleanly && corruption != Corruption.Emptied)
        {
            harness.Report.Damages.ShouldBeEmpty("only the first flush was synced, and the log is not trusted anyway");
            harness.Dispose();
            return;
        }
        harness.Report.Damages.ShouldAllBe(other => other.File == Segments()[0]);
        Damage damage = harness.Report.Damages[0];
        damage.Offset.ShouldBe(corruption switch
        {
            Corruption.Emptied => HeaderBytes,
            Corruption.ABitOfTheLastRecord => _ends[^2],
            _ => _ends[_ends.Count / 2],
        });
        for (int key = 0; key < _ends.Count; key++)
            (harness.Get(new Name(0, 0, "key" + key)) != null).ShouldBe(_ends[key] <= damage.Offset, $"key {key}");

        harness.Put(new Name(0, 0, "later"), new Row(RecordFlags.None, 1, "goes on"));
        harness.RunUntilIdle();
        harness.CloseClean();
        harness.Open();
        harness.Get(new Name(0, 0, "later")).ShouldNotBeNull();
        harness.Dispose();
    }

    /// <summary>
    /// Without a valid reached.torc, a truncation cannot be detected, as in a directory from a version that did not
    /// write the file.
    /// </summary>
    [Theory]
    [InlineData("missing", false)]
    [InlineData("torn", false)]
    [InlineData("short", false)]
    [InlineData("long", true)]
    [InlineData("of another log", false)]
    [InlineData("sound", true)]
    public void An_invalid_file_is_ignored_and_is_rewritten_by_the_next_sync(string state, bool isDetected)
    {
        StoreHarness harness = Fill(Durability.Always);
        Stop(harness, stopsCleanly: false);
        Corrupt(Corruption.CutBetweenRecords, Segments()[0], _ends[^1]);
        ReplaceReached(state);

        harness.Open();
        harness.Report.Damages.Count.ShouldBe(isDetected ? 1 : 0);
        harness.Report.LogProvedComplete.ShouldBe(!isDetected);
        harness.Put(new Name(0, 0, "later"), new Row(RecordFlags.None, 1, "goes on"));
        harness.Flush();
        string newest = Segments()[^1];
        Stop(harness, stopsCleanly: false);
        using (IDiskFile file = _disk.Open(newest))
            file.SetLength(HeaderBytes);
        harness.Open();
        harness.Report.Damages.ShouldContain(damage => damage.File == newest);
        harness.Dispose();
    }

    [Fact]
    public void A_loss_is_reported_until_the_next_write_is_durable()
    {
        StoreHarness harness = Fill(Durability.Always);
        Stop(harness, stopsCleanly: false);
        Corrupt(Corruption.CutBetweenRecords, Segments()[0], _ends[^1]);
        for (int start = 0; start < 3; start++)
        {
            harness.Open();
            harness.Report.Damages.ShouldHaveSingleItem();
            harness.Maintain();
            harness.Dispose();
        }
        harness.Open();
        harness.Put(new Name(0, 0, "concluded"), new Row(RecordFlags.None, 1, ""));
        harness.Flush();
        harness.Reopen();
        harness.Report.Damages.ShouldBeEmpty();
        harness.Dispose();
    }

    /// <summary>
    /// After a power loss, reached.torc may be stale and point into a segment that compaction has removed.
    /// </summary>
    [Fact]
    public void A_segment_that_compaction_removed_is_not_reported_as_lost()
    {
        StoreHarness harness = Fill(Durability.Always);
        byte[] old = ReadReached();
        string removed = Segments()[0];
        for (int round = 0; round < 4; round++)
        {
            for (int key = 0; key < _ends.Count; key++)
                harness.Put(new Name(0, 0, "key" + key), new Row(RecordFlags.None, (UInt128)round, new string('r', 200)));
        }
        harness.RunUntilIdle();
        Segments().ShouldNotContain(removed);
        Stop(harness, stopsCleanly: false);
        WriteReached(old);
        harness.Open();
        harness.Report.Damages.ShouldBeEmpty();
        harness.Report.LogProvedComplete.ShouldBeTrue();
        harness.Dispose();
    }

    /// <summary>Truncates an older, sealed segment, far below the offset in reached.torc.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_lost_tail_of_a_sealed_segment_is_detected(bool hasHint)
    {
        StoreHarness harness = Fill(Durability.Always);
        for (int key = 0; key < 150; key++)
            harness.Put(new Name(0, 0, "more" + key), new Row(RecordFlags.None, 1, new string('m', 200)));
        harness.Flush();
        if (hasHint)
            harness.RunUntilIdle();
        _disk.List().Any(file => file.Name == Segments()[0].Replace("segment", "hint", StringComparison.Ordinal)).ShouldBe(hasHint);
        Stop(harness, stopsCleanly: false);
        Segments().Length.ShouldBeGreaterThan(2);
        int end = _ends[3];
        using (IDiskFile file = _disk.Open(Segments()[0]))
            file.SetLength(end);
        harness.Open();
        harness.Report.Damages.ShouldHaveSingleItem().ShouldBe(new Damage(Segments()[0], end, harness.Report.Damages[0].Description));
        harness.Dispose();
    }

    [Theory]
    [InlineData(Durability.Always)]
    [InlineData(Durability.EverySecond)]
    [InlineData(Durability.OperatingSystem)]
    public void A_tail_torn_by_a_power_loss_is_not_reported_as_damage(Durability durability)
    {
        var random = new SeededRandom(5);
        long torn = 0;
        for (int trial = 0; trial < 60; trial++)
        {
            var disk = new CrashableDisk();
            var harness = new StoreHarness(disk, StoreHarness.Small(SegmentBytes) with { Durability = durability });
            for (int key = 0; key < 12; key++)
            {
                harness.Put(new Name(0, 0, "key" + key), new Row(RecordFlags.None, 1, new string('r', 300)));
                if (key is 3 or 7)
                    harness.Flush();
            }
            FlushGroup last = harness.Store.BeginFlush(harness.Now)!;
            if (last.Syncs)
                disk.FailNextSync();
            if (last.Syncs)
                Should.Throw<DiskFailedException>(() => last.Run(disk));
            else
                last.Run(disk);
            CrashableDisk crashImage = disk.CrashClone(random, new CrashOptions { Mode = (CrashMode)(trial % 4), TearSectors = trial % 3 == 0 });
            using var recovered = new StoreHarness(crashImage, harness.Options);
            recovered.Report.Damages.ShouldBeEmpty($"trial {trial}");
            recovered.Report.LogProvedComplete.ShouldBe(durability == Durability.Always);
            torn += recovered.Report.TornBytes;
            harness.Dispose();
        }
        if (durability != Durability.Always)
            torn.ShouldBeGreaterThan(0);
    }

    [Fact]
    public void Repeated_power_losses_at_random_times_are_not_reported_as_damage()
    {
        for (int seed = 0; seed < 40; seed++)
        {
            var random = new SeededRandom((ulong)seed);
            var disk = new CrashableDisk();
            StorageOptions options = StoreHarness.Small() with { ReservedSegments = 1, ResidentBytesMax = 5 * 4096 };
            int mutations = 0, images = 0, crashAt = 0;
            for (int boot = 0; boot < 4; boot++)
            {
                using var harness = new StoreHarness(disk, options);
                harness.Report.Damages.ShouldBeEmpty($"seed {seed}, boot {boot}");
                (harness.Report.LogProvedComplete || harness.Report.IsNewLog)
                    .ShouldBeTrue($"seed {seed}, boot {boot}");
                CrashableDisk? crashImage = null;
                crashAt = mutations + 20 + random.Below(200);
                disk.BeforeMutation = running =>
                {
                    if (++mutations == crashAt)
                        crashImage = running.CrashClone(random, CrashOptions.Draw(random));
                };
                for (int step = 0; crashImage == null; step++)
                {
                    harness.Put(
                        new Name(0, (ushort)random.Below(2), "key" + random.Below(25)),
                        new Row(RecordFlags.None, (UInt128)step, new string('y', random.Below(200))));
                    if (random.Chance(0.4))
                        harness.Flush();
                    if (random.Chance(0.3))
                        harness.Maintain(3);
                    if (step == 150)
                        harness.RunUntilIdle();
                }
                disk = crashImage;
                images++;
            }
            images.ShouldBe(4);
        }
    }

    [Fact]
    public void A_flush_is_durable_even_without_space_to_record_its_offset()
    {
        var full = new NoSpaceForReached(_disk);
        var harness = new StoreHarness(full, StoreHarness.Small(SegmentBytes));
        harness.Put(new Name(0, 0, "key"), new Row(RecordFlags.None, 1, "row"));
        harness.Flush();
        harness.Store.DurableOffset.ShouldBe(harness.Store.AppendedOffset);
        harness.Store.Statistics.IsDiskFull.ShouldBeFalse();
        harness.Dispose();

        full.MayCreate = true;
        harness.Open();
        harness.Put(new Name(0, 0, "key"), new Row(RecordFlags.None, 2, "row"));
        harness.Flush();
        harness.Store.DurableOffset.ShouldBe(harness.Store.AppendedOffset);
        ReadReached().ShouldAllBe(static value => value == 0);
        harness.Reopen(_disk);
        harness.Report.Damages.ShouldBeEmpty();
        harness.Dispose();
    }

    [Fact]
    public void A_flush_that_hits_a_full_disk_does_not_advance_the_recorded_offset()
    {
        var full = new FailingDisk(_disk);
        var harness = new StoreHarness(full, StoreHarness.Small(SegmentBytes));
        harness.Put(new Name(0, 0, "key"), new Row(RecordFlags.None, 1, "row"));
        harness.Flush();
        byte[] before = ReadReached();
        harness.Put(new Name(0, 0, "more"), new Row(RecordFlags.None, 1, "row"));
        full.FillUp();
        harness.Flush();
        ReadReached().ShouldBe(before);
        full.MakeSpace();
        harness.Flush();
        ReadReached().ShouldNotBe(before);
        harness.Dispose();
    }

    [Fact]
    public void A_memory_only_store_writes_no_durable_offset_file()
    {
        var harness = new StoreHarness(_disk, StoreHarness.Small() with { Mode = StorageMode.Memory });
        harness.Put(new Name(0, 0, "key"), new Row(RecordFlags.None, 1, "row"));
        harness.Flush();
        _disk.List().ShouldBeEmpty();
        harness.Dispose();
    }

    /// <summary>
    /// Writes and flushes forty records in the first segment, which is followed by an empty preallocated segment.
    /// </summary>
    private StoreHarness Fill(Durability durability)
    {
        var harness = new StoreHarness(_disk, StoreHarness.Small(SegmentBytes) with { Durability = durability, CompactionLiveRatioMax = 0.5 });
        harness.Maintain();
        for (int key = 0; key < 40; key++)
        {
            harness.Put(new Name(0, 0, "key" + key), new Row(RecordFlags.None, 1, new string('r', 200)));
            _ends.Add((int)(harness.Store.AppendedOffset - SegmentBytes));
            if (key % 5 == 4)
            {
                harness.Advance(1100);
                harness.Flush();
                if (!harness.Store.DurableOffset.Equals(harness.Store.AppendedOffset) && harness.Options.Durability != Durability.Always)
                    SyncNow(harness);
            }
        }
        return harness;
    }

    private void SyncNow(StoreHarness harness)
    {
        if (harness.Store.BeginSync(harness.Now) is not { } group)
            return;
        group.Run(_disk);
        harness.Store.EndFlush(group);
    }

    private static void Stop(StoreHarness harness, bool stopsCleanly)
    {
        if (stopsCleanly)
            harness.CloseClean();
        else
            harness.Dispose();
    }

    private string[] Segments() =>
        [.. _disk.List().Select(static file => file.Name).Where(static name => name.StartsWith("segment-", StringComparison.Ordinal))];

    private void Corrupt(Corruption corruption, string name, int end)
    {
        using IDiskFile file = _disk.Open(name);
        int middle = _ends[_ends.Count / 2];
        switch (corruption)
        {
            case Corruption.CutBetweenRecords:
                file.SetLength(middle);
                break;
            case Corruption.CutInARecord:
                file.SetLength(middle + 100);
                break;
            case Corruption.ZeroedFromARecordOn:
                file.Write(middle, new byte[SegmentBytes - middle]);
                break;
            case Corruption.ZeroedInARecord:
                file.Write(middle + 100, new byte[SegmentBytes - middle - 100]);
                break;
            case Corruption.Emptied:
                file.Write(HeaderBytes, new byte[SegmentBytes - HeaderBytes]);
                break;
            default:
                _disk.FlipBits(name, end - 20, 1, 1, new SeededRandom(1));
                break;
        }
    }

    private byte[] ReadReached()
    {
        using IDiskFile file = _disk.Open("reached.torc");
        byte[] bytes = new byte[file.Length];
        file.Read(0, bytes).ShouldBe(DiskOutcome.Done);
        return bytes;
    }

    private void WriteReached(byte[] bytes)
    {
        using IDiskFile file = _disk.Open("reached.torc");
        file.SetLength(bytes.Length);
        file.Write(0, bytes);
    }

    private void ReplaceReached(string state)
    {
        byte[] bytes = ReadReached();
        switch (state)
        {
            case "missing":
                _disk.Delete("reached.torc");
                break;
            case "torn":
                bytes[24] ^= 8;
                WriteReached(bytes);
                break;
            case "short":
                WriteReached(bytes[..12]);
                break;
            case "long":
                WriteReached([.. bytes, 0]);
                break;
            case "of another log":
                var other = new CrashableDisk();
                using (var harness = new StoreHarness(other, StoreHarness.Small(SegmentBytes) with { ShardIndex = 1 }))
                {
                    harness.Put(new Name(0, 0, "key"), new Row(RecordFlags.None, 1, new string('o', 5000)));
                    harness.Flush();
                }
                using (IDiskFile file = other.Open("reached.torc"))
                    file.Read(0, bytes);
                WriteReached(bytes);
                break;
        }
    }

    /// <summary>
    /// A disk that is full only for reached.torc. Creating that file fails unless <see cref="MayCreate"/> is set, and
    /// writing to the created file always fails.
    /// </summary>
    private sealed class NoSpaceForReached(IDisk disk) : IDisk
    {
        public bool MayCreate { get; set; }

        public long FreeBytes => disk.FreeBytes;

        public IReadOnlyList<DiskFileInfo> List() => disk.List();

        public IDiskFile Open(string name) => disk.Open(name);

        public DiskOutcome Create(string name, long length, out IDiskFile? file)
        {
            file = null;
            if (name != "reached.torc")
                return disk.Create(name, length, out file);
            if (!MayCreate)
                return DiskOutcome.Full;
            DiskOutcome outcome = disk.Create(name, length, out IDiskFile? made);
            file = new FullFile(made!);
            return outcome;
        }

        public void Rename(string from, string to) => disk.Rename(from, to);

        public void Delete(string name) => disk.Delete(name);

        public void SyncDirectory() => disk.SyncDirectory();
    }

    private sealed class FullFile(IDiskFile file) : IDiskFile
    {
        public long Length => file.Length;

        public DiskOutcome Write(long offset, ReadOnlySpan<byte> data) => DiskOutcome.Full;

        public DiskOutcome Read(long offset, Span<byte> into) => file.Read(offset, into);

        public void Sync() => file.Sync();

        public DiskOutcome SetLength(long length) => file.SetLength(length);

        public void Dispose() => file.Dispose();
    }
}
