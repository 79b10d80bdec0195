using Torc.Storage.Disk;
using Torc.Storage.Segments;

namespace Torc.Storage.Inspection;

/// <summary>
/// Shows copies of a log's segments as the directory that they were when the log ended at an offset, for <see cref="ShardStore.Open"/>. Nothing reaches the files: the
/// disk is full to who makes one, and what recovery cuts or deletes stays.
/// </summary>
/// <remarks>
/// It has no hint files, so recovery verifies every record. Its <see cref="ReachedFile"/> names the end, so whatever is lacking in front of that is damage, and no torn tail.
/// </remarks>
public sealed class PastLog : IDisk
{
    private readonly IDisk _files;
    private readonly SortedDictionary<string, long> _lengths = new(StringComparer.Ordinal);
    private readonly byte[] _reached = new byte[ReachedFile.Bytes];

    /// <param name="files">The segments. They are only read.</param>
    /// <param name="segmentBytes">Of the log.</param>
    /// <param name="endOffset">Where a record ends.</param>
    public PastLog(IDisk files, int segmentBytes, long endOffset)
    {
        _files = files;
        foreach (DiskFileInfo file in files.List())
        {
            if (FileNames.Parse(file.Name, out long sequence) != FileRole.Segment || (sequence * segmentBytes) + SegmentHeader.Bytes >= endOffset)
                continue;
            _lengths[file.Name] = Math.Min(file.Length, endOffset - (sequence * segmentBytes));
            if (!_lengths.ContainsKey(ReachedFile.FileName) && LogIdOf(file.Name) is { } logId)
            {
                ReachedFile.Encode(_reached, logId, endOffset);
                _lengths[ReachedFile.FileName] = _reached.Length;
            }
        }
    }

    public long FreeBytes => 0;

    public IReadOnlyList<DiskFileInfo> List() => [.. _lengths.Select(static file => new DiskFileInfo(file.Key, file.Value))];

    public IDiskFile Open(string name) => name == ReachedFile.FileName ? new Reached(_reached) : new FilePrefix(_files.Open(name), _lengths[name]);

    public DiskOutcome Create(string name, long length, out IDiskFile? file)
    {
        file = null;
        return DiskOutcome.Full;
    }

    /// <summary>Recovery renames only what it has dropped, to be a spare.</summary>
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
    /// <param name="continues">Is asked before each segment.</param>
    public bool InspectNewestFirst(IInspectionVisitor visitor, Func<bool> continues)
    {
        long? last = null;
        foreach (string name in _lengths.Keys.Reverse())
        {
            if (FileNames.Parse(name, out long sequence) != FileRole.Segment)
                continue;
            if (sequence + 1 < last || !continues())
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

    private sealed class Reached(byte[] bytes) : ReadOnlyFile(bytes.Length)
    {
        protected override DiskOutcome ReadWithin(long offset, Span<byte> into)
        {
            bytes.AsSpan((int)offset, into.Length).CopyTo(into);
            return DiskOutcome.Done;
        }
    }
}
