using Torc.Storage.Disk;
using Torc.Storage.Segments;

namespace Torc.Storage.Inspection;

/// <summary>
/// Presents copies of a log's segments as the directory looked when the log ended at a given offset, so that
/// <see cref="ShardStore.Open"/> can recover that earlier state. The files are never modified: creating a file reports
/// a full disk, and truncations and deletions affect only this view.
/// </summary>
/// <remarks>
/// The view has no hint files (segment indexes), so recovery verifies every record. Its <see cref="DurableOffsetFile"/>
/// declares the log durable up to the end offset, so any missing data counts as corruption instead of a torn tail.
/// </remarks>
public sealed class PastLog : IDisk
{
    private readonly IDisk _files;
    private readonly SortedDictionary<string, long> _lengths = new(StringComparer.Ordinal);
    private readonly byte[] _offsetFile = new byte[DurableOffsetFile.Bytes];

    /// <param name="files">The directory with the segments, which is only read.</param>
    /// <param name="segmentBytes">The log's segment size.</param>
    /// <param name="endOffset">The log offset at which the view ends. It must be a record boundary.</param>
    public PastLog(IDisk files, int segmentBytes, long endOffset)
    {
        _files = files;
        foreach (DiskFileInfo file in files.List())
        {
            if (FileNames.Parse(file.Name, out long sequence) != FileRole.Segment || (sequence * segmentBytes) + SegmentHeader.Bytes >= endOffset)
                continue;
            _lengths[file.Name] = Math.Min(file.Length, endOffset - (sequence * segmentBytes));
            if (!_lengths.ContainsKey(DurableOffsetFile.FileName) && LogIdOf(file.Name) is { } logId)
            {
                DurableOffsetFile.Encode(_offsetFile, logId, endOffset);
                _lengths[DurableOffsetFile.FileName] = _offsetFile.Length;
            }
        }
    }

    public long FreeBytes => 0;

    public IReadOnlyList<DiskFileInfo> List() => [.. _lengths.Select(static file => new DiskFileInfo(file.Key, file.Value))];

    public IDiskFile Open(string name) => name == DurableOffsetFile.FileName ? new MemoryFile(_offsetFile) : new FilePrefix(_files.Open(name), _lengths[name]);

    public DiskOutcome Create(string name, long length, out IDiskFile? file)
    {
        file = null;
        return DiskOutcome.Full;
    }

    /// <summary>Acts as a delete, because recovery renames a file only to recycle a discarded segment.</summary>
    public void Rename(string from, string to) => Delete(from);

    public void Delete(string name) => _lengths.Remove(name);

    public void SyncDirectory()
    {
    }

    /// <summary>
    /// Visits the records of each segment, including replaced ones, from the newest segment back to the first gap.
    /// Returns true if that was everything that the log has ever held.
    /// </summary>
    /// <param name="visitor">Receives the records.</param>
    /// <param name="shouldContinue">Called before each segment. Returns false to stop.</param>
    public bool InspectNewestFirst(IInspectionVisitor visitor, Func<bool> shouldContinue)
    {
        long? last = null;
        foreach (string name in _lengths.Keys.Reverse())
        {
            if (FileNames.Parse(name, out long sequence) != FileRole.Segment)
                continue;
            if (sequence + 1 < last || !shouldContinue())
                return false;
            SegmentInspector.Inspect(this, name, visitor);
            last = sequence;
        }
        return last == 1; // a new log starts with this segment
    }

    private ulong? LogIdOf(string name)
    {
        using IDiskFile file = _files.Open(name);
        Span<byte> bytes = stackalloc byte[SegmentHeader.Bytes];
        return file.Read(0, bytes) == DiskOutcome.Done && SegmentHeader.Read(bytes, out SegmentHeader header) == SegmentHeaderState.Valid ? header.LogId : null;
    }

    private sealed class MemoryFile(byte[] bytes) : ReadOnlyFile(bytes.Length)
    {
        protected override DiskOutcome ReadWithin(long offset, Span<byte> into)
        {
            bytes.AsSpan((int)offset, into.Length).CopyTo(into);
            return DiskOutcome.Done;
        }
    }
}
