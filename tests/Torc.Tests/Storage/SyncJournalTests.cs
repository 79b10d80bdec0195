using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Storage.Log;
using Torc.Tests.Platform.Encryption;

namespace Torc.Tests.Storage;

/// <summary>Simulates power losses while three logs share their syncs, and compares recovery with a model.</summary>
public sealed class SyncJournalTests
{
    private const int Shards = 3, JournalBytes = 8 << 10, HeaderBytes = 64;
    private const string SegmentName = "segment-0000000000000007.torc";

    public enum Defect
    {
        None,
        NoReplay,
        RestartWithoutSyncs,
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    [Trait("Category", "Long")]
    public void A_power_loss_at_any_disk_operation_loses_no_durable_write(ulong seed, bool isEncrypted)
    {
        using var node = new JournaledLogs(seed, isEncrypted, Defect.None);

        node.Run();

        node.Failures.ShouldBe(0, $"seed {seed}");
        node.Images.ShouldBeGreaterThan(300);
        node.Restarts.ShouldBeGreaterThan(2);
        node.Stores.Sum(static store => store.Statistics.CompactedBytesTotal).ShouldBePositive();
        node.Stores.Sum(static store => store.Statistics.SyncsTotal)
            .ShouldBeLessThan(node.Stores.Sum(static store => store.Statistics.FlushGroupsTotal) * 3 / 4);
    }

    [Theory]
    [InlineData(Defect.NoReplay)]
    [InlineData(Defect.RestartWithoutSyncs)]
    public void The_check_finds_a_deliberate_defect(Defect defect)
    {
        using var node = new JournaledLogs(seed: 1, isEncrypted: false, defect);

        node.Run();

        node.Failures.ShouldBePositive();
    }

    [Fact]
    public void The_journal_of_an_encrypted_log_has_no_plaintext()
    {
        using var node = new JournaledLogs(seed: 1, isEncrypted: true, Defect.None);

        node.Run(steps: 20);

        node.Root.Content(SyncJournal.FileName).TrimEnd('\0').Length.ShouldBeGreaterThan(5_000);
        node.Root.Content(SyncJournal.FileName).ShouldNotContain("yyyyyyyy");
    }

    [Fact]
    public void The_format_is_frozen()
    {
        CrashableDisk root = JournalWithOneEntry(), log = LogWith(SegmentName);

        SyncJournal.Replay(root, shard => shard == 2 ? log : null);

        log.Content(SegmentName)[HeaderBytes..].ShouldBe("\0\0\0\0abc\0");
        root.List().ShouldBeEmpty();
    }

    [Theory]
    [InlineData(SegmentName, 1)]
    [InlineData("segment-0000000000000007.bak", 0)]
    public void Replay_changes_neither_another_log_nor_a_copy(string name, byte logId)
    {
        CrashableDisk log = LogWith(name, logId);
        string before = log.Content(name);

        SyncJournal.Replay(JournalWithOneEntry(), _ => log);

        log.Content(name).ShouldBe(before);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(8)]
    [InlineData(12)]
    public void A_journal_with_a_damaged_header_is_reported_and_kept(int offset)
    {
        CrashableDisk root = JournalWithOneEntry();
        using (IDiskFile journal = root.Open(SyncJournal.FileName))
            journal.Write(offset, [0xFF]);

        Should.Throw<DiskFailedException>(() => SyncJournal.Replay(root, _ => LogWith(SegmentName)))
            .Message.ShouldStartWith("JOURNAL is damaged");

        root.List().ShouldHaveSingleItem();
    }

    private static CrashableDisk LogWith(string name, byte logId = 0)
    {
        var log = new CrashableDisk();
        log.Create(name, HeaderBytes + 8, out IDiskFile? segment);
        segment!.Write(HeaderBytes - sizeof(ulong), [logId]);
        return log;
    }

    private static CrashableDisk JournalWithOneEntry()
    {
        var root = new CrashableDisk();
        root.Create(SyncJournal.FileName, 8192, out IDiskFile? journal);
        byte[] header = [.. "TORCJRNL"u8, .. Convert.FromHexString("01000000" + "34120000")];
        journal!.Write(0, [.. header, .. BitConverter.GetBytes(Crc32C.Compute(header))]);
        byte[] fields = Convert.FromHexString("03000000" + "02000000" + "44000000" + "0700000000000000");
        byte[] entry = [.. fields, .. BitConverter.GetBytes(Crc32C.Compute(new byte[48])), .. "abc"u8];
        journal.Write(4096, [.. BitConverter.GetBytes(Crc32C.Compute(entry, 0x1234 ^ 4096)), .. entry]);
        return root;
    }

    /// <summary>Drives the logs as the server's committers do, and recovers them before every disk operation.</summary>
    private sealed class JournaledLogs : IDisposable
    {
        private readonly SeededRandom _random;
        private readonly bool _isEncrypted;
        private readonly Defect _defect;
        private readonly CrashableDisk[] _disks = [.. Enumerable.Range(0, Shards).Select(_ => new CrashableDisk())];
        private readonly PrefixModel[] _models = [.. Enumerable.Range(0, Shards).Select(_ => new PrefixModel())];
        private readonly StoreHarness[] _logs;
        private readonly SyncJournal _journal;

        public JournaledLogs(ulong seed, bool isEncrypted, Defect defect)
        {
            _random = new SeededRandom(seed);
            _isEncrypted = isEncrypted;
            _defect = defect;
            _logs = [.. _disks.Select(Open)];
            _journal = SyncJournal.TryCreate(Root, JournalBytes, (uint)seed)!;
            foreach (CrashableDisk disk in _disks.Append(Root))
                disk.BeforeMutation = _ => Recover();
        }

        public CrashableDisk Root { get; } = new();

        public IEnumerable<ShardStore> Stores => _logs.Select(static log => log.Store);

        public int Images { get; private set; }

        public int Failures { get; private set; }

        public int Restarts { get; private set; }

        public void Run(int steps = 240)
        {
            for (int step = 0; step < steps; step++)
            {
                int shard = _random.Below(Shards);
                var name = new Name(0, 0, $"key{_random.Below(step % 4 == 0 ? 12 : 3)}");
                var row = new Row(RecordFlags.None, (UInt128)step, $"row {step}{new string('y', _random.Below(400))}");
                _logs[shard].Put(name, row);
                _models[shard].Record(_logs[shard].Store.AppendedOffset, rows => rows[name] = row);
                if (step % 4 == 3)
                    Commit();
                if (step % 3 == 0)
                    _logs[shard].Maintain(3);
            }
        }

        public void Dispose()
        {
            _journal.Dispose();
            foreach (StoreHarness log in _logs)
                log.Dispose();
        }

        private StoreHarness Open(CrashableDisk disk) =>
            new(_isEncrypted ? disk.EncryptedWith(1) : disk, StoreHarness.Small() with { ReservedSegments = 1 });

        private void Commit()
        {
            // Like the server, this leaves a log without new records alone, so its file stays unsynced.
            FlushGroup?[] groups = [.. _logs.Select(static log =>
                log.Store.DurableOffset < log.Store.AppendedOffset ? log.Store.BeginFlush(log.Now) : null)];
            int[] shards = [.. Enumerable.Range(0, Shards).Where(shard => groups[shard] is not null)];
            foreach (int shard in shards)
                _journal.TryAdd(shard, groups[shard]!);
            _journal.Commit();
            foreach (int shard in shards)
            {
                if (!groups[shard]!.IsDone)
                    groups[shard]!.Run(_logs[shard].Disk);
                _logs[shard].Store.EndFlush(groups[shard]!);
            }
            if (!_journal.IsFull)
                return;
            foreach (StoreHarness log in _defect == Defect.RestartWithoutSyncs ? [] : _logs)
                log.Flush();
            _journal.Restart();
            Restarts++;
        }

        private void Recover()
        {
            CrashOptions options = CrashOptions.Draw(_random);
            CrashableDisk[] images = [.. _disks.Select(disk => disk.CrashClone(_random, options))];
            if (_defect != Defect.NoReplay)
                SyncJournal.Replay(Root.CrashClone(_random, options), shard => images[shard]);
            for (int shard = 0; shard < Shards; shard++)
            {
                // A second power loss shows whether the replay has synced what it wrote.
                images[shard].Crash(_random, new CrashOptions { Mode = CrashMode.DropUnsynced });
                _models[shard].BecameDurable(_logs[shard].Store.DurableOffset);
                using StoreHarness recovered = Open(images[shard]);
                if (recovered.Report.Damages.Count > 0 || !_models[shard].IsPossible(recovered.ScanAll(1, 1, 100)))
                    Failures++;
            }
            Images++;
        }
    }
}
