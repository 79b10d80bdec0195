using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Drops the oldest sealed segment from memory in a store with files. Records that were read while it was resident are
/// first copied to the tail, up to a fraction of the segment size, so that hot records stay in memory. All records
/// remain on disk.
/// </summary>
internal sealed class Evictor(StorageOptions options, SegmentTable segments, RecordMover mover)
{
    private Segment? _victim;
    private int _position;
    private long _promotedBytes;

    public long PromotedTotal { get; private set; }

    public long SegmentsTotal { get; private set; }

    public MaintenanceTask? Next(Segment? active)
    {
        if (_victim is not { IsResident: true, IsCompacted: false })
        {
            _victim = Choose(active);
            _position = SegmentHeader.Bytes;
            _promotedBytes = 0;
        }
        return _victim == null ? null : new EvictTask(this);
    }

    private Segment? Choose(Segment? active)
    {
        foreach (Segment segment in segments.InLogOrder)
        {
            // Wait for the segment's hint file (its on-disk index), which is cheaper to build from memory.
            if (segment.IsResident && segment.IsSealed && segment != active && segment.WrittenEnd == segment.End && !segment.IsCompacted
                && (segment.WasHintFileAttempted || segment.IsDamaged))
                return segment;
        }
        return null;
    }

    private void Step()
    {
        if (_victim is not { IsResident: true } victim)
            return;
        // Skip the prefix that the eviction sweep has already dropped from memory.
        _position = Math.Max(_position, victim.SweptOffset);
        int stop = (int)Math.Min((long)_position + options.MaintenanceStepBytes, victim.End);
        while (_position < stop)
        {
            // Skip holes, which are ranges of unneeded records whose memory has been returned to the OS.
            if (victim.RecoveryOnlyRecords?.EndOfHoleAt(_position) is { } end && end > _position)
            {
                _position = end;
                continue;
            }
            ReadOnlySpan<byte> record = SegmentTable.RecordAt(victim, _position, out RecordHeader header);
            if (header.Kind == RecordKind.Put)
                Promote(victim, record, header);
            _position += header.Size;
        }
        if (_position < victim.End)
            return;
        SegmentsTotal++;
        _victim = null;
        Check.That(victim.File != null); // The live records must remain readable from disk.
        segments.ReleaseMemory(victim);
    }

    private void Promote(Segment victim, ReadOnlySpan<byte> record, in RecordHeader header)
    {
        bool isPromoted = victim.WasAccessed(_position)
            && _promotedBytes + record.Length <= options.PromotedShareMax * options.SegmentBytes
            && mover.Move(victim, _position, record, header, StableHash.Hash64(RecordCodec.Key(record)), AppendPriority.Put) == MoveOutcome.Moved;
        if (!isPromoted)
            return;
        PromotedTotal++;
        _promotedBytes += record.Length;
    }

    private sealed class EvictTask(Evictor evictor) : MaintenanceTask
    {
        public override void Run(IDisk disk)
        {
            // The segment's memory is only read and released under the lock, in End.
        }

        internal override void End(Instant now) => evictor.Step();
    }
}
