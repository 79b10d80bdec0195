using Torc.Core.Maps;
using Torc.Platform.Runtime;
using Torc.Services.Backups.Repository;

namespace Torc.Services.Backups.Uploads;

/// <summary>
/// A node's logs, truncated to exactly the writes before the causal time <c>CutMs</c>. That time is null if the cut is
/// not known to be causal, for example because a clock was wrong.
/// </summary>
internal sealed record CutLogs(LogState[] States, long? CutMs);

/// <summary>
/// Cuts a node's logs for one backup at the same causal (Lamport) time as the other nodes. The node lists its segments,
/// starts to record time marks for its turns (batches of requests), and reports that it is ready. When all nodes are
/// ready, the scheduler adds the time of the cut to the backup request.
/// </summary>
/// <remarks>
/// The time cannot be chosen in advance: a node may see the request late, and it cannot cut its logs in the past,
/// because compaction may have removed the rows of that time. A node that is too late anyway uses a time of its own.
/// </remarks>
internal sealed class BackupCut(string backupId, NodeLogs logs)
{
    private const int PollMs = 200;

    /// <summary>Twice as long as the scheduler waits for a busy node.</summary>
    private const long WaitMicrosMax = 120_000_000;

    private CutLogs? _result;
    private long _earliestMs;

    internal string BackupId => backupId;

    /// <summary>
    /// The time marks of each shard, which map times to log offsets. The caller starts recording when it lists the
    /// segments, and stops afterward.
    /// </summary>
    internal TurnMarks[] Marks { get; } = new TurnMarks[logs.ShardCount];

    /// <summary>
    /// The earliest time at which this node can cut its logs, or null until it is ready. Any thread may read it.
    /// </summary>
    internal long? EarliestCutMs => Volatile.Read(ref _earliestMs) is > 0 and long ms ? ms : null;

    /// <summary>
    /// Waits for the agreed time, and cuts the logs there. A retried upload reuses the first attempt's cut, as long as
    /// its segments still exist.
    /// </summary>
    /// <param name="start">The logs when recording began. The caller retains all segments from then on.</param>
    /// <param name="whileWaiting">Keeps the archive going.</param>
    internal async Task<CutLogs> WaitAndCut(BackupFolder folder, LogState[] start, Func<Task> whileWaiting)
    {
        if (_result is not null && _result.States.All(cut => !Sequences(cut).Except(Sequences(start[cut.Shard])).Any()))
            return _result;
        long cutMs = logs.Clock.Read() + 1;
        Volatile.Write(ref _earliestMs, cutMs);
        if (start[0].Map.Nodes.Count > 1)
            cutMs = Math.Max(cutMs, await AgreedMs(folder, whileWaiting) ?? 0);
        // Wait 2 ms for the wall clock to pass the cut, so that the cut does not push the causal clock ahead of it.
        await Task.Delay(2, folder.Cancelled);

        // From here on no turn gets an earlier time.
        bool isCausal = logs.Clock.Observe(cutMs) >= cutMs;
        LogState[] states = new LogState[start.Length];
        foreach (LogState before in start)
        {
            states[before.Shard] = await Cut(before, cutMs, folder.Cancelled);
            isCausal &= states[before.Shard].IsCausalSince(before) && !Marks[before.Shard].HasDroppedMarks;
        }
        logs.Retained.ThrowIfLost();
        return _result = new CutLogs(states, isCausal ? cutMs : null);
    }

    private static IEnumerable<long> Sequences(LogState log) => log.Segments.Select(static segment => segment.Sequence);

    private async Task<long?> AgreedMs(BackupFolder folder, Func<Task> whileWaiting)
    {
        long deadline = HostClock.MonotonicMicros + WaitMicrosMax;
        while (true)
        {
            BackupRequest? request = await folder.ReadIfExists<BackupRequest>(BackupFolder.FileOf(BackupFolder.Requests, backupId));
            if (request is not { CutMs: null } || HostClock.MonotonicMicros > deadline)
                return request?.CutMs;
            await whileWaiting();
            await Task.Delay(PollMs, folder.Cancelled);
        }
    }

    private async Task<LogState> Cut(LogState before, long cutMs, CancellationToken cancelled)
    {
        LogState log = await logs.Capture(before.Shard, (_, now) =>
        {
            long end = now.EndOffset;
            List<(long AtMs, ClusterMap Map)> maps = Marks[now.Shard].TakeUpTo(cutMs - 1, ref end).Maps;
            return now with { EndOffset = end, Map = maps.FindLast(map => map.AtMs < cutMs).Map ?? before.Map };
        }, cancelled);
        return log with
        {
            InSync = [.. log.InSync.Intersect(before.InSync)],
            Segments = NodeLogs.Union(logs.LiveSegments(before), logs.SegmentsSince(before.EndOffset, log)),
        };
    }
}
