using Microsoft.Win32.SafeHandles;
using Torc.Platform.Disks;
using Torc.Platform.Encryption;
using Torc.Platform.Settings;
using Torc.Services.Backups.Destinations;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Services.Backups.Uploads;

/// <summary>
/// Retains the log segments that a backup or the archive has yet to upload. Compaction never waits: before it removes
/// such a segment, the file gets a hard link and is excluded from reuse. If the links exceed their size limit, all of
/// them are dropped, and <see cref="ThrowIfLost"/> throws until <see cref="Reset"/> is called.
/// The class is thread-safe, but must not be called on an event loop or under a shard's lock.
/// </summary>
/// <param name="shardPaths">The directories of the logs.</param>
/// <param name="folder">The directory for the links, on the same file system as the logs.</param>
/// <param name="bytesMax">Returns the size limit for the links, given their current size.</param>
internal sealed class RetainedSegments(IReadOnlyList<string> shardPaths, string folder, long segmentBytes, Func<long, long> bytesMax)
{
    private readonly Lock _gate = new();
    private readonly Log[] _logs = [.. shardPaths.Select(path => new Log(path, Path.Combine(folder, Path.GetFileName(path))))];
    private volatile string _lossReason = "";
    private long _bytes;

    internal long Bytes => Interlocked.Read(ref _bytes);

    internal bool HasLostSegments => _lossReason.Length > 0;

    /// <summary>
    /// Whether the links use more than half of their limit, so that uploads should not slow down for clients.
    /// </summary>
    internal bool IsUnderPressure => Bytes > 0 && 2 * Bytes > bytesMax(Bytes);

    /// <summary>Deletes the links that were left before a restart.</summary>
    internal static void RemoveAll(string folder)
    {
        foreach (string links in Directory.Exists(folder) ? Directory.GetDirectories(folder) : [])
            Directory.Delete(links, recursive: true);
    }

    /// <summary>
    /// Called by compaction before it removes a segment; see <see cref="IDisk.ReleaseForReuse"/>. Returns whether the file may
    /// be reused.
    /// </summary>
    /// <param name="name">The segment's file name on disk.</param>
    internal bool BeforeRemoval(int shard, string name, int usedBytes)
    {
        lock (_gate)
        {
            Log log = _logs[shard];
            long sequence = SequenceOf(name);
            log.Names.Remove(sequence);
            if (HasLostSegments || !log.Needs(sequence))
                return true;
            try
            {
                Link(log, sequence, name, usedBytes);
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException or DiskFailedException)
            {
                DropAll(error.Message);
            }
            return HasLostSegments;
        }
    }

    /// <summary>Retains the segments from this sequence number on, for the archive.</summary>
    internal void RetainFrom(int shard, long sequence) => Change(shard, log => log.From = sequence);

    /// <summary>
    /// Retains the given segments for a snapshot. Null retains all, until the snapshot knows which it needs.
    /// </summary>
    internal void Retain(int shard, IEnumerable<long>? sequences) => Change(shard, log => log.Snapshot = sequences?.ToHashSet());

    internal void Release(int shard, long sequence) => Change(shard, log => log.Snapshot?.Remove(sequence));

    /// <summary>Returns the compacted segments that survive only as hard links.</summary>
    internal LogExtent[] HardLinkedSegments(int shard)
    {
        lock (_gate)
            return [.. _logs[shard].Links.Select(static link => new LogExtent(link.Key, link.Value.UsedBytes, IsCompacted: true))];
    }

    /// <summary>
    /// Opens a retained segment. Data read from it is valid only if <see cref="ThrowIfLost"/> does not throw afterward.
    /// </summary>
    internal (string Name, SafeFileHandle File) Open(int shard, long sequence)
    {
        lock (_gate)
        {
            ThrowIfLost();
            Log log = _logs[shard];
            string path = log.Links.TryGetValue(sequence, out (string Path, int) link) ? link.Path : Find(log, sequence);
            return (Path.GetFileName(path), File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));
        }
    }

    /// <summary>
    /// Drops the links if they exceed the limit. Call it periodically, because the disk can fill up or the limit can be
    /// lowered.
    /// </summary>
    internal void EnforceLimit()
    {
        lock (_gate)
            DropIfOverLimit(Bytes);
    }

    internal void ThrowIfLost()
    {
        if (HasLostSegments)
            throw new BackupException($"segments were removed before they were uploaded: {_lossReason}");
    }

    /// <summary>Releases all segments, and clears the lost state.</summary>
    internal void Reset()
    {
        lock (_gate)
        {
            DropAll("");
            foreach (Log log in _logs)
                (log.From, log.Snapshot) = (long.MaxValue, []);
        }
    }

    private static long SequenceOf(string name) => LogFiles.SequenceOf(StoredName.Parse(name).Name);

    private static string Find(Log log, long sequence)
    {
        if (!log.Names.ContainsKey(sequence))
        {
            foreach (string path in Directory.EnumerateFiles(log.Path))
                log.Names[SequenceOf(Path.GetFileName(path))] = path;
        }
        return log.Names.GetValueOrDefault(sequence) ?? throw new BackupException($"{log.Path} has no segment {sequence}");
    }

    private void Link(Log log, long sequence, string name, int usedBytes)
    {
        if (DropIfOverLimit(Bytes + segmentBytes))
            return;
        string link = Path.Combine(Directory.CreateDirectory(log.LinkPath).FullName, name);
        FileSystem.LinkOrCopy(Path.Combine(log.Path, name), link);
        log.Links.Add(sequence, (link, usedBytes));
        Interlocked.Add(ref _bytes, segmentBytes);
    }

    private bool DropIfOverLimit(long bytes)
    {
        if (bytes > 0 && bytesMax(Bytes) is long limit && bytes > limit)
            DropAll($"keeping them would need more than {limit} bytes (the smaller of {BackupSettings.RetainedBytesMax.Name} "
                + "and half of the free disk space)");
        return HasLostSegments;
    }

    private void DropAll(string why)
    {
        _lossReason = why;
        foreach (Log log in _logs)
            Unlink(log, static _ => true);
    }

    private void Change(int shard, Action<Log> change)
    {
        lock (_gate)
        {
            Log log = _logs[shard];
            change(log);
            Unlink(log, sequence => !log.Needs(sequence));
        }
    }

    private void Unlink(Log log, Func<long, bool> shouldRemove)
    {
        foreach (long sequence in log.Links.Keys.Where(shouldRemove).ToArray())
        {
            log.Links.Remove(sequence, out (string Path, int) link);
            Interlocked.Add(ref _bytes, -segmentBytes);
            FileSystem.TryDelete(link.Path); // If this fails, the next startup deletes the link.
        }
    }

    private sealed record Log(string Path, string LinkPath)
    {
        internal long From { get; set; } = long.MaxValue;

        internal HashSet<long>? Snapshot { get; set; } = [];

        internal Dictionary<long, (string Path, int UsedBytes)> Links { get; } = [];

        /// <summary>Paths in the log's directory, as last listed.</summary>
        internal Dictionary<long, string> Names { get; } = [];

        internal bool Needs(long sequence) => sequence >= From || Snapshot is null || Snapshot.Contains(sequence);
    }
}
