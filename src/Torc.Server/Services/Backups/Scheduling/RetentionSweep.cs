using Torc.Server.Services.Backups.Repository;
using Torc.Server.Services.Backups.Uploads;

namespace Torc.Server.Services.Backups.Scheduling;

/// <summary>
/// Removes from one node's folder the files that no backup and no point in time needs, and stores the archive's index.
/// Files that name pieces are removed before the pieces, so a crash leaves only more than is needed. A piece is removed
/// only after every snapshot that is kept has been read. Names start with a time, so listings stop at the oldest base.
/// </summary>
/// <param name="between">Called between requests, so that the archive does not wait for the sweep.</param>
internal sealed class RetentionSweep(BackupFolder folder, string node, Func<Task> between)
{
    private readonly BackupFolder _folder = folder with { BeforePage = between };

    /// <param name="oldestMs">No point in time up to this one is needed.</param>
    /// <param name="isArchiving">The node's archive goes on from its last base.</param>
    /// <param name="inUse">Pieces that the node may name later.</param>
    /// <param name="sparedFromMs">Pieces with a label from this one on stay.</param>
    internal async Task Run(long oldestMs, bool isArchiving, IEnumerable<SegmentChunk> inUse, long sparedFromMs)
    {
        HashSet<string> used = [.. inUse.Select(static piece => piece.Name)];
        List<string> parts = await SweepBackups();
        List<long> bases = await SweepArchive(oldestMs, isArchiving);

        // The pieces that the increments after a base name are in that base, or were uploaded since.
        sparedFromMs = Math.Min(sparedFromMs, bases.FirstOrDefault(long.MaxValue));
        string end = ArchiveFile.Digits(sparedFromMs);
        HashSet<string> unused = await _folder.Files(BackupFolder.PiecesOf(node)).Select(static piece => piece.Name)
            .TakeWhile(name => string.CompareOrdinal(name, end) < 0)
            .Where(name => !used.Contains(name) && SegmentUploader.LabelOf(name) < sparedFromMs).ToHashSetAsync();
        foreach (string snapshot in bases.Select(ms => new ArchiveFile(ms, ms).PathIn(node)).Concat(parts))
        {
            if (unused.Count == 0)
                return;

            // The index may name a base that was lost. A listed part that cannot be read may still be needed.
            IEnumerable<StoredSegment> segments = parts.Contains(snapshot)
                ? (await _folder.Read<NodeSnapshot>(snapshot)).Segments
                : (await _folder.Find<NodeSnapshot>(snapshot))?.Segments ?? [];
            unused.ExceptWith(segments.SelectMany(static segment => segment.Pieces).Select(static piece => piece.Name));
            await between();
        }
        await Remove(unused.Select(name => $"{BackupFolder.PiecesOf(node)}/{name}").ToAsyncEnumerable());
    }

    /// <summary>Returns the node's snapshots that belong to a backup.</summary>
    private async Task<List<string>> SweepBackups()
    {
        // A manifest is written before its order is removed, so every backup is in at least one of the two listings.
        HashSet<string> backups =
            [.. await _folder.Ids(BackupFolder.Orders), .. await _folder.Ids(BackupFolder.Backups)];
        string outcomes = BackupFolder.OutcomesOf(node);
        List<string> removed =
            [.. (await _folder.Ids(outcomes)).Except(backups).Select(id => BackupFolder.FileOf(outcomes, id))];
        List<string> kept = [];
        foreach (string id in await _folder.Ids(BackupFolder.PartsOf(node)))
        {
            bool isKept = backups.Contains(id)
                || await Has(BackupFolder.Orders, id) || await Has(BackupFolder.Backups, id);
            (isKept ? kept : removed).Add(BackupFolder.FileOf(BackupFolder.PartsOf(node), id));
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

    /// <summary>The index may name a base that was lost, and a restore then starts from an earlier one.</summary>
    private async Task<long> OldestNeededBase(List<long> bases, long oldestMs)
    {
        foreach (long ms in bases.Skip(1).Where(ms => ms <= oldestMs).Reverse())
        {
            if (await _folder.Find<NodeSnapshot>(new ArchiveFile(ms, ms).PathIn(node)) is not null)
                return ms;
        }
        return bases[0];
    }

    /// <summary>A listing may be out of date, and a removed snapshot is gone for good.</summary>
    private Task<bool> Has(string name, string id) =>
        _folder.Place.Read(_folder.PathOf(BackupFolder.FileOf(name, id)), Stream.Null, _folder.Cancelled);

    /// <summary>With parallel requests, because not every S3-compatible server has bulk deletes.</summary>
    private async Task Remove(IAsyncEnumerable<string> names)
    {
        await foreach (string[] batch in names.Chunk(BackupFolder.ParallelRequestsMax))
        {
            await Task.WhenAll(batch.Select(_folder.Delete));
            await between();
        }
    }
}
