using Torc.Core.Maps;
using Torc.Services.Backups.Destinations;

namespace Torc.Services.Backups.Repository;

/// <summary>
/// Reads the continuous archive for a point-in-time restore. A node's log at a given time consists of its last base
/// snapshot before that time and the increments since, truncated at the offset that their time marks give. An instance
/// reads each node's index only once. Not thread-safe.
/// </summary>
/// <param name="onRead">Called with the node's folder, the number of increments read, and their total.</param>
/// <remarks>
/// An increment is a file of appended log data, and its time marks map times to log offsets. A failover declares the
/// nodes of an unreachable data center lost, and the other nodes are its survivors.
/// </remarks>
internal sealed class RecoveryWindows(BackupFolder folder, Action<string, int, int>? onRead = null)
{
    private const int SegmentHeaderBytes = 64;

    /// <summary>Completes the message about which nodes are absent from a restore point.</summary>
    private const string OnlyLostNodes =
        "all survivors of a failover. Only nodes that were declared lost have archived this point in time";

    /// <summary>
    /// A cache of increments, without their time marks. The search for the latest complete restore point needs them
    /// several times.
    /// </summary>
    private readonly Dictionary<(string Node, ArchiveFile File), ArchiveRange> _increments = [];
    private (string Node, ArchiveIndex Index)[]? _indexes;

    /// <summary>
    /// Returns the restorable periods of each node, oldest first and keyed by the node's folder. Consecutive periods
    /// are separated by a gap.
    /// </summary>
    internal async Task<SortedDictionary<string, List<Period>>> Periods() => new(
        (await Indexes()).Where(static node => node.Index.Periods.Any())
            .ToDictionary(static node => node.Node, static node => node.Index.Periods.ToList()),
        StringComparer.Ordinal);

    /// <summary>
    /// Returns the restore point for a time. To within clock skew, it contains every write that was acknowledged before
    /// that time, and none that was sent after it.
    /// </summary>
    internal async Task<RestorePoint> RestorePointAt(long wallMs)
    {
        (List<NodeSnapshot> nodes, Dictionary<string, string> problems) = ([], []);
        foreach ((string node, ArchiveIndex index) in await Indexes())
        {
            try
            {
                if (await Find(node, index, wallMs) is { } snapshot)
                    nodes.Add(snapshot);
            }
            catch (CorruptFileException error)
            {
                problems[node] = error.Message;
            }
        }
        if (nodes.Count == 0)
            throw new BackupException(string.Join("; ",
                problems.Values.Prepend("no node's archive covers this point in time")));
        List<NodeSnapshot> survivors = Coverage.WithoutLostNodes(nodes, await LastMapsOfAbsent(nodes, wallMs));
        if (survivors.Count == 0)
            return new RestorePoint(wallMs, nodes, [OnlyLostNodes]).WithShards(static (_, shard) => shard.AsDamaged());
        nodes = survivors;
        var point = new RestorePoint(wallMs, nodes, []);
        IEnumerable<NodeInfo> absent = point.Map.Nodes.Where(member => !nodes.Exists(node => node.Id == member.Id));
        return point
            with
        {
            AbsenceReasons = [.. absent.Select(member => $"node {member.Id}: "
            + $"{problems.GetValueOrDefault(BackupFolder.NameOf(member), "its archive does not cover this point in time")}")]
        };
    }

    /// <summary>
    /// The last maps of the members whose archives end before a time. A data center that is cut off does not know that
    /// it was declared lost, and its archives may reach further than those of all survivors.
    /// </summary>
    private async Task<List<ClusterMap>> LastMapsOfAbsent(List<NodeSnapshot> present, long wallMs)
    {
        HashSet<string> absent =
        [
            .. present.Select(Coverage.MapOf)
                .Where(static map => map is { DataCenterCount: > 1, Level: >= ClusterLevel.Failovers })
                .SelectMany(static map => map.Nodes).Select(static member => BackupFolder.NameOf(member))
                .Except(present.Select(static node => node.Folder)),
        ];
        List<ClusterMap> maps = [];
        foreach ((string node, ArchiveIndex index) in await Indexes())
        {
            long endMs = index.Periods.LastOrDefault(period => period.ToMs < wallMs).ToMs;
            try
            {
                if (absent.Contains(node) && await Find(node, index, endMs) is { } last)
                    maps.Add(Coverage.MapOf(last));
            }
            catch (CorruptFileException)
            {
                // The restore needs no data from this archive, and every other survivor has the map too.
            }
        }
        return maps;
    }

    private async Task<(string Node, ArchiveIndex Index)[]> Indexes()
    {
        if (_indexes is not null)
            return _indexes;
        var indexes = new List<(string, ArchiveIndex)>();
        foreach (string[] nodes in (await folder.NodeFolders()).Chunk(BackupFolder.ParallelRequestsMax))
            indexes.AddRange(nodes.Zip(await Task.WhenAll(nodes.Select(node => ArchiveIndex.Read(folder, node)))));
        return _indexes = [.. indexes];
    }

    private async Task<NodeSnapshot?> Find(string node, ArchiveIndex index, long wallMs)
    {
        if (!index.Periods.Any(period => period.FromMs < wallMs && wallMs <= period.ToMs))
            return null;

        // If a base is missing, an earlier base and its increments still reach this time.
        foreach (long baseMs in index.Bases.Where(ms => ms < wallMs).Reverse())
        {
            if (await folder.ReadIfExists<NodeSnapshot>(new ArchiveFile(baseMs, baseMs).PathIn(node)) is { } start)
                return await IncrementsBetween(node, baseMs, wallMs) is { } files ? await Replay(node, start, files, wallMs) : null;
        }
        return null;
    }

    private async Task<NodeSnapshot> Replay(string node, NodeSnapshot snapshot, List<ArchiveFile> files, long wallMs)
    {
        ShardLogBuilder[] logs = [.. snapshot.Shards.Select(static shard => new ShardLogBuilder(shard))];
        int done = 0;
        foreach (ArchiveFile[] batch in files.Chunk(BackupFolder.ParallelRequestsMax))
        {
            ArchiveRange[] increments = await Task.WhenAll(batch.Select(file =>
                file.ToMs < wallMs && _increments.TryGetValue((node, file), out ArchiveRange? known)
                    ? Task.FromResult(known)
                    : Read(node, file)));
            foreach ((ArchiveFile file, ArchiveRange increment) in batch.Zip(increments))
            {
                foreach ((ShardLogBuilder log, ShardArchiveRange shard) in logs.Zip(increment.Shards))
                    log.Add(shard, wallMs);
                snapshot = snapshot with
                {
                    Map = increment.Maps.LastOrDefault(map => map.AtMs < wallMs)?.Map ?? snapshot.Map,
                    // The logs end consistently across nodes only if the marks use the cluster's shared causal clock.
                    CutMs = increment.IsCausal ? wallMs : null,
                };
                _increments[(node, file)] =
                    increment with { Shards = [.. increment.Shards.Select(static shard => shard with { Marks = [] })] };
            }
            done += batch.Length;
            onRead?.Invoke(node, done, files.Count);
        }
        return snapshot with { TakenMs = wallMs, Shards = [.. logs.Select(log => log.Cut(snapshot.SegmentBytes))] };
    }

    /// <summary>The increments that lead from a base to a point in time; null if there is a gap.</summary>
    private async Task<List<ArchiveFile>?> IncrementsBetween(string node, long baseMs, long wallMs)
    {
        var files = new List<ArchiveFile>();
        long reachedMs = baseMs;
        await foreach (ArchiveFile file in ArchiveFile.List(folder, node, baseMs).Where(static file => !file.IsBase))
        {
            if (file.FromMs > reachedMs)
                return null;
            files.Add(file);
            reachedMs = file.ToMs;
            if (reachedMs >= wallMs)
                return files;
        }
        return null;
    }

    /// <summary>
    /// Reads an increment or its replacement, because an idle node keeps replacing its last, empty increment with a
    /// longer one.
    /// </summary>
    private async Task<ArchiveRange> Read(string node, ArchiveFile file)
    {
        const int triesMax = 20;
        for (int tries = 1; tries < triesMax; tries++)
        {
            if (await folder.ReadIfExists<ArchiveRange>(file.PathIn(node)) is { } increment)
                return increment;
            file = await ArchiveFile.List(folder, node, file.ToMs).Where(static later => !later.IsBase)
                .TakeWhile(later => later.FromMs == file.FromMs).LastOrDefaultAsync(file);
        }
        return await folder.Read<ArchiveRange>(file.PathIn(node));
    }

    private sealed class ShardLogBuilder(ShardSnapshot start)
    {
        private readonly List<StoredSegment> _segments = [.. start.Segments];
        private readonly HashSet<long> _inBase = [.. start.Segments.Select(static segment => segment.Sequence)];
        private readonly long _startOffset = start.EndOffset;

        /// <summary>A restore may not see the damage itself, because the base may omit the damaged segment.</summary>
        private readonly bool _isBaseDamaged = start is { Whole: [], HintsSettledMs: long.MaxValue };

        private ShardSnapshot _last = start;

        internal void Add(ShardArchiveRange increment, long wallMs)
        {
            if (increment.FromOffset > _last.EndOffset)
                throw new CorruptFileException($"the archive of shard {_last.Index} lacks the log from {_last.EndOffset} to {increment.FromOffset}");
            _segments.AddRange(increment.Log.Segments);
            _last = increment.Log with { EndOffset = Math.Max(_startOffset, TimeMarks.OffsetAt(increment.Marks, wallMs) ?? increment.Log.EndOffset) };
        }

        /// <summary>
        /// Assembles the log up to the restore point. It omits segments that predate the base but are not in it,
        /// because they had been compacted by then.
        /// </summary>
        internal ShardSnapshot Cut(int segmentBytes)
        {
            IEnumerable<StoredSegment> segments = _segments.GroupBy(static segment => segment.Sequence)
                .Where(parts => _inBase.Contains(parts.Key) || (parts.Key * segmentBytes) + SegmentHeaderBytes >= _startOffset)
                .Select(parts => parts.First() with
                {
                    Bytes = (int)Math.Clamp(_last.EndOffset - (parts.Key * segmentBytes), 0, parts.Max(static part => part.Bytes)),
                    Pieces = [.. parts.SelectMany(static part => part.Pieces).Distinct()
                        .OrderBy(static piece => piece.Offset).ThenByDescending(static piece => piece.Bytes)],
                });
            ShardSnapshot log = _last with
            {
                Segments = [.. segments.Where(static segment => segment.Bytes > SegmentHeaderBytes)
                    .OrderBy(static segment => segment.Sequence)]
            };
            return _isBaseDamaged ? log.AsDamaged() : log;
        }
    }
}
