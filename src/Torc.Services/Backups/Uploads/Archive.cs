using Torc.Core.Maps;
using Torc.Hosting.Peers;
using Torc.Platform.Runtime;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Storage;

namespace Torc.Services.Backups.Uploads;

/// <summary>
/// One gapless run of a node's continuous archive. It tails the shards' logs from a base snapshot, and uploads the
/// appended data as increments. A failed increment is retried with the same bounds, so that no data is skipped. Not
/// thread-safe.
/// </summary>
/// <param name="start">The state of the logs at the initial snapshot, when the recording of time marks began.</param>
/// <param name="startMs">The time of that snapshot.</param>
/// <remarks>
/// Time marks map times to log offsets. They are causal if the cluster's shared Lamport clock ordered every effect
/// after its cause while they were recorded.
/// </remarks>
internal sealed class Archive(
    string node, NodeLogs logs, SegmentUploader uploader, TurnMarks[] marks, LogState[] start, long startMs)
{
    private readonly List<ShardCapture> _captures = [];
    private LogState[] _sent = start;
    private ArchiveFile? _idleIncrement, _replacedIncrement;
    private bool _wasCausal;
    private long _toMs, _sentMicros = HostClock.MonotonicMicros;

    /// <summary>The end time of the last uploaded increment.</summary>
    internal long UploadedUntilMs { get; private set; } = startMs;

    /// <summary>
    /// The time of the latest base snapshot. It is 0 until the first base is uploaded, and the increments cannot be
    /// restored until then.
    /// </summary>
    internal long LastBaseMs { get; set; }

    internal long MsSinceUpload => (HostClock.MonotonicMicros - _sentMicros) / 1_000;

    /// <summary>Whether time marks were dropped because their buffer was full, which ends this run.</summary>
    internal bool HasDroppedMarks { get; private set; }

    /// <summary>Uploads all log data up to the current time.</summary>
    internal async Task CatchUp(BackupFolder folder)
    {
        if (_toMs > UploadedUntilMs)
            await Send(folder);
        _toMs = uploader.LatestMs = await NextUniqueTimeMs(uploader, logs.Clock, folder.Cancelled);
        await Send(folder);
    }

    /// <summary>
    /// Waits until the clock has passed every time used so far, and returns its value. The times must increase, because
    /// they become file names.
    /// </summary>
    internal static async Task<long> NextUniqueTimeMs(SegmentUploader uploader, CausalClock clock, CancellationToken cancelled)
    {
        const int waitMsMax = 1_000;
        for (long now = clock.Read(); ; now = clock.Read())
        {
            if (now > uploader.LatestMs)
                return now;
            if (uploader.LatestMs - now > waitMsMax)
                throw new BackupException(
                    $"this node's clock is behind its archive, which ends at {TimeFormat.Timestamp(uploader.LatestMs)}; "
                    + "turn the archive off to let backups continue");
            await Task.Delay(1, cancelled);
        }
    }

    private async Task Send(BackupFolder folder)
    {
        while (_captures.Count < logs.ShardCount)
            _captures.Add(await Capture(_captures.Count, folder.Cancelled));
        if (HasDroppedMarks)
            throw new BackupException("the backup destination has accepted no uploads for too long");
        var shards = new List<ShardArchiveRange>();
        foreach (ShardCapture capture in _captures)
            shards.Add(await Send(folder, capture));
        ArchivedMap[] maps = [.. _captures[0].Maps.Select(static taken => new ArchivedMap(taken.AtMs, NodeLogs.Encode(taken.Map)))];
        bool isIdle = maps.Length == 0 && _captures.Zip(_sent).All(static pair =>
            pair.First.Log.EndOffset == pair.Second.EndOffset
            && pair.First.Log.InSync.SequenceEqual(pair.Second.InSync));

        // An idle node replaces its last increment with a longer one. The shorter file is deleted one step later, so
        // that a concurrent listing cannot miss both.
        bool isCausal = _captures.TrueForAll(static capture => capture.IsCausal);
        ArchiveFile? shorter = isIdle && isCausal == _wasCausal ? _idleIncrement : null;
        var file = new ArchiveFile(shorter?.FromMs ?? UploadedUntilMs, _toMs);
        var increment = new ArchiveRange(file.FromMs, file.ToMs, maps, shards) { IsCausal = isCausal };
        await folder.Write(file.PathIn(node), increment);
        _wasCausal = isCausal;
        (_sent, UploadedUntilMs, _sentMicros, _idleIncrement) = ([.. _captures.Select(static capture => capture.Log)], _toMs, HostClock.MonotonicMicros, isIdle ? file : null);
        _captures.Clear();
        foreach (LogState log in _sent)
            logs.Retained.RetainFrom(log.Shard, log.EndOffset / logs.SegmentBytes);
        (ArchiveFile? obsolete, _replacedIncrement) = (_replacedIncrement, shorter);
        if (obsolete is { } old)
            await folder.Delete(old.PathIn(node));
    }

    private async Task<ShardArchiveRange> Send(BackupFolder folder, ShardCapture capture)
    {
        (LogState log, LogState before) = (capture.Log, _sent[capture.Log.Shard]);
        await logs.WhenWritten(log, folder.Cancelled);
        foreach (LogExtent segment in logs.SegmentsSince(before.EndOffset, log).Skip(capture.Segments.Count))
        {
            capture.Segments.Add(await uploader.SendTail(folder, log.Shard, segment, before.EndOffset - (segment.Sequence * logs.SegmentBytes)));
            logs.Retained.RetainFrom(log.Shard, segment.Sequence);
        }
        // Whole lists the partitions that were in sync at both ends of the increment.
        ShardSnapshot appended = log.ToSnapshot(capture.Segments) with { Whole = [.. log.InSync.Intersect(before.InSync)] };
        return new ShardArchiveRange(before.EndOffset, capture.Marks, appended);
    }

    private async Task<ShardCapture> Capture(int index, CancellationToken cancelled)
    {
        (IEnumerable<TimeMark> Marks, List<(long, ClusterMap)> Maps) taken = ([], []);
        bool isCausal = false;
        LogState log = await logs.Capture(index, (_, state) =>
        {
            long end = state.EndOffset;
            taken = marks[index].TakeUpTo(_toMs, ref end);
            HasDroppedMarks |= marks[index].HasDroppedMarks;
            // After the clock has gone backward, no marks are recorded until it passes the last mark again.
            isCausal = state.IsCausalSince(_sent[index]) && marks[index].LastMs <= logs.Clock.Read();
            return state with { EndOffset = end };
        }, cancelled);
        logs.Retained.ThrowIfLost();
        return new ShardCapture(log, TimeMarks.Encode(taken.Marks), taken.Maps, isCausal);
    }

    /// <summary>One shard's part of the increment that is being uploaded.</summary>
    private sealed record ShardCapture(LogState Log, byte[] Marks, List<(long AtMs, ClusterMap Map)> Maps, bool IsCausal)
    {
        /// <summary>The segments that have been uploaded so far.</summary>
        internal List<StoredSegment> Segments { get; } = [];
    }
}
