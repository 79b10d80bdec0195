using Torc.Core.Maps;
using Torc.Platform.Encryption;
using Torc.Platform.Runtime;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Storage;

namespace Torc.Services.Backups.Uploads;

/// <summary>The progress of a snapshot's upload. It is immutable, so any thread may read it.</summary>
internal sealed record SnapshotProgress(long Bytes, long DoneBytes, long SentBytes, string Damage);

/// <summary>
/// Takes snapshots of a node, and keeps its continuous <see cref="Archive"/> running during the upload. A snapshot is
/// the list of each log's segments between two batches of requests. <see cref="RetainedSegments"/> keeps the segments
/// until they are uploaded, so neither writes nor compaction have to wait. Not thread-safe.
/// </summary>
/// <remarks>
/// The ledger lists the pieces (ranges of segments) that have been uploaded. To cut a log is to end it at a given time,
/// using time marks that map times to log offsets.
/// </remarks>
internal sealed class Snapshots(NodeInfo self, NodeLogs logs, UploadLedger ledger, BackupThrottle throttle, KeyRing keys, Func<int> archiveIntervalMs)
{
    private readonly TurnMarks[] _archiveMarks = new TurnMarks[logs.ShardCount];
    private volatile Archive? _archive;
    private volatile SnapshotProgress _progress = new(0, 0, 0, "");

    internal string Node { get; } = BackupFolder.NameOf(self);

    internal SegmentUploader Uploader { get; } = new(BackupFolder.NameOf(self), logs.Retained, ledger, throttle);

    /// <summary>The running archive, or null if the node is not archiving.</summary>
    internal Archive? Archive => _archive;

    internal SnapshotProgress Progress => _progress;

    /// <summary>Uploads an archive increment if one is due.</summary>
    internal Task KeepArchiving(BackupFolder folder) =>
        Archive is { } archive && archive.MsSinceUpload >= archiveIntervalMs()
        ? archive.CatchUp(folder) : Task.CompletedTask;

    internal void EndArchive()
    {
        _archive = null;
        logs.StopTimeMarks(_archiveMarks);
        logs.Retained.Reset();
    }

    /// <summary>
    /// Takes and uploads a snapshot. If an archive is running, the snapshot also becomes a new base from which the
    /// archive can be replayed.
    /// </summary>
    /// <param name="startArchive">Whether to start an archive from this snapshot, if none is running.</param>
    /// <param name="verifyCutoffMs">
    /// Segments that have not been verified since this time are read back. Null skips verification.
    /// </param>
    /// <param name="cut">
    /// Set for a backup, whose logs are cut at a cluster-wide time instead of the base's time.
    /// </param>
    internal async Task<NodeSnapshot> Take(BackupFolder folder, bool startArchive, long? verifyCutoffMs, BackupCut? cut = null)
    {
        _progress = new SnapshotProgress(0, 0, 0, "");
        await Prepare(folder, startArchive);
        using SegmentCheck? check = verifyCutoffMs is null ? null : new SegmentCheck(folder, keys, throttle);
        try
        {
            (LogState[] states, long takenMs, CutLogs cutLogs) = await CaptureAndCut(folder, startArchive, cut);
            LogState[] merged = [.. states.Zip(cutLogs.States, Union)];
            foreach (LogState state in merged)
                logs.Retained.Retain(state.Shard, state.Segments.Select(static segment => segment.Sequence));
            long bytes = merged.SelectMany(logs.LiveSegments).Sum(static segment => (long)segment.UsedBytes);
            _progress = _progress with { Bytes = bytes };
            long verifiedSinceMs = Math.Max(verifyCutoffMs ?? 0, takenMs - BackupCatalog.ReverifyAfterMs);
            var sent = new List<SentLog>();
            foreach (LogState state in merged)
                sent.Add(await Send(folder, state, check, verifiedSinceMs));
            if (Archive is { } archive)
            {
                await folder.Write(new ArchiveFile(takenMs, takenMs).PathIn(Node), Describe(states, sent, takenMs));
                archive.LastBaseMs = takenMs;
            }
            return Describe(cutLogs.States, sent, takenMs) with { CutMs = cutLogs.CutMs };
        }
        finally
        {
            for (int shard = 0; shard < logs.ShardCount; shard++)
                logs.Retained.Retain(shard, []);
            if (Archive is null)
                EndArchive();
            Uploader.EndUpload();
        }
    }

    /// <summary>
    /// Checks the ledger against the destination before any segment is retained. The archive catches up first, so that
    /// its next increment refers to no data file from before the snapshot.
    /// </summary>
    private async Task Prepare(BackupFolder folder, bool startArchive)
    {
        BackupFolder archivingFolder = folder with { BeforeListPage = () => KeepArchiving(folder) };
        ledger.Forget(await archivingFolder.MissingPieces(Node, ledger.Pieces));
        if (Archive is { } archive)
            await archive.CatchUp(folder);
        else if (startArchive)
            Uploader.LatestMs = Math.Max(Uploader.LatestMs, (await ArchiveIndex.Read(folder, Node)).LatestMs);
        else
            Uploader.LatestMs = 0;
    }

    private async Task<(LogState[] States, long TakenMs, CutLogs Part)> CaptureAndCut(
        BackupFolder folder, bool startArchive, BackupCut? cut)
    {
        try
        {
            (LogState[] states, long takenMs) = await Capture(startArchive, cut, folder.Cancelled);
            return cut is null || states[0].Map.Level < ClusterLevel.CausalCuts
                ? (states, takenMs, new CutLogs(states, CutMs: null))
                : (states, takenMs, await cut.WaitAndCut(folder, states, () => KeepArchiving(folder)));
        }
        finally
        {
            if (cut is not null)
                logs.StopTimeMarks(cut.Marks);
        }
    }

    /// <summary>Captures all shards under one cluster map, and leaves all segments retained.</summary>
    private async Task<(LogState[] States, long TakenMs)> Capture(
        bool startArchive, BackupCut? cut, CancellationToken cancelled)
    {
        bool startsArchive = startArchive && Archive is null;
        for (int index = 0; index < logs.ShardCount; index++)
            logs.Retained.Retain(index, null);
        LogState[] states = await logs.CaptureAll((shard, found) =>
        {
            if (startsArchive)
                NodeLogs.StartTimeMarks(shard, found, _archiveMarks);
            if (cut is not null)
                NodeLogs.StartTimeMarks(shard, found, cut.Marks);
            return found;
        }, cancelled);
        foreach (LogState state in states)
        {
            if (startsArchive)
                logs.Retained.RetainFrom(state.Shard, state.EndOffset / logs.SegmentBytes);
            ledger.Prune(state);
        }
        long takenMs = Uploader.LatestMs = await Archive.NextUniqueTimeMs(Uploader, logs.Clock, cancelled);
        if (startsArchive)
            _archive = new Archive(Node, logs, Uploader, _archiveMarks, states, takenMs);
        return (states, takenMs);
    }

    private LogState Union(LogState first, LogState second) => first with
    {
        EndOffset = Math.Max(first.EndOffset, second.EndOffset),
        Segments = NodeLogs.Union(logs.LiveSegments(first), logs.LiveSegments(second)),
        OmitsDamagedSegment = first.OmitsDamagedSegment || second.OmitsDamagedSegment,
    };

    private NodeSnapshot Describe(LogState[] states, List<SentLog> sent, long takenMs)
    {
        IEnumerable<ShardSnapshot> shards = states.Zip(sent, (state, log) =>
        {
            ShardSnapshot shard = state.ToSnapshot([.. logs.LiveSegments(state).Select(log.PrefixOf)]);
            return log.IsDamaged ? shard.AsDamaged() : shard;
        });
        return new NodeSnapshot(Node, self.Id, takenMs, logs.SegmentBytes, NodeLogs.Encode(states[0].Map), [.. shards]);
    }

    /// <summary>
    /// Uploads and verifies one shard's log. A damaged segment marks the whole shard as damaged, because the partitions
    /// of the lost records are unknown.
    /// </summary>
    private async Task<SentLog> Send(BackupFolder folder, LogState state, SegmentCheck? check, long verifyCutoffMs)
    {
        await logs.WhenWritten(state, folder.Cancelled);
        var segments = new List<StoredSegment>();
        bool isDamaged = state.OmitsDamagedSegment;
        if (isDamaged)
            _progress = _progress with { Damage = $"shard {state.Shard}: a damaged segment has been deleted" };
        foreach (LogExtent extent in logs.LiveSegments(state))
        {
            long sentBefore = Uploader.SentBytes;
            StoredSegment segment = await Uploader.Send(folder, state.Shard, extent);
            LedgerEntry entry = ledger.Of(state.Shard, extent.Sequence);
            if (check is not null && (entry.VerifiedBytes < segment.Bytes || entry.VerifiedMs <= verifyCutoffMs))
            {
                (segment, string? damage) = await Verify(folder, check, entry, extent, segment);
                isDamaged |= damage is not null;
                if (damage is not null)
                    _progress = _progress with { Damage = $"shard {state.Shard}: {damage}" };
            }
            segments.Add(segment);
            logs.Retained.Release(state.Shard, extent.Sequence);
            _progress = _progress with { DoneBytes = _progress.DoneBytes + segment.Bytes, SentBytes = _progress.SentBytes + Uploader.SentBytes - sentBefore };
            await KeepArchiving(folder);
        }
        return new SentLog(segments.ToDictionary(static segment => segment.Sequence), isDamaged);
    }

    /// <summary>Reads a segment back. If its files are corrupt in the destination, it uploads them once more.</summary>
    private async Task<(StoredSegment Segment, string? Damage)> Verify(
        BackupFolder folder, SegmentCheck check, LedgerEntry entry, LogExtent extent, StoredSegment segment)
    {
        string? damage;
        try
        {
            damage = await check.FindDamage(Node, segment);
        }
        catch (CorruptFileException)
        {
            entry.TruncateAt(0);
            segment = await Uploader.Send(folder, entry.Shard, extent);
            damage = await check.FindDamage(Node, segment);
        }
        (entry.VerifiedBytes, entry.VerifiedMs) = (damage is null ? segment.Bytes : 0, HostClock.Now.WallMs);
        return (segment, damage);
    }

    /// <summary>The uploaded segments of one shard, by sequence number.</summary>
    private sealed record SentLog(Dictionary<long, StoredSegment> Segments, bool IsDamaged)
    {
        internal StoredSegment PrefixOf(LogExtent extent) => Segments[extent.Sequence] with
        {
            Bytes = extent.UsedBytes,
            Pieces = [.. Segments[extent.Sequence].Pieces.Where(piece => piece.Offset < extent.UsedBytes)],
        };
    }
}
