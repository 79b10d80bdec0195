using Torc.Storage.Edits;
using Torc.Storage.Log;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Measures how far the log exceeds its target size, which is the data divided by the configured live ratio, and
/// derives the rate at which clients may write.
/// <para>
/// The backlog includes only garbage that can be freed, so nothing else ever slows writers down. It leaves out pinned
/// segments, which <see cref="PinLimit"/> bounds, damaged segments, and segments that are too full to be compacted.
/// </para>
/// <para>
/// The rate depends on the part of the backlog that writers have caused (the overrun). Deleting much data creates a
/// large backlog at once without making the log any longer, and must not stall the writes that follow.
/// </para>
/// </summary>
internal sealed class CompactionBacklog(StorageOptions options, SegmentTable segments, EditedRows editedRows)
{
    /// <summary>
    /// The overrun may also reach 1/4 of the data, because a large value leaves garbage in proportion.
    /// </summary>
    private const int DataDivisor = 4;

    /// <summary>Segments are freed one at a time, so the overrun may always reach this many.</summary>
    private const int OverrunSegmentsMin = 4;

    /// <summary>Writers are throttled from 1/3 of the overrun's limit.</summary>
    private const int ThrottleStartDivisor = 3;

    /// <summary>
    /// Writes count 1/4 more than their size, so that writers cannot use up all the space that compaction frees, and
    /// every backlog ends.
    /// </summary>
    private const int SurchargeDivisor = 4;

    private long _dataBytes, _overrunBytes, _logBytes, _putBytes;

    public RetainedGarbage Retained { get; set; }

    /// <summary>The bytes by which the log exceeds its target size.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// The garbage that compaction can free with little copying, whether or not the log exceeds its target size.
    /// </summary>
    public long CheapGarbageBytes { get; private set; }

    /// <summary>
    /// The fraction of data in the sealed segments that can be compacted, once the released records are gone.
    /// </summary>
    public double LiveRatio { get; private set; } = 1;

    /// <summary>
    /// The rate that clients may write at. It falls with the square of the remaining room, so that it meets the rate at
    /// which space is freed well before the limit, even if each written byte causes much garbage.
    /// </summary>
    public long WriteBytesPerSecondMax
    {
        get
        {
            long limit = Math.Max(options.CompactionBacklogBytesMax, OverrunSegmentsMin * (long)options.SegmentBytes)
                + (_dataBytes / DataDivisor);
            long start = limit / ThrottleStartDivisor, overrun = Math.Min(_overrunBytes, Bytes);
            if (overrun <= start)
                return WriteThrottle.Unlimited;
            double room = Math.Max(0, limit - overrun) / (double)(limit - start);
            return (long)(limit * room * room);
        }
    }

    /// <param name="putBytesTotal">See <see cref="LogTail.PutBytesTotal"/>.</param>
    /// <param name="ignoresResident">Whether segments in memory are left to eviction instead of compacted.</param>
    public void Measure(long putBytesTotal, bool ignoresResident)
    {
        long logBytes = 0, allLive = 0, bytes = 0, live = 0, freeable = 0, cheap = 0;
        foreach (Segment segment in segments.InLogOrder)
        {
            if (segment.IsCompacted)
                continue;
            logBytes += segment.ReclaimableBytes;
            allLive += segment.LiveBytes;
            if (!segment.IsSealed || editedRows.PinsSegment(segment) || (ignoresResident && segment.IsResident))
                continue;
            bytes += segment.ReclaimableBytes;
            live += segment.LiveBytes;
            long kept = segment.LiveBytes + segment.ControlBytes;
            long garbage = segment.IsDamaged ? 0 : segment.ReclaimableBytes - kept;
            freeable += kept <= segment.ReclaimableBytes * options.CompactionLiveRatioWhenFullMax ? garbage : 0;
            cheap += kept <= segment.ReclaimableBytes * options.CompactionLiveRatioMax ? garbage : 0;
        }

        // The location of retained garbage is unknown, so assume that it is spread like the other live records.
        long released = Math.Min(Retained.ReleasedBytes, allLive);
        _dataBytes = Math.Max(0, allLive - released - Retained.JournalBytes);
        double share = allLive == 0 ? 0 : live / (double)allLive;
        double data = share * _dataBytes, remaining = bytes - (share * released);
        LiveRatio = remaining <= 0 ? 1 : data / remaining;
        if (options.Mode == StorageMode.Memory)
            return; // the memory limit applies instead
        long excess = (long)(remaining + released - (data / options.CompactionLiveRatioMax));
        CheapGarbageBytes = cheap;
        Bytes = Math.Clamp(excess, 0, freeable + released);
        long growth = logBytes - _logBytes + ((putBytesTotal - _putBytes) / SurchargeDivisor);
        _overrunBytes = _logBytes == 0 ? 0 : Math.Clamp(_overrunBytes + growth, 0, Math.Max(0, excess));
        _logBytes = logBytes;
        _putBytes = putBytesTotal;
    }
}
