using Torc.Base;
using Torc.Core.Maps;
using Torc.Hosting;
using Torc.Hosting.Peers;
using Torc.Hosting.Shards;
using Torc.Node.Cluster.Control;
using Torc.Platform.Runtime;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Storage;

namespace Torc.Services.Backups.Uploads;

/// <summary>
/// Gives backups access to the logs of a running node. It captures a log's state by briefly taking the shard's lock
/// between two turns (batches of requests).
/// </summary>
/// <remarks>Time marks map times to log offsets. A hint is a write that is stored for a replica that is down.</remarks>
internal sealed class NodeLogs(NodeHost host, RetainedSegments retained, int segmentBytes)
{
    private const int PollMs = 5, PollsMax = 6_000, LockWaitMs = 50;

    /// <summary>Stands in for the time of the last hint delivery before the restart, which is not persisted.</summary>
    private readonly long _startedMs = HostClock.Now.WallMs;

    internal int ShardCount => host.Shards.Count;

    internal int SegmentBytes => segmentBytes;

    internal RetainedSegments Retained => retained;

    internal CausalClock Clock => host.Parts.Clock;

    internal static byte[] Encode(ClusterMap map)
    {
        using var bytes = new ByteWriter();
        map.Encode(bytes);
        return bytes.Written.ToArray();
    }

    /// <summary>Captures one shard's log, including compacted segments that survive only as hard links.</summary>
    /// <param name="underLock">Runs while the shard is locked, and returns the state to use.</param>
    internal async Task<LogState> Capture(
        int index, Func<ShardHost, LogState, LogState>? underLock, CancellationToken cancelled)
    {
        LogState? state = null;
        await Until(() => (state = TryCapture(host.Shards[index], underLock)) is not null, "apply the cluster map",
            cancelled);
        return WithLinkedSegments(state!);
    }

    /// <summary>
    /// Captures all shards at one instant and under one cluster map. Otherwise a transaction could commit between two
    /// captures, and appear in the log of only one of its shards.
    /// </summary>
    internal async Task<LogState[]> CaptureAll(
        Func<ShardHost, LogState, LogState> underLock, CancellationToken cancelled)
    {
        var states = new LogState[ShardCount];
        await Until(() => TryCaptureAll(states, underLock), "finish its work and apply the cluster map", cancelled);
        return Array.ConvertAll(states, WithLinkedSegments);
    }

    /// <summary>Completes when the log has been written to its files up to the state's end offset.</summary>
    internal Task WhenWritten(LogState state, CancellationToken cancelled) => Until(() =>
    {
        lock (host.Shards[state.Shard].Gate)
            return host.Shards[state.Shard].Store.WrittenOffset >= state.EndOffset;
    }, "write its log", cancelled);

    /// <summary>
    /// Starts recording time marks on a locked shard, and replaces the recorder from any earlier attempt to lock all
    /// shards.
    /// </summary>
    internal static void StartTimeMarks(ShardHost shard, LogState state, TurnMarks[] marks)
    {
        shard.Observers.Remove(marks[shard.Index]);
        marks[shard.Index] = new TurnMarks(state.Map);
        shard.Observers.Add(marks[shard.Index]);
    }

    internal void StopTimeMarks(TurnMarks[] marks)
    {
        foreach (ShardHost shard in host.Shards)
        {
            lock (shard.Gate)
                shard.Observers.Remove(marks[shard.Index]);
        }
    }

    /// <summary>
    /// Returns the segments with records between an offset and the state's end, truncated at that end.
    /// </summary>
    internal LogExtent[] SegmentsSince(long fromOffset, LogState state) =>
    [
        .. state.Segments
            .Select(segment => segment with { UsedBytes = (int)Math.Clamp(state.EndOffset - (segment.Sequence * segmentBytes), 0, segment.UsedBytes) })
            .Where(segment => segment.HasRecords && (segment.Sequence * segmentBytes) + segment.UsedBytes > fromOffset),
    ];

    /// <summary>
    /// Returns the segments needed to restore this state, without those that compaction has replaced.
    /// </summary>
    internal LogExtent[] LiveSegments(LogState state) => [.. SegmentsSince(0, state).Where(static segment => !segment.IsCompacted)];

    /// <summary>
    /// Merges two segment lists. Each segment gets the greater of its lengths, and counts as needed even if it has
    /// since been compacted.
    /// </summary>
    internal static LogExtent[] Union(LogExtent[] first, LogExtent[] second) =>
    [
        .. first.Concat(second).GroupBy(static segment => segment.Sequence).OrderBy(static versions => versions.Key)
            .Select(static versions => versions.MaxBy(static segment => segment.UsedBytes) with { IsCompacted = false }),
    ];

    private static async Task Until(Func<bool> condition, string action, CancellationToken cancelled)
    {
        for (int polls = 0; !condition(); polls++)
        {
            if (polls == PollsMax)
                throw new BackupException($"timed out waiting for a shard to {action}");
            await Task.Delay(PollMs, cancelled);
        }
    }

    private LogState WithLinkedSegments(LogState state)
    {
        IEnumerable<LogExtent> all = state.Segments.UnionBy(retained.HardLinkedSegments(state.Shard), static segment => segment.Sequence);
        return state with { Segments = [.. all.OrderBy(static segment => segment.Sequence)] };
    }

    /// <summary>
    /// Gives up if a shard is in a long turn, because the shards that are already locked cannot serve requests.
    /// </summary>
    private bool TryCaptureAll(LogState[] states, Func<ShardHost, LogState, LogState> underLock)
    {
        int locked = 0;
        try
        {
            while (locked < ShardCount && host.Shards[locked].Gate.TryEnter(LockWaitMs))
            {
                ShardHost shard = host.Shards[locked++];
                if (TryCapture(shard, underLock) is not { } state)
                    return false;
                states[shard.Index] = state;
            }
            return locked == ShardCount && Array.TrueForAll(states, state => state.Map.Epoch == states[0].Map.Epoch);
        }
        finally
        {
            while (locked > 0)
                host.Shards[--locked].Gate.Exit();
        }
    }

    /// <summary>
    /// Captures a shard's log, or returns null if the shard has not applied the node's current cluster map.
    /// </summary>
    private LogState? TryCapture(ShardHost shard, Func<ShardHost, LogState, LogState>? underLock)
    {
        lock (shard.Gate)
        {
            ClusterView view = host.View;
            if (view.Map is not { } map || host.Parts.Node.Shards[shard.Index].MapEpoch != map.Epoch)
                return null;
            int[] inSync = [.. Enumerable.Range(0, map.PartitionCount).Where(partition =>
                partition % ShardCount == shard.Index && shard.InSyncPartitions[partition]
                && map.IsReplica(partition, view.Self))];
            var state = new LogState(shard.Index, shard.Store.AppendedOffset, shard.Store.ListSegments(), inSync, map)
            {
                HintsSettledMs = HintsSettledMs(shard.Index),
                ClockOrderViolations = Clock.OrderViolations,
                OmitsDamagedSegment = shard.Store.OmitsDamagedSegment,
            };
            return underLock?.Invoke(shard, state) ?? state;
        }
    }

    /// <summary>
    /// Returns the time of the last hint delivery plus twice the permitted clock skew, because two clocks can be off in
    /// opposite directions.
    /// </summary>
    private long HintsSettledMs(int shard) =>
        Math.Max(_startedMs, host.Parts.Node.LastHintDeliveredMs(shard))
        + (2L * host.Parts.Node.Options.ClockSkewMsMax);
}
