using Torc.Base;
using Torc.Server.Platform.Disks;
using Torc.Server.Platform.Encryption;
using Torc.Server.Services.Backups.Destinations;
using Torc.Server.Services.Backups.Repository;
using Torc.Server.Services.Backups.Uploads;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Tests.Server.Services.Backups;

/// <summary>Uploads the log segments of a real store to a backup destination while compaction runs.</summary>
public sealed class UploadTests : IDisposable
{
    private const int SegmentBytes = 4096, Keys = 20;
    private const string Node = "node-0-0";
    private static readonly BackupThrottle Unpaced = new(static () => long.MaxValue, static () => false);

    private readonly TemporaryDirectory _directory = new();
    private readonly BackupFolder _folder;
    private readonly RetainedSegments _held;
    private LibcDisk _real = null!;
    private IDisk _disk = null!;
    private ShardStore _store = null!;
    private long _heldBytesMax = long.MaxValue, _ms;

    public UploadTests()
    {
        _folder = Samples.FolderIn(_directory);
        _held = new RetainedSegments([_directory.File("shard")], _directory.File("backup"), SegmentBytes, _ => _heldBytesMax);
    }

    public void Dispose()
    {
        Close();
        _directory.Dispose();
    }

    [Theory]
    [InlineData("none")]
    [InlineData("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f")]
    public async Task A_segment_that_is_held_outlives_compaction_unchanged(string key)
    {
        KeyRing keys = KeyRing.Parse(key, "the test");
        Open(keys);
        WriteRounds(1);
        LogExtent[] snapshot = Hold();
        WriteRounds(6);
        _store.ListSegments()[0].Sequence.ShouldBeGreaterThan(snapshot[^1].Sequence);
        _held.Bytes.ShouldBe(snapshot.Length * SegmentBytes);

        using var check = new SegmentCheck(_folder, keys, Unpaced);
        foreach (StoredSegment segment in await Send(NewSender(), snapshot))
        {
            (await check.FindDamage(Node, segment)).ShouldBeNull();
            using var bytes = new MemoryStream();
            await _folder.CopySegment(Node, segment, bytes);
            (bytes.ToArray().AsSpan().IndexOf("vvvvvvvv"u8) >= 0).ShouldBe(keys.IsEmpty);
            _held.Release(0, segment.Sequence);
        }
        _held.Bytes.ShouldBe(0);
        Directory.GetFiles(_directory.File("backup"), "segment*", SearchOption.AllDirectories).ShouldBeEmpty();
    }

    [Fact]
    public async Task Beyond_the_bound_all_is_given_up_and_nothing_is_sent()
    {
        Open(KeyRing.Empty);
        _heldBytesMax = 3 * SegmentBytes;
        WriteRounds(1);
        LogExtent[] snapshot = Hold();
        _held.HoldFrom(0, 1);
        WriteRounds(6);

        Directory.GetFiles(_directory.File("backup"), "segment*", SearchOption.AllDirectories).ShouldBeEmpty();
        (await Should.ThrowAsync<BackupException>(() => Send(NewSender(), snapshot))).Message.ShouldContain("backup-held-bytes-max");
    }

    [Fact]
    public async Task After_a_restart_only_what_the_place_lacks_is_sent()
    {
        Open(KeyRing.Empty);
        WriteRounds(1);
        LogExtent[] snapshot = Hold();
        SegmentChunk[] pieces = [.. (await Send(NewSender(), snapshot)).SelectMany(static segment => segment.Pieces)];
        SegmentChunk lost = pieces[0];
        await _folder.Delete($"{BackupFolder.PiecesOf(Node)}/{lost.Name}");

        SegmentUploader again = NewSender(await _folder.MissingPieces(Node, pieces));
        await Send(again, snapshot);
        again.SentBytes.ShouldBe(lost.Bytes);
    }

    [Fact]
    public async Task The_ledger_of_another_log_is_not_believed()
    {
        Open(KeyRing.Empty);
        WriteRounds(1);
        await Send(NewSender(), Hold());
        Close();
        Directory.Delete(_directory.File("shard"), recursive: true);
        Open(KeyRing.Empty);
        WriteRounds(1);

        (SegmentUploader again, LogExtent[] snapshot) = (NewSender(), Hold());
        await Send(again, snapshot);
        again.SentBytes.ShouldBe(snapshot.Sum(static segment => segment.UsedBytes));
    }

    [Fact]
    public async Task Damage_on_the_node_is_told_from_damage_in_the_place()
    {
        Open(KeyRing.Empty);
        WriteRounds(1);
        Turn(_directory.File("shard/segment-0000000000000001.torc"));
        StoredSegment[] sent = await Send(NewSender(), Hold());
        Turn(Path.Combine(_folder.Place.Address, _folder.PathOf(BackupFolder.PiecesOf(Node)), sent[1].Pieces[0].Name));

        using var check = new SegmentCheck(_folder, KeyRing.Empty, Unpaced);
        (await check.FindDamage(Node, sent[0])).ShouldBe("segment-0000000000000001.torc is damaged at offset 64");
        await Should.ThrowAsync<CorruptFileException>(() => check.FindDamage(Node, sent[1]));
    }

    private static void Turn(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite) { Position = 150 };
        file.WriteByte(1);
    }

    private Instant Now => new(1_000 * (_ms += 10), _ms);

    private void Open(KeyRing keys)
    {
        _real = LibcDisk.OpenDirectory(_directory.File("shard"));
        _real.Retiring = (name, usedBytes) => _held.Retire(0, name, usedBytes);
        _disk = keys.IsEmpty ? _real : new EncryptedDisk(_real, keys, "shard");
        ShardStore.Open(
            _disk, new StorageOptions { SegmentBytes = SegmentBytes, Durability = Durability.OperatingSystem },
            Now, out ShardStore? store, out _).ShouldBe(OpenOutcome.Opened);
        _store = store!;
        Settle();
    }

    private void Close()
    {
        _store.Dispose();
        _real.Dispose();
    }

    /// <summary>Overwrites all keys once per round. One round fills more than a segment.</summary>
    private void WriteRounds(int rounds)
    {
        byte[] row = [.. Enumerable.Repeat((byte)'v', 300)];
        for (int put = 0; put < rounds * Keys; put++)
        {
            _store.Put(new RecordKey(0, 0, [(byte)(put % Keys)]), RecordFlags.None, (UInt128)(put + 1), row).ShouldBe(PutOutcome.Done);
            Settle();
        }
    }

    private void Settle()
    {
        while (true)
        {
            if (_store.BeginFlush(Now) is { } group)
            {
                group.Run(_disk);
                _store.EndFlush(group);
            }
            else if (_store.BeginMaintenance(Now) is { } task)
            {
                task.Run(_disk);
                _store.EndMaintenance(task, Now);
            }
            else
            {
                return;
            }
        }
    }

    private LogExtent[] Hold()
    {
        LogExtent[] snapshot = [.. _store.ListSegments().Where(static segment => segment is { HasRecords: true, IsReplaced: false })];
        _held.Hold(0, snapshot.Select(static segment => segment.Sequence));
        return snapshot;
    }

    private SegmentUploader NewSender(HashSet<SegmentChunk>? missing = null)
    {
        var ledger = new UploadLedger(_directory.File("backup/ledger.json"));
        ledger.Forget(missing ?? []);
        return new SegmentUploader(Node, _held, ledger, Unpaced);
    }

    private async Task<StoredSegment[]> Send(SegmentUploader sender, LogExtent[] snapshot)
    {
        var sent = new List<StoredSegment>();
        foreach (LogExtent segment in snapshot)
            sent.Add(await sender.Send(_folder, 0, segment));
        sender.Rest();
        return [.. sent];
    }
}
