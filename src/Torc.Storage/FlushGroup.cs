using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Segments;

namespace Torc.Storage;

/// <summary>Bytes of one segment that a flush group writes.</summary>
internal readonly record struct FlushRange(Segment Segment, int From, int To);

/// <summary>
/// One batch of log I/O, which runs outside the shard's lock. It writes everything that had been appended but not
/// written when <see cref="ShardStore.BeginFlush"/> or <see cref="ShardStore.BeginWrite"/> was called. If
/// <see cref="Syncs"/> is set, it then syncs everything written so far. A writing group and a syncing group may run
/// concurrently, and each object is reused for the next group of its kind.
/// A clean-stop mark is written last, after everything before it has been synced, so its presence proves that the log
/// is complete.
/// </summary>
public sealed class FlushGroup
{
    private readonly List<FlushRange> _ranges = [];
    private readonly List<Segment> _toSync = [];
    private readonly DurableOffsetFile? _offsetFile; // saves the synced offset, so recovery can detect a lost tail
    private int _stopMarkBytes;
    private volatile bool _isDone;

    internal FlushGroup(DurableOffsetFile? offsetFile) => _offsetFile = offsetFile;

    /// <summary>
    /// The offset up to which the log is written (and synced, if <see cref="Syncs"/>) after the group runs.
    /// </summary>
    public long EndOffset { get; private set; }

    /// <summary>Whether the group ends with a sync.</summary>
    public bool Syncs { get; private set; }

    /// <summary>Bytes to write.</summary>
    public long Bytes { get; private set; }

    /// <summary>Whether <see cref="Run"/> has finished. Any thread may read it.</summary>
    public bool IsDone => _isDone;

    internal Instant StartedAt { get; private set; }

    internal List<FlushRange> Ranges => _ranges;

    internal List<Segment> ToSync => _toSync;

    /// <summary>
    /// Whether the disk was full. None of the group then counts as written, and the next group retries.
    /// </summary>
    internal bool FoundDiskFull { get; private set; }

    /// <summary>Whether the group only appends to the active segment, and no earlier segment needs a sync.</summary>
    internal bool CanShareSync { get; set; }

    /// <summary>Whether the group is durable through the <see cref="Log.SyncJournal"/> alone.</summary>
    internal bool IsJournaled { get; private set; }

    /// <summary>Whether a sync of the journal is counted for another group.</summary>
    internal bool HasBorrowedSync { get; private set; }

    /// <summary>The durable offset is not recorded, because the journal restores a lost end of the log.</summary>
    internal void OnJournaled(bool isFirst)
    {
        IsJournaled = true;
        HasBorrowedSync = !isFirst;
        _isDone = true;
    }

    /// <summary>Writes and syncs. Throws <see cref="DiskFailedException"/> when a write or sync failed: the node stops.</summary>
    public void Run(IDisk disk)
    {
        WriteAndSync();
        if (Syncs && !FoundDiskFull)
            // Record the offset before any acknowledgment, so that no acknowledged write is beyond it.
            _offsetFile?.Write(EndOffset);
        _isDone = true;
    }

    private void WriteAndSync()
    {
        for (int index = 0; index < _ranges.Count; index++)
        {
            FlushRange range = _ranges[index];
            int to = index == _ranges.Count - 1 ? range.To - _stopMarkBytes : range.To;
            if (!TryWrite(range.Segment, range.From, to))
                return;
        }
        if (!Syncs)
            return;
        foreach (Segment segment in _toSync)
            segment.File!.Sync();
        if (_stopMarkBytes == 0 || _ranges.Count == 0)
            return;
        FlushRange last = _ranges[^1];
        if (TryWrite(last.Segment, last.To - _stopMarkBytes, last.To))
            last.Segment.File!.Sync();
    }

    internal void Prepare(long endOffset, bool syncs, Instant now, int stopMarkBytes)
    {
        _ranges.Clear();
        _toSync.Clear();
        EndOffset = endOffset;
        Syncs = syncs;
        StartedAt = now;
        Bytes = 0;
        _stopMarkBytes = stopMarkBytes;
        _isDone = FoundDiskFull = CanShareSync = IsJournaled = HasBorrowedSync = false;
    }

    internal void AddRange(Segment segment, int from, int to)
    {
        if (from == to)
            return;
        _ranges.Add(new FlushRange(segment, from, to));
        Bytes += to - from;
        AddSync(segment);
    }

    internal void AddSync(Segment segment)
    {
        if (!_toSync.Contains(segment))
            _toSync.Add(segment);
    }

    private bool TryWrite(Segment segment, int from, int to)
    {
        if (from == to)
            return true;
        switch (segment.File!.Write(from, segment.Bytes(from, to - from)))
        {
            case DiskOutcome.Done:
                return true;
            case DiskOutcome.Full:
                FoundDiskFull = true;
                return false;
            default:
                throw new DiskFailedException($"Writing {FileNames.Segment(segment.Sequence)} at {from} failed.");
        }
    }
}
