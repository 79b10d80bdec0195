using Microsoft.Win32.SafeHandles;
using Torc.Platform.Encryption;
using Torc.Services.Backups.Repository;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Cli.Restore;

/// <summary>The local copy of one shard's log, as a read-only disk. Encrypted segments stay encrypted.</summary>
/// <param name="node">The node's folder in the backup.</param>
internal sealed class StagedSegments(WorkDirectory directory, string node, ShardSnapshot shard) : IDisk, IDisposable
{
    private const int CopiedAtOnceMax = 4;

    private readonly SortedDictionary<string, (SafeFileHandle File, int Bytes)> _files = new(StringComparer.Ordinal);
    private readonly List<Damage> _missing = [];

    /// <summary>The locations of missing or damaged pieces of the segments.</summary>
    internal IReadOnlyList<Damage> Missing =>
        [.. _missing.OrderBy(static damage => damage.File, StringComparer.Ordinal)
            .ThenBy(static damage => damage.Offset)];

    /// <summary>The identifiers of the segment files in the work directory.</summary>
    internal IEnumerable<string> Keys => shard.Segments.Select(KeyOf);

    public long FreeBytes => 0;

    /// <param name="folder">The folder with the cluster's backups.</param>
    /// <param name="onCopied">Called with the number of bytes copied, from any thread.</param>
    internal Task Copy(BackupFolder folder, Action<long> onCopied)
    {
        foreach (StoredSegment segment in shard.Segments)
            _files[segment.Name] = (directory.OpenFile(KeyOf(segment)), segment.Bytes);
        var options =
            new ParallelOptions { MaxDegreeOfParallelism = CopiedAtOnceMax, CancellationToken = folder.Cancelled };
        return Parallel.ForEachAsync(shard.Segments, options, async (segment, cancelled) =>
        {
            var download =
                new SegmentDownload(folder with { Cancelled = cancelled }, node, segment, _files[segment.Name].File);
            foreach ((int offset, string problem) in await download.Run(onCopied))
            {
                lock (_missing)
                    _missing.Add(new Damage(StoredName.Parse(segment.Name).Name, offset, problem));
            }
        });
    }

    public IReadOnlyList<DiskFileInfo> List() =>
        [.. _files.Select(static file => new DiskFileInfo(file.Key, file.Value.Bytes))];

    public IDiskFile Open(string name) => new Staged(_files[name].File, _files[name].Bytes);

    public DiskOutcome Create(string name, long length, out IDiskFile? file) => throw ReadOnlyError();

    public void Rename(string from, string to) => throw ReadOnlyError();

    public void Delete(string name) => throw ReadOnlyError();

    public void SyncDirectory() => throw ReadOnlyError();

    public void Dispose()
    {
        foreach ((SafeFileHandle file, _) in _files.Values)
            file.Dispose();
    }

    private static DiskFailedException ReadOnlyError() => new("the copy of a backup is read-only");

    private string KeyOf(StoredSegment segment) => $"{node}/{shard.Index}/{segment.Name}";

    private sealed class Staged(SafeFileHandle file, long bytes) : ReadOnlyFile(bytes)
    {
        protected override DiskOutcome ReadWithin(long offset, Span<byte> into) =>
            RandomAccess.Read(file, into, offset) == into.Length ? DiskOutcome.Done : DiskOutcome.ReadFailed;
    }
}
