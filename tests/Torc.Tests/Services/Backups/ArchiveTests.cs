using Torc.Core.Maps;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Services.Backups.Scheduling;
using Torc.Services.Backups.Uploads;

namespace Torc.Tests.Services.Backups;

/// <summary>
/// Tests point-in-time restore and retention on the continuous archive of one log, which grows by 100 bytes at 5, 15,
/// 25… ms. An archive consists of base snapshots and increments, which refer to uploaded chunks of the log.
/// </summary>
public sealed class ArchiveTests : IDisposable
{
    private const int SegmentBytes = 4096;
    private const string Segment = "segment-0000000000000001.torc";
    private static readonly ClusterMap Map = Samples.Map(1);
    private static readonly string Node = BackupFolder.NameOf(Map.Nodes[0]);
    private static readonly byte[] Log = [.. Enumerable.Range(0, SegmentBytes).Select(static index => (byte)(index % 251))];

    private readonly BackupFolder _folder =
        new(new FakeDestination(pageFiles: 2), BackupFolder.NameOf(7), TestContext.Current.CancellationToken);

    public void Dispose() => _folder.Destination.Dispose();

    [Fact]
    public void Time_marks_give_the_log_offset_at_the_start_of_each_millisecond()
    {
        var turns = new TurnMarks(Map);
        foreach ((long ms, long before, long after) in
            ((long, long, long)[])[(10, 0, 5), (10, 5, 9), (11, 9, 9), (12, 9, 20), (8, 20, 30), (14, 30, 40),
            (15, 40, 50)])
            turns.OnTurn(ms, before, after, Map);
        long end = 50;
        byte[] marks = TimeMarks.Encode(turns.TakeUpTo(13, ref end).Marks);

        end.ShouldBe(30);
        ((long[])[10, 11, 12, 13]).Select(ms => TimeMarks.OffsetAt(marks, ms)).ShouldBe([0, 9, 9, null]);
        end = 50;
        turns.TakeUpTo(15, ref end).Marks.ShouldBe([new TimeMark(14, 30), new TimeMark(15, 40)]);
        end.ShouldBe(50);
    }

    [Fact]
    public async Task A_point_in_time_restores_the_earlier_writes_unless_it_falls_in_a_gap()
    {
        await WriteArchive();
        (await Periods()).ShouldBe([new Period(10, 60), new Period(81, 100)]);
        (await RestorableTimes()).ShouldBe([.. Enumerable.Range(11, 50), .. Enumerable.Range(82, 19)]);
    }

    [Theory]
    [InlineData(0, 11)]
    [InlineData(30, 11)]
    [InlineData(31, 32)]
    [InlineData(70, 32)]
    [InlineData(99, 82)]
    public async Task A_retention_sweep_keeps_every_point_in_time_within_the_retention_period(int oldestMs, int firstKept)
    {
        await WriteArchive();
        await Sweep(oldestMs);
        (await RestorableTimes()).ShouldBe(Enumerable.Range(firstKept, 101 - firstKept).Where(static ms => ms is <= 60 or > 81));
    }

    [Fact]
    public async Task A_chunk_is_deleted_with_the_last_backup_that_references_it()
    {
        await WriteArchive();
        NodeSnapshot kept = await Snapshot(200), pending = await Snapshot(210), removed = await Snapshot(220), stillInUse = await Snapshot(230);
        foreach ((string id, NodeSnapshot snapshot) in ((string, NodeSnapshot)[])[("kept", kept), ("pending", pending), ("removed", removed)])
            await _folder.Write(BackupFolder.FileOf(BackupFolder.SnapshotsOf(Node), id), snapshot);
        await _folder.Write(BackupFolder.FileOf(BackupFolder.Backups, "kept"), BackupPolicy.None);
        await _folder.Write(BackupFolder.FileOf(BackupFolder.Requests, "pending"), BackupPolicy.None);

        await Sweep(1_000, stillInUse.Segments.Single().Pieces);

        (await _folder.Ids(BackupFolder.SnapshotsOf(Node))).ShouldBe(["kept", "pending"]);
        (await _folder.Ids(BackupFolder.ArchiveOf(Node))).ShouldBeEmpty();
        (await ChunkNames()).ShouldBe(((NodeSnapshot[])[kept, pending, stillInUse]).Select(static snapshot => snapshot.Segments.Single().Pieces.Single().Name));
    }

    [Fact]
    public async Task No_chunk_is_deleted_while_a_retained_file_is_unreadable()
    {
        await WriteArchive();
        string[] before = await ChunkNames();
        await _folder.Destination.Write(_folder.PathOf(new ArchiveFile(81, 81).PathIn(Node)), "{"u8.ToArray(), _folder.Cancelled);
        await Should.ThrowAsync<CorruptFileException>(() => Sweep(99));
        (await ChunkNames()).ShouldBe(before);
    }

    /// <summary>
    /// The index is a cached summary of the archive's files. It becomes outdated when an older Torc version deletes or
    /// appends files, because that version does not update the index.
    /// </summary>
    [Fact]
    public async Task An_outdated_or_corrupt_index_does_not_change_the_recovery_windows()
    {
        await WriteArchive();
        string[] ids = await _folder.Ids(BackupFolder.ArchiveOf(Node));
        for (int indexed = 1; indexed <= ids.Length; indexed++)
        {
            await WriteArchive();
            await DeleteArchived(ids[indexed..]);
            await _folder.Delete(ArchiveIndex.PathOf(Node));
            await (await ArchiveIndex.Read(_folder, Node)).Save(_folder, Node);
            ArchiveIndex outdated = await _folder.Read<ArchiveIndex>(ArchiveIndex.PathOf(Node));
            await WriteArchive();
            for (int deleted = 0; deleted <= ids.Length; deleted++)
            {
                await DeleteArchived(ids[..deleted]);
                await _folder.Destination.Write(
                    _folder.PathOf(ArchiveIndex.PathOf(Node)), "{"u8.ToArray(), _folder.Cancelled);
                List<Period> listed = await Periods();
                await outdated.Save(_folder, Node);
                (await Periods()).ShouldBe(listed, $"{indexed} files indexed, {deleted} deleted");
            }
        }

        Task DeleteArchived(string[] some) =>
            Task.WhenAll(some.Select(id => _folder.Delete(BackupFolder.FileOf(BackupFolder.ArchiveOf(Node), id))));
    }

    [Fact]
    public async Task Losing_an_indexed_base_snapshot_loses_no_point_in_time()
    {
        await WriteArchive();
        await Sweep(0);
        await _folder.Delete(new ArchiveFile(31, 31).PathIn(Node));
        (await RestorableTimes()).ShouldBe([.. Enumerable.Range(11, 50), .. Enumerable.Range(82, 19)]);
    }

    private async Task<List<Period>> Periods() =>
        (await new RecoveryWindows(_folder).Periods()).GetValueOrDefault(Node) ?? [];

    private static int BytesAt(int ms) => 100 + (100 * ((ms + 4) / 10));

    private Task Sweep(int oldestMs, IEnumerable<SegmentPiece>? inUse = null) =>
        new RetentionSweep(_folder, Node, static () => Task.CompletedTask)
        .Run(oldestMs, isArchiving: false, inUse ?? [], long.MaxValue);

    private async Task<string[]> ChunkNames() =>
        [.. (await _folder.Files(BackupFolder.PiecesOf(Node)).ToListAsync()).Select(static file => file.Name)];

    private async Task<List<int>> RestorableTimes()
    {
        var restorable = new List<int>();
        var archive = new RecoveryWindows(_folder);
        for (int ms = 0; ms <= 110; ms++)
        {
            RestorePoint point;
            try
            {
                point = await archive.RestorePointAt(ms);
            }
            catch (BackupException error) when (error.Message == "no node's archive covers this point in time")
            {
                continue;
            }
            using var bytes = new MemoryStream();
            await _folder.CopySegment(Node, point.Nodes.Single().Segments.Single(), bytes);
            bytes.ToArray().ShouldBe(Log[..BytesAt(ms)], $"at {ms}");
            restorable.Add(ms);
        }
        return restorable;
    }

    /// <summary>
    /// Writes base snapshots at 10 and 31 ms and increments up to 60 ms. After a gap, it writes a base snapshot at 81
    /// ms and an increment up to 100 ms.
    /// </summary>
    private async Task WriteArchive()
    {
        foreach (int ms in (int[])[10, 31, 81])
            await _folder.Write(new ArchiveFile(ms, ms).PathIn(Node), await Snapshot(ms));
        foreach ((int from, int to) in ((int, int)[])[(10, 20), (20, 30), (30, 50), (50, 60), (81, 100)])
        {
            byte[] marks = TimeMarks.Encode(Enumerable.Range(from + 1, to - from)
                .Where(static ms => ms % 10 == 5)
                .Select(static ms => new TimeMark(ms, SegmentBytes + BytesAt(ms))));
            await _folder.Write(
                new ArchiveFile(from, to).PathIn(Node),
                new ArchiveRange(from, to, [],
                [new ShardArchiveRange(SegmentBytes + BytesAt(from), marks, await Upload(BytesAt(from), to))]));
        }
    }

    private async Task<NodeSnapshot> Snapshot(int ms) => Samples.Snapshot(Map, 0) with { TakenMs = ms, Shards = [await Upload(0, ms)] };

    private async Task<ShardSnapshot> Upload(int from, int ms)
    {
        byte[] bytes = Log[from..BytesAt(ms)];
        var chunk = new SegmentPiece($"{ArchiveFile.FormatTime(ms)}-{ChecksummedJson.Checksum(bytes)}", from, bytes.Length);
        await _folder.Destination.Write(_folder.PathOf($"{BackupFolder.PiecesOf(Node)}/{chunk.Name}"), bytes, _folder.Cancelled);
        return new ShardSnapshot(0, SegmentBytes + chunk.End, Samples.AllPartitions, [new StoredSegment(Segment, 1, chunk.End, [chunk])]);
    }
}
