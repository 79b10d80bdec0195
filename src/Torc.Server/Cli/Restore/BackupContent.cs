using Torc.Commands.Restore.Reading;
using Torc.Server.Platform.Disks;
using Torc.Server.Platform.Encryption;
using Torc.Server.Platform.Text;
using Torc.Server.Services.Backups.Destinations;
using Torc.Server.Services.Backups.Repository;
using Torc.Server.Services.Migration;
using Torc.Storage;

namespace Torc.Server.Cli.Restore;

/// <summary>A backup, or a moment, that was fetched and opened: what its cluster held, and what is wrong with it.</summary>
internal sealed class BackupContent : IDisposable
{
    private const string LargeFiles = "/var/tmp";

    private readonly RestorePoint _point;
    private readonly List<StagedSegments> _staged = [];
    private readonly List<SavedLog> _logs = [];

    private BackupContent(RestorePoint point)
    {
        _point = point;
        Cluster = new SavedCluster(point.Map, _logs);
    }

    internal SavedCluster Cluster { get; }

    /// <summary>One line for each node that is absent, each damaged log, and each lost value. Reading may find more.</summary>
    internal IReadOnlyList<string> Problems =>
    [
        .. _point.Absent,
        .. _logs.Where(static log => log.Damages.Count > 0).Select(static log => $"node {log.Shard.Node}, shard {log.Shard.Shard}: {Describe(log.Damages)}"),
        .. Cluster.LostKeys.Select(static lost =>
            $"no replica has all chunks of the last value of {KeyText.Of(lost.Key)} in database {lost.Keyspace}"),
    ];

    /// <summary>Partitions that may lack acknowledged writes. A copy in a damaged log counts for nothing here, although what can be read of it is used.</summary>
    internal IReadOnlyList<int> Uncovered =>
        _point.UncoveredIf((node, shard) => IsDamaged(node, shard) ? shard.AsDamaged() : shard);

    /// <summary>It is complete only if nodes that did not record their hint deliveries made none then.</summary>
    internal bool DependsOnUnrecordedHints => Uncovered.Count == 0 && _point.UncoveredIf((node, shard) =>
        IsDamaged(node, shard) ? shard.AsDamaged()
        : shard with { HintsSettledMs = shard.HintsSettledMs ?? long.MaxValue }).Count > 0;

    /// <summary>Every acknowledged write is in it, as far as it was read.</summary>
    internal bool Suffices => Uncovered.Count == 0 && Cluster.LostValues == 0;

    /// <summary>Fetches every log, and verifies each of its records.</summary>
    /// <param name="folder">Of the cluster.</param>
    /// <param name="point">In it.</param>
    /// <param name="keys">Of all nodes.</param>
    /// <param name="workDirectory">Null: the system's.</param>
    internal static async Task<BackupContent> Open(BackupFolder folder, RestorePoint point, KeyRing keys, string? workDirectory)
    {
        StoredSegment[] segments = [.. point.Nodes.SelectMany(static node => node.Segments)];
        if (segments.Select(static segment => StoredName.Parse(segment.Name)).FirstOrDefault(name => name.IsEncrypted && keys.Find(name.KeyId) is null) is { KeyId: { } lacking })
            throw new DataDirectoryException($"the backup is encrypted with key {lacking}, {keys.WhyMissing()}");
        long bytes = segments.Sum(static segment => (long)segment.Bytes);
        string directory = WithRoom(workDirectory ?? (Environment.GetEnvironmentVariable("TMPDIR") is null && Directory.Exists(LargeFiles) ? LargeFiles : Path.GetTempPath()), bytes);
        var content = new BackupContent(point);
        try
        {
            using var progress = new ProgressLine("fetching the backup", bytes);
            foreach (NodeSnapshot node in point.Nodes)
            {
                foreach (ShardSnapshot shard in node.Shards)
                {
                    content._staged.Add(new StagedSegments(directory));
                    await content._staged[^1].Copy(folder, node.Folder, shard.Segments, progress.Add);
                    var saved = new SavedShard(node.Id, shard.Index, node.Shards.Count, node.SegmentBytes, shard.EndOffset) { Missing = content._staged[^1].Missing };
                    content._logs.Add(new SavedLog(saved, new EncryptedDisk(content._staged[^1], keys, node.Folder), point.Map.PartitionCount));
                }
            }
            return content;
        }
        catch (Exception error)
        {
            content.Dispose();
            if (error is UnauthorizedAccessException)
                throw new RestoreException($"{directory} is not writable: choose another directory with --work-dir");
            if (error is BackupException)
            {
                throw new RestoreException($"the backup could not be downloaded: {error.Message.TrimEnd('.')}. "
                    + "Nothing was changed. Run the command again when the backup destination can be read");
            }
            throw;
        }
    }

    public void Dispose()
    {
        Cluster.Dispose();
        _staged.ForEach(static staged => staged.Dispose());
    }

    private static string WithRoom(string directory, long bytes)
    {
        if (!Directory.Exists(directory))
            throw new RestoreException($"there is no directory {directory}: use --work-dir with an existing directory");
        long free = new DriveInfo(directory).AvailableFreeSpace;
        return free > bytes
            ? directory
            : throw new RestoreException(
                $"a copy of the backup needs {ByteSize.Format(bytes)}, but {directory} has only "
                    + $"{ByteSize.Format(free)} free: choose another directory with --work-dir");
    }

    private static string Describe(IReadOnlyList<Damage> damages) =>
        (damages[0].File.Length == 0 ? "" : $"{damages[0].File} at {damages[0].Offset}: ") + damages[0].What.TrimEnd('.');

    private bool IsDamaged(NodeSnapshot node, ShardSnapshot shard) => _logs.Exists(log => log.Shard.Node == node.Id && log.Shard.Shard == shard.Index && log.Damages.Count > 0);
}
