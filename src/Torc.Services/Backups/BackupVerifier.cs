using Torc.Platform.Encryption;
using Torc.Platform.Runtime;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Services.Backups.Uploads;

namespace Torc.Services.Backups;

/// <summary>
/// Verifies a backup by reading back the snapshots of all nodes, and stores the result in the destination. If the
/// destination itself fails, <paramref name="onFailure"/> receives the reason and no result is stored, because that
/// does not mean that the backup is damaged.
/// </summary>
internal sealed class BackupVerifier(KeyRing keys, Action<string> onFailure)
{
    private const int ProblemsMax = 100;
    private volatile string _runningId = "";

    /// <summary>The ID of the backup that is being verified, or empty.</summary>
    internal string RunningId => _runningId;

    /// <summary>Starts a verification in the background. Calls must not overlap.</summary>
    internal Task Begin(BackupCatalogReader reader, Manifest backup, BackupThrottle throttle)
    {
        if (_runningId.Length > 0)
            throw new BackupException(
                $"this node is already verifying backup {_runningId}; try again when it has finished");
        _runningId = backup.Id;
        return Task.Run(async () =>
        {
            try
            {
                Verification result = await Run(reader.Folder, backup, throttle);

                // If the backup was removed during the run, its missing files are not damage.
                if ((await reader.Read()).Backups.Any(kept => kept.Id == backup.Id))
                    await reader.Folder.Write(BackupFolder.FileOf(BackupFolder.Verifications, backup.Id), result);
                await reader.NotifyChanged();
            }
            catch (Exception error)
            {
                onFailure($"the verification of {backup.Id} did not finish: {error.Message.ReplaceLineEndings(" ")}");
            }
            finally
            {
                _runningId = "";
            }
        });
    }

    internal async Task<Verification> Run(BackupFolder folder, Manifest backup, BackupThrottle throttle)
    {
        (long begunMs, long bytes, List<string> problems) = (HostClock.Now.WallMs, 0, []);
        using var check = new SegmentCheck(folder, keys, throttle);
        await Try(problems, () => folder.Read<Manifest>(BackupFolder.FileOf(BackupFolder.Backups, backup.Id)));
        foreach (NodeOutcome node in backup.Nodes.Where(static node => node.Problem.Length == 0))
        {
            if (await Try(problems, () => folder.Read<NodeSnapshot>(BackupFolder.FileOf(BackupFolder.SnapshotsOf(node.Folder), backup.Id))) is not { } snapshot)
                continue;
            foreach (StoredSegment segment in snapshot.Segments)
            {
                // Skip damage that the node reported itself: the manifest already records it, and does not count the
                // affected replicas.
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
