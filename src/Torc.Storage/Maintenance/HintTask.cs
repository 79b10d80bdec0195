using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Writes the hint file (the on-disk index) of a sealed segment, from its memory or its file. A missing hint file only
/// makes recovery read the entire segment, so a failure such as a full disk is not retried until the next restart.
/// </summary>
internal sealed class HintTask(ulong logId, Segment segment) : MaintenanceTask
{
    private readonly bool _isResident = segment.IsFullyResident;
    private HintOutcome _outcome;
    private int _verifiedEnd; // the end of the last record in memory whose checksum has been verified

    internal override Segment? PinnedSegment => _isResident ? segment : null; // keeps its memory valid during Run

    public override void Run(IDisk disk)
    {
        using var writer = new HintWriter(_isResident ? TryWalkMemory : TryWalkFile);
        _outcome = writer.Write(disk, logId, segment.Sequence, segment.End);
    }

    internal override void End(Instant now)
    {
        segment.WasHintFileAttempted = true;
        segment.HasHintFile = _outcome == HintOutcome.Written;
        segment.IsDamaged |= _outcome == HintOutcome.SegmentDamaged;
    }

    /// <summary>
    /// Only the first walk verifies the records. The hint file's own checksum comes from that walk, so it exposes any
    /// damage that occurs before a later walk.
    /// </summary>
    private bool TryWalkMemory(RecordVisitor visit) => _verifiedEnd == 0 ? TryVerify(visit) : TryWalkVerified(visit);

    private bool TryVerify(RecordVisitor visit)
    {
        var walker = new RecordWalker(
            segment.Bytes(0, segment.End), SegmentHeader.Bytes, logId, segment.Sequence, isResident: true);
        WalkStep step = walker.Next();
        for (; step == WalkStep.Record; step = walker.Next())
            visit(walker.Offset, walker.Record, walker.Header);
        _verifiedEnd = walker.Offset;
        return step == WalkStep.End;
    }

    private bool TryWalkVerified(RecordVisitor visit)
    {
        ReadOnlySpan<byte> bytes = segment.Bytes(0, _verifiedEnd);
        for (int offset = SegmentHeader.Bytes; offset < bytes.Length;)
        {
            ReadOnlySpan<byte> rest = bytes[offset..];
            if (!RecordCodec.TryReadHeader(rest, rest.Length, out RecordHeader header))
                return false;
            CpuCache.PrefetchAhead(rest, header.Size);
            visit(offset, rest[..header.Size], header);
            offset += header.Size;
        }
        return true;
    }

    private bool TryWalkFile(RecordVisitor visit) =>
        FileWalker.TryVisitAll(segment.File!, segment.End, logId, segment.Sequence, visit);
}
