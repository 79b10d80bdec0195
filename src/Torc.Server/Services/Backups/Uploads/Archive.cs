using Torc.Core.Maps;
using Torc.Server.Hosting.Peers;
using Torc.Server.Platform.Runtime;
using Torc.Server.Services.Backups.Destinations;
using Torc.Server.Services.Backups.Repository;
using Torc.Storage;

namespace Torc.Server.Services.Backups.Uploads;

/// <summary>
/// One unbroken run of a node's archive: it follows the logs from where a snapshot found them, and sends what they gain as stretches.
/// A stretch that could not be sent is tried again as it was, so that nothing is missing between two. One task at a time.
/// </summary>
/// <param name="start">The logs when their marks began.</param>
/// <param name="startMs">The time of that snapshot.</param>
internal sealed class Archive(
    string node, NodeLogs logs, SegmentUploader sender, TurnMarks[] marks, LogState[] start, long startMs)
{
    private readonly List<Look> _looks = [];
    private LogState[] _sent = start;
    private ArchiveFile? _idle, _replaced;
    private bool _wasCausal;
    private long _toMs, _sentMicros = HostClock.MonotonicMicros;

    /// <summary>The end of the last stretch that the place has.</summary>
    internal long SentMs { get; private set; } = startMs;

    /// <summary>The time of the last base; 0 before the first, without which the stretches are of no use.</summary>
    internal long BaseMs { get; set; }

    internal long QuietMs => (HostClock.MonotonicMicros - _sentMicros) / 1_000;

    /// <summary>Turns were not marked: this run is over.</summary>
    internal bool IsOverrun { get; private set; }

    /// <summary>Sends everything up to now.</summary>
    internal async Task CatchUp(BackupFolder folder)
    {
        if (_toMs > SentMs)
            await Send(folder);
        _toMs = sender.LatestMs = await NextMs(sender, logs.Clock, folder.Cancelled);
        await Send(folder);
    }

    /// <summary>The clock, once it has passed all times so far: files are named by them.</summary>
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
        bool isIdle = maps.Length == 0 && _looks.Zip(_sent).All(static both => both.First.Log.EndOffset == both.Second.EndOffset && both.First.Log.Whole.SequenceEqual(both.Second.Whole));

        // A node that stays idle makes its last stretch longer. The shorter one goes a step later, so that no listing misses both.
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
            // After the clock has gone back, turns get no marks until it has passed the last one again.
            isCausal = state.IsCausalSince(_sent[index]) && marks[index].LastMs <= logs.Clock.Read();
            return state with { EndOffset = end };
        }, cancelled);
        logs.Held.ThrowIfLost();
        return new Look(log, TimeMarks.Encode(taken.Marks), taken.Maps, isCausal);
    }

    /// <summary>One shard's part of the stretch under way.</summary>
    private sealed record Look(LogState Log, byte[] Marks, List<(long AtMs, ClusterMap Map)> Maps, bool IsCausal)
    {
        /// <summary>Those that are sent.</summary>
        internal List<StoredSegment> Segments { get; } = [];
    }
}
