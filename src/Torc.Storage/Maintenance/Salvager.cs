using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Edits;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Empties damaged segments, so that they can be deleted. It walks a segment's file, also beyond the damage, and copies
/// the live records that are readable to the tail, in steps that bound both time and memory. Otherwise the segment, and
/// every forget and drop record after it, would stay for as long as any of its records is live, and each start would
/// meet the damage again.
/// </summary>
/// <remarks>
/// What lives and cannot be read keeps its segment until it is replaced, or until the next start, which finds a directory without it: the hint file is removed, so that this start reads the segment itself and tells of the
/// damage. So does a forget or drop record that cannot be read: what it covered may come back at that start, to copies that do not count then.
/// </remarks>
internal sealed class Salvager(StorageOptions options, SegmentTable segments, LogTail log, Compactor compactor, EditedRows edited) : IDisposable
{
    private readonly Queue<(int Offset, RecordHeader Header, byte[] Record)> _intact = []; // read and not yet copied
    private Segment? _source;
    private FileWalker? _walker;
    private int _controlsCarried;
    private bool _hasBad, _isAtEnd;

    /// <summary>Others hold what is lost here. Of an only copy the damaged file is kept, for people to look at.</summary>
    public bool IsAllowed { get; set; }

    /// <summary>The next step, at the pace of compaction.</summary>
    public MaintenanceTask? Next(Instant now)
    {
        if (!IsAllowed || _source is { IsReplaced: true })
            Drop();
        if (!IsAllowed || !compactor.IsDue(now))
            return null;
        _source ??= Choose();
        if (_source == null || log.Reserve(RecordCodec.HeaderBytes, AppendUse.Compaction) != PutOutcome.Done)
            return null;
        return new StepTask(this, _source);
    }

    public void Dispose() => Drop();

    private Segment? Choose()
    {
        foreach (Segment segment in segments.Ordered)
        {
            if (segment.IsDamaged && !segment.IsSalvaged && segment.IsSealed && !segment.IsReplaced && segment.WrittenEnd == segment.End && segment.File != null && !edited.Needs(segment))
                return segment;
        }
        return null;
    }

    private void Read(IDisk disk, Segment source)
    {
        if (_intact.Count > 0)
            return; // the log had no room for them in the last step
        _walker ??= new FileWalker(source.File!, source.End, log.LogId, source.Sequence);
        for (int start = _walker.End; !_isAtEnd && _walker.End - start < options.MaintenanceStepBytes;)
        {
            WalkStep step = _walker.Next();
            if (step == WalkStep.Record)
                _intact.Enqueue((_walker.Offset, _walker.Header, _walker.Record.ToArray()));
            _hasBad |= step == WalkStep.Bad;
            _isAtEnd = step == WalkStep.End;
        }
        if (_hasBad && source.HasHint)
        {
            disk.Delete(FileNames.Hint(source.Sequence));
            disk.SyncDirectory();
        }
    }

    private void Copy(Segment source, Instant now)
    {
        int used = 0;
        for (; _intact.Count > 0; _intact.Dequeue())
        {
            (int offset, RecordHeader header, byte[] record) = _intact.Peek();
            if (!compactor.TryKeep(source, offset, record, header, StableHash.Hash64(RecordCodec.Key(record))))
                break;
            _controlsCarried += header.Kind is RecordKind.Forget or RecordKind.Drop ? 1 : 0;
            used += header.Size;
        }
        compactor.Charge(used, now);
        if (_isAtEnd && _intact.Count == 0)
            Finish(source);
    }

    private void Finish(Segment source)
    {
        source.IsSalvaged = true;
        source.RemoveControls(_controlsCarried);
        if (!_hasBad || Compactor.IsDeadForSure(source))
            compactor.Replace(source);
        Drop();
    }

    private void Drop()
    {
        _walker?.Dispose();
        _walker = null;
        _source = null;
        _intact.Clear();
        _controlsCarried = 0;
        _hasBad = false;
        _isAtEnd = false;
    }

    private sealed class StepTask(Salvager salvager, Segment source) : MaintenanceTask
    {
        public override void Run(IDisk disk) => salvager.Read(disk, source);

        internal override void End(Instant now)
        {
            source.HasHint &= !salvager._hasBad;
            salvager.Copy(source, now);
        }
    }
}
