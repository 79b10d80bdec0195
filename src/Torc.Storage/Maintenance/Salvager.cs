using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Edits;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Empties damaged segments so that they can be deleted. It scans a segment's file, continuing past the damage, and
/// copies the readable live records to the tail, in steps of bounded time and memory. Otherwise the segment and every
/// later control record (which logs the removal of a key or partition) would remain as long as any of its records is
/// live, and every restart would encounter the damage again.
/// </summary>
/// <remarks>
/// An unreadable live record pins its segment until the key is overwritten or the node restarts. The segment's hint
/// file (its index) is deleted, so that the next recovery scans the segment, omits the record and reports the damage.
/// An unreadable control record pins the segment too. The keys that it removed may reappear after the restart, but the
/// replica is then not considered in sync. <see cref="DamagedFileRemoval"/> limits the cost of a pinned segment.
/// </remarks>
internal sealed class Salvager(StorageOptions options, SegmentTable segments, LogTail log, Compactor compactor, EditedRows editedRows) : IDisposable
{
    private readonly Queue<(int Offset, RecordHeader Header, byte[] Record)> _intact = []; // read and not yet copied
    private Segment? _source;
    private FileWalker? _walker;
    private int _controlsCopied;
    private bool _foundDamage, _isAtEnd;

    /// <summary>
    /// Whether other replicas have the data that was lost here. On the only replica, the damaged file is kept for an
    /// operator to inspect.
    /// </summary>
    public bool IsAllowed { get; set; }

    /// <summary>Returns the next step, subject to the compaction rate limit.</summary>
    public MaintenanceTask? Next(Instant now)
    {
        if (!IsAllowed || _source is { IsCompacted: true })
            Reset();
        if (!IsAllowed || !compactor.IsDue(now))
            return null;
        _source ??= Choose();
        if (_source == null || log.Reserve(RecordCodec.HeaderBytes, AppendPriority.Compaction) != PutOutcome.Done)
            return null;
        return new StepTask(this, _source);
    }

    public void Dispose() => Reset();

    private Segment? Choose()
    {
        foreach (Segment segment in segments.InLogOrder)
        {
            if (segment.IsDamaged && !segment.IsSalvaged && segment.IsSealed && !segment.IsCompacted
                && segment.WrittenEnd == segment.End && segment.File != null && !editedRows.PinsSegment(segment))
                return segment;
        }
        return null;
    }

    private void Read(IDisk disk, Segment source)
    {
        if (_intact.Count > 0)
            return; // the log had no room for the records of the previous step
        _walker ??= new FileWalker(source.File!, source.End, log.LogId, source.Sequence);
        for (int start = _walker.End; !_isAtEnd && _walker.End - start < options.MaintenanceStepBytes;)
        {
            WalkStep step = _walker.Next();
            if (step == WalkStep.Record)
                _intact.Enqueue((_walker.Offset, _walker.Header, _walker.Record.ToArray()));
            _foundDamage |= step == WalkStep.Bad;
            _isAtEnd = step == WalkStep.End;
        }
        if (_foundDamage && source.HasHintFile)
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
            if (!compactor.TryCopyIfNeeded(source, offset, record, header, StableHash.Hash64(RecordCodec.Key(record))))
                break;
            _controlsCopied += header.Kind is RecordKind.Forget or RecordKind.Drop ? 1 : 0;
            used += header.Size;
        }
        compactor.ChargeRateLimit(used, now);
        if (_isAtEnd && _intact.Count == 0)
            Finish(source);
    }

    private void Finish(Segment source)
    {
        source.SalvagedAtOffset = log.AppendedOffset;
        source.NeedsSecondSalvage = !source.NeedsSecondSalvage && _walker!.HasReadError;
        int newControls = Math.Max(0, _controlsCopied - source.SalvagedControlRecords);
        source.SalvagedControlRecords += newControls;
        source.RemoveControlRecords(newControls);
        if (!_foundDamage || Compactor.IsProvablyDead(source))
            compactor.ScheduleRemoval(source);
        Reset();
    }

    private void Reset()
    {
        _walker?.Dispose();
        _walker = null;
        _source = null;
        _intact.Clear();
        _controlsCopied = 0;
        _foundDamage = false;
        _isAtEnd = false;
    }

    private sealed class StepTask(Salvager salvager, Segment source) : MaintenanceTask
    {
        public override void Run(IDisk disk) => salvager.Read(disk, source);

        internal override void End(Instant now)
        {
            source.HasHintFile &= !salvager._foundDamage;
            salvager.Copy(source, now);
        }
    }
}
