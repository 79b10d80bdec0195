using Torc.Core.Maps;
using Torc.Server.Hosting.Peers;
using Torc.Server.Platform.Runtime;
using Torc.Server.Services.Backups.Destinations;
using Torc.Server.Services.Backups.Repository;
using Torc.Storage;

namespace Torc.Server.Services.Backups.Uploads;

/// <summary>
/// One gapless run of a node's continuous archive. It tails the shards' logs from a base snapshot, and uploads the
/// appended data as increments. A failed increment is retried with the same bounds, so that no data is skipped. Not
/// thread-safe.
/// </summary>
/// <param name="start">The state of the logs at the initial snapshot, when the recording of time marks began.</param>
/// <param name="startMs">The time of that snapshot.</param>
internal sealed class Archive(
    string node, NodeLogs logs, SegmentUploader sender, TurnMarks[] marks, LogState[] start, long startMs)
{
    private readonly List<Look> _looks = [];
    private LogState[] _sent = start;
    private ArchiveFile? _idle, _replaced;
    private bool _wasCausal;
    private long _toMs, _sentMicros = HostClock.MonotonicMicros;

    /// <summary>The end time of the last uploaded increment.</summary>
    internal long SentMs { get; private set; } = startMs;

    /// <summary>
    /// The time of the latest base snapshot. It is 0 until the first base is uploaded, and the increments cannot be
    /// restored until then.
    /// </summary>
    internal long BaseMs { get; set; }

    internal long QuietMs => (HostClock.MonotonicMicros - _sentMicros) / 1_000;

    /// <summary>Whether time marks were dropped because their buffer was full, which ends this run.</summary>
    internal bool IsOverrun { get; private set; }

    /// <summary>Uploads all log data up to the current time.</summary>
    internal async Task CatchUp(BackupFolder folder)
    {
        if (_toMs > SentMs)
            await Send(folder);
        _toMs = sender.LatestMs = await NextMs(sender, logs.Clock, folder.Cancelled);
        await Send(folder);
    }

    /// <summary>
    /// Waits until the clock has passed every time used so far, and returns its value. The times must increase, because
    /// they become file names.
    /// </summary>
    internal static async Task<long> NextMs(SegmentUploader sender, CausalClock clock, CancellationToken cancelled)
    {
        const int waitMsMax = 1_000;
        for (long now = clock.Read(); ; now = clock.Read())
        {
            if (now > sender.LatestMs)
                return now;
            if (sender.LatestMs - now > waitMsMax)
                throw new BackupException(
                    $"this node's clock is behind its archive, which ends at {TimeFormat.Moment(sender.LatestMs)}; "
                    + "turn the archive off to let backups continue");
            await Task.Delay(1, cancelled);
        }
    }

    private async Task Send(BackupFolder folder)
    {
        while (_looks.Count < logs.Count)
            _looks.Add(await TakeLook(_looks.Count, folder.Cancelled));
        if (IsOverrun)
            throw new BackupException("the backup destination has accepted no uploads for too long");
        var shards = new List<ShardArchiveRange>();
        foreach (Look look in _looks)
            shards.Add(await Send(folder, look));
        ArchivedMap[] maps = [.. _looks[0].Maps.Select(static taken => new ArchivedMap(taken.AtMs, NodeLogs.Encode(taken.Map)))];
        bool isIdle = maps.Length == 0 && _looks.Zip(_sent).All(static both =>
            both.First.Log.EndOffset == both.Second.EndOffset
            && both.First.Log.Whole.SequenceEqual(both.Second.Whole));

        // An idle node replaces its last increment with a longer one. The shorter file is deleted one step later, so
        // that a concurrent listing cannot miss both.
        bool isCausal = _looks.TrueForAll(static look => look.IsCausal);
        ArchiveFile? shorter = isIdle && isCausal == _wasCausal ? _idle : null;
        var file = new ArchiveFile(shorter?.FromMs ?? SentMs, _toMs);
        var increment = new ArchiveRange(file.FromMs, file.ToMs, maps, shards) { IsCausal = isCausal };
        await folder.Write(file.PathIn(node), increment);
        _wasCausal = isCausal;
        (_sent, SentMs, _sentMicros, _idle) = ([.. _looks.Select(static look => look.Log)], _toMs, HostClock.MonotonicMicros, isIdle ? file : null);
        _looks.Clear();
        foreach (LogState log in _sent)
            logs.Held.HoldFrom(log.Shard, log.EndOffset / logs.SegmentBytes);
        (ArchiveFile? needless, _replaced) = (_replaced, shorter);
        if (needless is { } old)
            await folder.Delete(old.PathIn(node));
    }

    private async Task<ShardArchiveRange> Send(BackupFolder folder, Look look)
    {
        (LogState log, LogState before) = (look.Log, _sent[look.Log.Shard]);
        await logs.WhenWritten(log, folder.Cancelled);
        foreach (LogExtent segment in logs.Since(before.EndOffset, log).Skip(look.Segments.Count))
        {
            look.Segments.Add(await sender.SendTail(folder, log.Shard, segment, before.EndOffset - (segment.Sequence * logs.SegmentBytes)));
            logs.Held.HoldFrom(log.Shard, segment.Sequence);
        }
        ShardSnapshot gained = log.ToCopy(look.Segments) with { Whole = [.. log.Whole.Intersect(before.Whole)] };
        return new ShardArchiveRange(before.EndOffset, look.Marks, gained);
    }

    private async Task<Look> TakeLook(int index, CancellationToken cancelled)
    {
        (IEnumerable<TimeMark> Marks, List<(long, ClusterMap)> Maps) taken = ([], []);
        bool isCausal = false;
        LogState log = await logs.Look(index, (_, state) =>
        {
            long end = state.EndOffset;
            taken = marks[index].Take(_toMs, ref end);
            IsOverrun |= marks[index].IsOverrun;
            // After the clock has gone backward, no marks are recorded until it passes the last mark again.
            isCausal = state.IsCausalSince(_sent[index]) && marks[index].LastMs <= logs.Clock.Read();
            return state with { EndOffset = end };
        }, cancelled);
        logs.Held.ThrowIfLost();
        return new Look(log, TimeMarks.Encode(taken.Marks), taken.Maps, isCausal);
    }

    /// <summary>One shard's part of the increment that is being uploaded.</summary>
    private sealed record Look(LogState Log, byte[] Marks, List<(long AtMs, ClusterMap Map)> Maps, bool IsCausal)
    {
        /// <summary>The segments that have been uploaded so far.</summary>
        internal List<StoredSegment> Segments { get; } = [];
    }
}
