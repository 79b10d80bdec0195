using Torc.Server.Platform.Encryption;
using Torc.Server.Platform.Runtime;
using Torc.Server.Services.Backups.Destinations;
using Torc.Server.Services.Backups.Repository;
using Torc.Server.Services.Backups.Uploads;

namespace Torc.Server.Services.Backups;

/// <summary>Reads all of a backup again, the parts of all nodes, and leaves what it found in the place. A place that fails meanwhile says nothing of the backup.</summary>
internal sealed class BackupVerifier(KeyRing keys)
{
    private const int ProblemsMax = 100;
    private volatile string _underWay = "";

    /// <summary>The id of a backup, or empty.</summary>
    internal string UnderWay => _underWay;

    /// <summary>From one task at a time.</summary>
    internal void Begin(BackupCatalogReader catalogue, Manifest backup, BackupThrottle pace)
    {
        if (_underWay.Length > 0)
            throw new BackupException(
                $"this node is already verifying backup {_underWay}; try again when it has finished");
        _underWay = backup.Id;
        _ = Task.Run(async () =>
        {
            try
            {
                Verification found = await Run(catalogue.Folder, backup, pace);

                // The pieces of a backup that was removed meanwhile are rightly missing.
                if ((await catalogue.Read()).Backups.Any(kept => kept.Id == backup.Id))
                    await catalogue.Folder.Write(BackupFolder.FileOf(BackupFolder.Verifications, backup.Id), found);
                await catalogue.Ring();
            }
            finally
            {
                _underWay = "";
            }
        });
    }

    internal async Task<Verification> Run(BackupFolder folder, Manifest backup, BackupThrottle pace)
    {
        (long begunMs, long bytes, List<string> problems) = (HostClock.Now.WallMs, 0, []);
        using var check = new SegmentCheck(folder, keys, pace);
        await Try(problems, () => folder.Read<Manifest>(BackupFolder.FileOf(BackupFolder.Backups, backup.Id)));
        foreach (NodeOutcome node in backup.Nodes.Where(static node => node.Problem.Length == 0))
        {
            if (await Try(problems, () => folder.Read<NodeSnapshot>(BackupFolder.FileOf(BackupFolder.PartsOf(node.Folder), backup.Id))) is not { } part)
                continue;
            foreach (StoredSegment segment in part.Segments)
            {
                // What the node found itself is in the manifest, and its copies count for nothing there.
                if (await Try(problems, () => check.FindDamage(node.Folder, segment)) is { } damage
                    && node.Damage.Length == 0)
                    problems.Add($"node {node.Id}: {damage}");
                bytes += segment.Bytes;
            }
        }
        return new Verification(backup.Id, begunMs, bytes, [.. problems.Take(ProblemsMax)]);
    }

    private static async Task<T?> Try<T>(List<string> problems, Func<Task<T>> read)
    {
        try
        {
            return await read();
        }
        catch (CorruptFileException error)
        {
            problems.Add(error.Message);
            return default;
        }
    }
}
