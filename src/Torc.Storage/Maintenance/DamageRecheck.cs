using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Reads damaged segments again, and clears the mark of one that turns out to be intact. The only replica never
/// salvages, so a single transient read error would otherwise keep the segment, and every later control record, until
/// the next restart.
/// </summary>
/// <remarks>
/// The pause between two checks of a segment doubles, to spare a failing disk. Wrong bytes end the checks. Damage that
/// recovery has found is never checked, because it may consist of records that are missing.
/// </remarks>
internal sealed class DamageRecheck : IDisposable
{
    private const long PauseMicrosMin = 1_000_000, PauseMicrosMax = 3_600_000_000, Never = long.MaxValue;

    private readonly StorageOptions _options;
    private readonly SegmentTable _segments;
    private readonly ulong _logId;
    private Segment? _source;
    private FileWalker? _walker;

    public DamageRecheck(StorageOptions options, SegmentTable segments, ulong logId)
    {
        _options = options;
        _segments = segments;
        _logId = logId;
        foreach (Segment segment in segments.InLogOrder)
        {
            if (segment.IsDamaged)
                segment.RecheckAtMicros = Never;
        }
    }

    /// <summary>Returns the next step, unless the <see cref="Salvager"/> is in charge of damaged segments.</summary>
    public MaintenanceTask? Next(Instant now, bool maySalvage)
    {
        if (maySalvage || (_source != null && !IsCandidate(_source)))
            Reset();
        if (maySalvage)
            return null;
        _source ??= Choose(now);
        return _source == null ? null : new StepTask(this, _source);
    }

    public void Dispose() => Reset();

    /// <summary>A resident segment may be damaged in memory only, which its file would not show.</summary>
    private static bool IsCandidate(Segment segment) =>
        segment is { IsDamaged: true, IsSalvaged: false, IsCompacted: false, IsResident: false, File: not null };

    private Segment? Choose(Instant now)
    {
        foreach (Segment segment in _segments.InLogOrder)
        {
            if (!IsCandidate(segment))
                continue;
            segment.RecheckAtMicros ??= now.MonotonicMicros + PauseMicrosMin + segment.RecheckPauseMicros;
            if (now.MonotonicMicros >= segment.RecheckAtMicros)
                return segment;
        }
        return null;
    }

    /// <summary>Returns <see cref="WalkStep.Record"/> if the walk needs another step.</summary>
    private WalkStep Read(Segment source)
    {
        _walker ??= new FileWalker(source.File!, source.End, _logId, source.Sequence);
        int start = _walker.End;
        WalkStep step = _walker.Next();
        while (step == WalkStep.Record && _walker.End - start < _options.MaintenanceStepBytes)
            step = _walker.Next();
        return step;
    }

    private void Finish(Segment source, bool isIntact)
    {
        source.IsDamaged = !isIntact;
        source.RecheckAtMicros = isIntact || _walker!.HasReadError ? null : Never;
        source.RecheckPauseMicros = Math.Min(PauseMicrosMin + (2 * source.RecheckPauseMicros), PauseMicrosMax);
        Reset();
    }

    private void Reset()
    {
        _walker?.Dispose();
        _walker = null;
        _source = null;
    }

    private sealed class StepTask(DamageRecheck recheck, Segment source) : MaintenanceTask
    {
        private WalkStep _step;

        public override void Run(IDisk disk) => _step = recheck.Read(source);

        internal override void End(Instant now)
        {
            if (_step != WalkStep.Record)
                recheck.Finish(source, isIntact: _step == WalkStep.End);
        }
    }
}
