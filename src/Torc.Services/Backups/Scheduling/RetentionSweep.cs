using Torc.Services.Backups.Repository;
using Torc.Services.Backups.Uploads;

namespace Torc.Services.Backups.Scheduling;

/// <summary>
/// Deletes from one node's folder the files that no backup and no retained point in time needs, and stores the
/// archive's index. Metadata files are deleted before the pieces (data files) that they refer to, so a crash only
/// leaves extra files. A piece is deleted only after every retained snapshot has been checked for references. File
/// names start with a time, so listings can stop at the archive's oldest base snapshot.
/// </summary>
/// <param name="yieldToArchive">Called between requests, so that the archive does not wait for the sweep.</param>
/// <remarks>The archive consists of bases (full snapshots) and increments (the log data written since).</remarks>
internal sealed class RetentionSweep(BackupFolder folder, string node, Func<Task> yieldToArchive)
{
    private readonly BackupFolder _folder = folder with { BeforeListPage = yieldToArchive };

    /// <param name="oldestMs">Points in time up to and including this one have expired.</param>
    /// <param name="isArchiving">Whether the node is still archiving, and therefore needs its last base.</param>
    /// <param name="inUse">Pieces that the node's future snapshots may refer to.</param>
    /// <param name="keepFromMs">Pieces whose name starts with this time or a later one are kept.</param>
    internal async Task Run(long oldestMs, bool isArchiving, IEnumerable<SegmentPiece> inUse, long keepFromMs)
    {
        HashSet<string> used = [.. inUse.Select(static piece => piece.Name)];
        List<string> snapshots = await SweepBackups();
        List<long> bases = await SweepArchive(oldestMs, isArchiving);

        // An increment refers only to pieces that are in the preceding base, or were uploaded after it.
        keepFromMs = Math.Min(keepFromMs, bases.FirstOrDefault(long.MaxValue));
        string end = ArchiveFile.FormatTime(keepFromMs);
        HashSet<string> unused = await _folder.Files(BackupFolder.PiecesOf(node)).Select(static piece => piece.Name)
            .TakeWhile(name => string.CompareOrdinal(name, end) < 0)
            .Where(name => !used.Contains(name) && SegmentUploader.TimeOfPiece(name) < keepFromMs).ToHashSetAsync();
        foreach (string snapshot in bases.Select(ms => new ArchiveFile(ms, ms).PathIn(node)).Concat(snapshots))
        {
            if (unused.Count == 0)
                return;

            // The index may list a base that was lost. But an unreadable snapshot of a backup fails the sweep, because
            // its pieces may still be needed.
            IEnumerable<StoredSegment> segments = snapshots.Contains(snapshot)
                ? (await _folder.Read<NodeSnapshot>(snapshot)).Segments
                : (await _folder.ReadIfExists<NodeSnapshot>(snapshot))?.Segments ?? [];
            unused.ExceptWith(segments.SelectMany(static segment => segment.Pieces).Select(static piece => piece.Name));
            await yieldToArchive();
        }
        await Remove(unused.Select(name => $"{BackupFolder.PiecesOf(node)}/{name}").ToAsyncEnumerable());
    }

    /// <summary>Returns the node's snapshots that belong to a backup.</summary>
    private async Task<List<string>> SweepBackups()
    {
        // A manifest is written before its request is deleted, so every backup is in at least one of the two listings.
        HashSet<string> backups =
            [.. await _folder.Ids(BackupFolder.Requests), .. await _folder.Ids(BackupFolder.Backups)];
        string outcomes = BackupFolder.OutcomesOf(node);
        List<string> removed =
            [.. (await _folder.Ids(outcomes)).Except(backups).Select(id => BackupFolder.FileOf(outcomes, id))];
        List<string> kept = [];
        foreach (string id in await _folder.Ids(BackupFolder.SnapshotsOf(node)))
        {
            bool isKept = backups.Contains(id)
                || await Exists(BackupFolder.Requests, id) || await Exists(BackupFolder.Backups, id);
            (isKept ? kept : removed).Add(BackupFolder.FileOf(BackupFolder.SnapshotsOf(node), id));
        }
        await Remove(removed.ToAsyncEnumerable());
        return kept;
    }

    /// <summary>Returns the bases that are kept. The index is stored first, so it never names a removed file.</summary>
    private async Task<List<long>> SweepArchive(long oldestMs, bool isArchiving)
    {
        ArchiveIndex index = await ArchiveIndex.Read(_folder, node);
        if (index.LatestMs == 0)
            return [];
        long keptFromMs = index.Bases.Count == 0 || (!isArchiving && index.LatestMs <= oldestMs)
            ? index.LatestMs + 1
            : await OldestNeededBase(index.Bases, oldestMs);
        index.DropBefore(keptFromMs);
        await index.Save(_folder, node);
        await Remove(ArchiveFile.List(_folder, node).TakeWhile(file => file.ToMs < keptFromMs)
            .Select(file => file.PathIn(node)));
        return index.Bases;
    }

    /// <summary>
    /// Returns the oldest base to keep. It skips indexed bases that were lost, because a restore then starts from an
    /// earlier one.
    /// </summary>
    private async Task<long> OldestNeededBase(List<long> bases, long oldestMs)
    {
        foreach (long ms in bases.Skip(1).Where(ms => ms <= oldestMs).Reverse())
        {
            if (await _folder.ReadIfExists<NodeSnapshot>(new ArchiveFile(ms, ms).PathIn(node)) is not null)
                return ms;
        }
        return bases[0];
    }

    /// <summary>
    /// Checks directly whether a file exists, because a listing may be stale and deleting a snapshot is irreversible.
    /// </summary>
    private Task<bool> Exists(string name, string id) =>
        _folder.Destination.Read(_folder.PathOf(BackupFolder.FileOf(name, id)), Stream.Null, _folder.Cancelled);

    /// <summary>
    /// Deletes files with parallel requests, because not every S3-compatible server has bulk deletes.
    /// </summary>
    private async Task Remove(IAsyncEnumerable<string> names)
    {
        await foreach (string[] batch in names.Chunk(BackupFolder.ParallelRequestsMax))
        {
            await Task.WhenAll(batch.Select(_folder.Delete));
            await yieldToArchive();
        }
    }
}
