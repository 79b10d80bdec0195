using Torc.Base;
using Torc.Platform.Disks;
using Torc.Platform.Encryption;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Services.Backups.Uploads;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Tests.Services.Backups;

/// <summary>Uploads the log segments of a real store to a backup destination while compaction runs.</summary>
public sealed class UploadTests : IDisposable
{
    private const int SegmentBytes = 4096, Keys = 20;
    private const string Node = "node-0-0";
    private static readonly BackupThrottle Unthrottled = new(static () => long.MaxValue, static () => false);

    private readonly TemporaryDirectory _directory = new();
    private readonly BackupFolder _folder;
    private readonly RetainedSegments _retained;
    private LocalDisk _rawDisk = null!;
    private IDisk _disk = null!;
    private ShardStore _store = null!;
    private long _retainedBytesMax = long.MaxValue, _ms;

    public UploadTests()
    {
        _folder = Samples.FolderIn(_directory);
        _retained = new RetainedSegments([_directory.File("shard")], _directory.File("backup"), SegmentBytes, _ => _retainedBytesMax);
    }

    public void Dispose()
    {
        Close();
        _directory.Dispose();
    }

    [Theory]
    [InlineData("none")]
    [InlineData("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f")]
    public async Task A_retained_segment_survives_compaction_unchanged(string key)
    {
        KeyRing keys = KeyRing.Parse(key, "the test");
        Open(keys);
        WriteRounds(1);
        LogExtent[] snapshot = RetainSegments();
        WriteRounds(6);
        _store.ListSegments()[0].Sequence.ShouldBeGreaterThan(snapshot[^1].Sequence);
        _retained.Bytes.ShouldBe(snapshot.Length * SegmentBytes);

        using var check = new SegmentCheck(_folder, keys, Unthrottled);
        foreach (StoredSegment segment in await Send(NewSender(), snapshot))
        {
            (await check.FindDamage(Node, segment)).ShouldBeNull();
            using var bytes = new MemoryStream();
            await _folder.CopySegment(Node, segment, bytes);
            (bytes.ToArray().AsSpan().IndexOf("vvvvvvvv"u8) >= 0).ShouldBe(keys.IsEmpty);
            _retained.Release(0, segment.Sequence);
        }
        _retained.Bytes.ShouldBe(0);
        Directory.GetFiles(_directory.File("backup"), "segment*", SearchOption.AllDirectories).ShouldBeEmpty();
    }

    [Fact]
    public async Task Exceeding_the_retention_limit_releases_all_segments_and_fails_the_upload()
    {
        Open(KeyRing.Empty);
        _retainedBytesMax = 3 * SegmentBytes;
        WriteRounds(1);
        LogExtent[] snapshot = RetainSegments();
        _retained.RetainFrom(0, 1);
        WriteRounds(6);

        Directory.GetFiles(_directory.File("backup"), "segment*", SearchOption.AllDirectories).ShouldBeEmpty();
        (await Should.ThrowAsync<BackupException>(() => Send(NewSender(), snapshot)))
            .Message.ShouldContain("backup-backlog-bytes-max");
    }

    [Fact]
    public async Task After_a_restart_only_missing_chunks_are_uploaded()
    {
        Open(KeyRing.Empty);
        WriteRounds(1);
        LogExtent[] snapshot = RetainSegments();
        SegmentPiece[] chunks = [.. (await Send(NewSender(), snapshot)).SelectMany(static segment => segment.Pieces)];
        SegmentPiece lost = chunks[0];
        await _folder.Delete($"{BackupFolder.PiecesOf(Node)}/{lost.Name}");

        SegmentUploader again = NewSender(await _folder.MissingPieces(Node, chunks));
        await Send(again, snapshot);
        again.SentBytes.ShouldBe(lost.Bytes);
    }

    [Fact]
    public async Task Upload_records_of_a_previous_log_are_ignored()
    {
        Open(KeyRing.Empty);
        WriteRounds(1);
        await Send(NewSender(), RetainSegments());
        Close();
        Directory.Delete(_directory.File("shard"), recursive: true);
        Open(KeyRing.Empty);
        WriteRounds(1);

        (SegmentUploader again, LogExtent[] snapshot) = (NewSender(), RetainSegments());
        await Send(again, snapshot);
        again.SentBytes.ShouldBe(snapshot.Sum(static segment => segment.UsedBytes));
    }

    [Fact]
    public async Task Corruption_on_the_node_is_distinguished_from_corruption_at_the_destination()
    {
        Open(KeyRing.Empty);
        WriteRounds(1);
        Corrupt(_directory.File("shard/segment-0000000000000001.torc"));
        StoredSegment[] sent = await Send(NewSender(), RetainSegments());
        Corrupt(Path.Combine(_folder.Destination.Address, _folder.PathOf(BackupFolder.PiecesOf(Node)), sent[1].Pieces[0].Name));

        using var check = new SegmentCheck(_folder, KeyRing.Empty, Unthrottled);
        (await check.FindDamage(Node, sent[0])).ShouldBe("segment-0000000000000001.torc is damaged at offset 64");
        await Should.ThrowAsync<CorruptFileException>(() => check.FindDamage(Node, sent[1]));
    }

    private static void Corrupt(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite) { Position = 150 };
        file.WriteByte(1);
    }

    private Instant Now => new(1_000 * (_ms += 10), _ms);

    private void Open(KeyRing keys)
    {
        _rawDisk = LocalDisk.OpenDirectory(_directory.File("shard"));
        _rawDisk.Retiring = (name, usedBytes) => _retained.BeforeRemoval(0, name, usedBytes);
        _disk = keys.IsEmpty ? _rawDisk : new EncryptedDisk(_rawDisk, keys, "shard");
        ShardStore.Open(
            _disk, new StorageOptions { SegmentBytes = SegmentBytes, Durability = Durability.OperatingSystem },
            Now, out ShardStore? store, out _).ShouldBe(OpenOutcome.Opened);
        _store = store!;
        RunUntilIdle();
    }

    private void Close()
    {
        _store.Dispose();
        _rawDisk.Dispose();
    }

    /// <summary>Overwrites all keys once per round. One round fills more than a segment.</summary>
    private void WriteRounds(int rounds)
    {
        byte[] row = [.. Enumerable.Repeat((byte)'v', 300)];
        for (int put = 0; put < rounds * Keys; put++)
        {
            _store.Put(new RecordKey(0, 0, [(byte)(put % Keys)]), RecordFlags.None, (UInt128)(put + 1), row).ShouldBe(PutOutcome.Done);
            RunUntilIdle();
        }
    }

    private void RunUntilIdle()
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

    private LogExtent[] RetainSegments()
    {
        LogExtent[] snapshot = [.. _store.ListSegments().Where(static segment => segment is { HasRecords: true, IsCompacted: false })];
        _retained.Retain(0, snapshot.Select(static segment => segment.Sequence));
        return snapshot;
    }

    private SegmentUploader NewSender(HashSet<SegmentPiece>? missing = null)
    {
        var ledger = new UploadLedger(_directory.File("backup/ledger.json"));
        ledger.Forget(missing ?? []);
        return new SegmentUploader(Node, _retained, ledger, Unthrottled);
    }

    private async Task<StoredSegment[]> Send(SegmentUploader sender, LogExtent[] snapshot)
    {
        var sent = new List<StoredSegment>();
        foreach (LogExtent segment in snapshot)
            sent.Add(await sender.Send(_folder, 0, segment));
        sender.EndUpload();
        return [.. sent];
    }
}
