using Torc.Services.Backups.Destinations;

namespace Torc.Services.Backups.Repository;

/// <summary>The points in time after <paramref name="FromMs"/>, up to and including <paramref name="ToMs"/>.</summary>
internal readonly record struct Period(long FromMs, long ToMs);

/// <summary>
/// A summary of the listing of one node's archive, which consists of bases (full snapshots) and increments (the log
/// data written since). With an increment every five seconds, it grows by 17,280 files a day. The task that deletes
/// expired files stores the index, so that a reader lists only the files after its last base. That is safe because no
/// file is ever added before an existing base.
/// The stored index is only a cache. A reader lists the whole archive if it is missing or damaged. Older versions do
/// not update it, but they only append files and delete the oldest ones, and a reader detects both.
/// </summary>
/// <param name="Bases">The times of the bases, oldest first.</param>
/// <param name="Runs">
/// The gapless periods of the archive. Each starts at a base, and has zero length if no increment follows.
/// </param>
internal sealed record ArchiveIndex(List<long> Bases, List<Period> Runs)
{
    /// <summary>The time of the newest file, or 0.</summary>
    internal long LatestMs { get; private set; }

    /// <summary>The restorable periods, oldest first. Consecutive periods are separated by a gap.</summary>
    internal IEnumerable<Period> Periods => Runs.Where(static run => run.FromMs < run.ToMs);

    internal static string PathOf(string node) => $"{BackupFolder.Nodes}/{node}/archive-index.json";

    /// <summary>Reads the stored index, and brings it up to date from the listing.</summary>
    internal static async Task<ArchiveIndex> Read(BackupFolder folder, string node)
    {
        ArchiveIndex index = await Stored(folder, node) ?? new ArchiveIndex([], []);
        if (index.Bases.Count > 0)
        {
            ArchiveFile? oldest = await ArchiveFile.List(folder, node).Select(static file => (ArchiveFile?)file)
                .FirstOrDefaultAsync();
            index.DropBefore(oldest?.ToMs ?? long.MaxValue);
        }
        index.LatestMs = index.Bases.LastOrDefault();
        await foreach (ArchiveFile file in ArchiveFile.List(folder, node, afterBaseMs: index.LatestMs))
            index.Add(file);
        return index;
    }

    /// <summary>Drops the bases before a time, and the points in time that depend on them.</summary>
    internal void DropBefore(long ms)
    {
        Bases.RemoveAll(baseMs => baseMs < ms);
        long firstMs = Bases.FirstOrDefault(long.MaxValue);
        Runs.RemoveAll(run => run.ToMs < firstMs);
        if (Runs is [Period first, ..] && first.FromMs < firstMs)
            Runs[0] = first with { FromMs = firstMs };
    }

    internal Task Save(BackupFolder folder, string node) =>
        Bases.Count > 0 ? folder.Write(PathOf(node), this) : folder.Delete(PathOf(node));

    private static async Task<ArchiveIndex?> Stored(BackupFolder folder, string node)
    {
        try
        {
            return await folder.ReadIfExists<ArchiveIndex>(PathOf(node));
        }
        catch (CorruptFileException)
        {
            return null;
        }
    }

    /// <summary>Adds the next file in name order. An increment that continues no run is ignored.</summary>
    private void Add(ArchiveFile file)
    {
        LatestMs = file.ToMs;
        if (file.IsBase)
            Bases.Add(file.ToMs);
        int continued = Runs.FindIndex(run => run.ToMs >= file.FromMs);
        if (continued >= 0)
        {
            Runs.RemoveRange(continued + 1, Runs.Count - continued - 1);
            Runs[continued] = Runs[continued] with { ToMs = file.ToMs };
        }
        else if (file.IsBase)
        {
            Runs.Add(new Period(file.FromMs, file.ToMs));
        }
    }
}
