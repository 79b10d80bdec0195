using Torc.Commands.Restore.Reading;
using Torc.Platform.Disks;
using Torc.Platform.Encryption;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Services.Migration;
using Torc.Storage;

namespace Torc.Cli.Restore;

/// <summary>
/// A backup or point in time that has been downloaded and opened. It provides the saved cluster's data, and reports any
/// damage.
/// </summary>
internal sealed class BackupContent : IDisposable
{
    private readonly List<StagedSegments> _staged = [];
    private readonly List<SavedLog> _logs = [];
    private RestorePoint _point;

    private BackupContent(RestorePoint point)
    {
        _point = point;
        Cluster = new SavedCluster(point.Map, _logs);
    }

    internal SavedCluster Cluster { get; private set; }

    /// <summary>
    /// Whether the logs of <see cref="Cluster"/> form a consistent cut: they all end at the same causal time, and
    /// together cover every partition.
    /// </summary>
    internal bool IsConsistentCut { get; private set; }

    /// <summary>
    /// One message for each absent node, damaged log and lost value. The list can grow as more values are read.
    /// </summary>
    internal IReadOnlyList<string> Problems =>
    [
        .. _point.AbsenceReasons,
        .. _logs.Where(static log => log.Damages.Count > 0).Select(static log => $"node {log.Shard.Node}, shard {log.Shard.Shard}: {Describe(log.Damages)}"),
        .. Cluster.LostKeys.Select(static lost =>
            $"no replica has all chunks of the last value of {KeyText.Of(lost.Key)} in database {lost.Keyspace}"),
    ];

    /// <summary>
    /// The partitions that may lack acknowledged writes. A replica in a damaged log does not count as coverage,
    /// although its readable records are still restored.
    /// </summary>
    internal IReadOnlyList<int> IncompletePartitions =>
        _point.IncompletePartitionsAssuming((node, shard) => IsDamaged(node, shard) ? shard.AsDamaged() : shard);

    /// <summary>
    /// Whether the backup is complete only under an assumption: that nodes whose version does not record hinted
    /// handoffs were not delivering hints during the backup. The check assumes the worst for those nodes, namely that
    /// their deliveries never finished, and tests whether a partition could then lack writes.
    /// </summary>
    internal bool DependsOnUnrecordedHints => IncompletePartitions.Count == 0 && _point.IncompletePartitionsAssuming((node, shard) =>
        IsDamaged(node, shard) ? shard.AsDamaged()
        : shard with { HintsSettledMs = shard.HintsSettledMs ?? long.MaxValue }).Count > 0;

    /// <summary>Whether the backup contains every acknowledged write, judging by the data read so far.</summary>
    internal bool IsComplete => IncompletePartitions.Count == 0 && Cluster.LostValues == 0;

    /// <summary>Fetches every log, and verifies each of its records.</summary>
    /// <param name="folder">The folder with the cluster's backups.</param>
    /// <param name="point">The backup or point in time to open.</param>
    /// <param name="keys">The encryption keys of all nodes.</param>
    internal static async Task<BackupContent> Open(
        BackupFolder folder, RestorePoint point, KeyRing keys, WorkDirectory work)
    {
        StoredSegment[] segments = [.. point.Nodes.SelectMany(static node => node.Segments)];
        if (segments.Select(static segment => StoredName.Parse(segment.Name))
            .FirstOrDefault(name => name.IsEncrypted && keys.Find(name.KeyId) is null) is { KeyId: { } missingKey })
            throw new DataDirectoryException($"the backup is encrypted with key {missingKey}, {keys.WhyMissing()}");
        long bytes = segments.Sum(static segment => (long)segment.Bytes);
        var content = new BackupContent(point);
        try
        {
            await content.Download(folder, keys, work, bytes);
            content.UseCommonCut();
            return content;
        }
        catch (Exception error)
        {
            content.Dispose();
            if (error is IOException or UnauthorizedAccessException)
                throw WorkDirectory.Unwritable(work.Path, error);
            if (error is not BackupException)
                throw;
            string message = $"the backup could not be downloaded: {error.Message.TrimEnd('.')}. Nothing was changed. "
                + "Run the command again when the backup destination can be read";
            throw new RestoreException(message) { IsResumable = true };
        }
    }

    public void Dispose()
    {
        _logs.ForEach(static log => log.Dispose());
        _staged.ForEach(static staged => staged.Dispose());
    }

    private async Task Download(BackupFolder folder, KeyRing keys, WorkDirectory work, long bytes)
    {
        (NodeSnapshot Node, ShardSnapshot Shard)[] logs =
            [.. _point.Nodes.SelectMany(static node => node.Shards.Select(shard => (node, shard)))];
        _staged.AddRange(logs.Select(log => new StagedSegments(work, log.Node.Folder, log.Shard)));
        work.Prepare(_staged.SelectMany(static staged => staged.Keys), bytes);
        using var progress = new ProgressLine("fetching the backup", bytes);
        foreach (((NodeSnapshot node, ShardSnapshot shard), StagedSegments staged) in logs.Zip(_staged))
        {
            await staged.Copy(folder, progress.Add);
            var saved = new SavedShard(node.Id, shard.Index, node.Shards.Count, node.SegmentBytes, shard.EndOffset)
            {
                Missing = staged.Missing,
            };
            _logs.Add(new SavedLog(saved, new EncryptedDisk(staged, keys, node.Folder), _point.Map.PartitionCount));
        }
    }

    /// <summary>
    /// Excludes the nodes whose logs do not end at the common cut, unless that could lose acknowledged writes.
    /// </summary>
    private void UseCommonCut()
    {
        RestorePoint intact = _point.WithShards((node, shard) => IsDamaged(node, shard) ? shard.AsDamaged() : shard);
        if (intact.CommonCutMs is not { } cutMs)
            return;
        IEnumerable<long?> cuts = _point.Nodes.SelectMany(static node => node.Shards.Select(_ => node.CutMs));
        SavedLog[] logs = [.. _logs.Zip(cuts).Where(log => log.Second == cutMs).Select(static log => log.First)];
        _point = new RestorePoint(_point.AtMs, [.. _point.Nodes.Where(node => node.CutMs == cutMs)], _point.AbsenceReasons);
        Cluster = new SavedCluster(_point.Map, logs);
        IsConsistentCut = true;
    }

    private static string Describe(IReadOnlyList<Damage> damages) =>
        (damages[0].File.Length == 0 ? "" : $"{damages[0].File} at {damages[0].Offset}: ") + damages[0].Description.TrimEnd('.');

    private bool IsDamaged(NodeSnapshot node, ShardSnapshot shard) =>
        _logs.Exists(log => log.Shard.Node == node.Id && log.Shard.Shard == shard.Index && log.Damages.Count > 0);
}
