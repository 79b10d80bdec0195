// Copies the logs of a node that is not serving into a different number of logs.
//
// Every record belongs to a partition and follows it to its new shard, except for the shards' own state (LocalState).
// The old logs are only read, so the host can discard the new ones at any time, and it alone decides when to switch.
// One log is open at a time, which takes less memory than an ordinary start.

using Torc.Core.Maps;
using Torc.Storage;
using Torc.Storage.Copying;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.Resharding;

/// <param name="options">The options of the stores. Their shard index is ignored.</param>
/// <param name="partitionCount">The number of partitions in the cluster.</param>
/// <param name="now">The current time.</param>
public sealed class Resharder(StorageOptions options, int partitionCount, Instant now)
{
    /// <summary>Receives a description of each step before it begins. No log is open at that time.</summary>
    public Action<string>? OnStep { get; init; }

    /// <summary>Polled before each read of a log. True causes an <see cref="OperationCanceledException"/>.</summary>
    public Func<bool>? IsCanceled { get; init; }

    /// <summary>
    /// Fills the targets, which must be empty and on one file system, and makes them durable. Throws
    /// <see cref="CopyRefusedException"/> if they would not be a complete copy.
    /// </summary>
    public void Run(IReadOnlyList<IDisk> sources, IReadOnlyList<IDisk> targets)
    {
        var state = new LocalState(partitionCount, sources.Count);
        // A running shard also needs an active segment, the next one, and its reserved segments.
        long neededBytes = targets.Count * (2L + options.ReservedSegments) * options.SegmentBytes;
        long offsets = 0;
        for (int shard = 0; shard < sources.Count; shard++)
        {
            using ShardStore store = OpenSource("checking", sources, shard, out RecoveryReport report);
            state.Read(shard, store, sources[shard], report);
            neededBytes += store.GetLiveRecords().EstimatedCopyBytes;
            offsets += report.EndOffset;
        }
        if (targets[0].FreeBytes is long freeBytes && freeBytes < neededBytes)
            throw new CopyRefusedException(
                $"the new logs need {(neededBytes >> 20) + 1} MiB of disk space, but only {freeBytes >> 20} MiB are "
                + "free; free some space");

        // Peers assume that a node's data was rolled back if the sum of its log offsets shrinks, so the new logs start
        // at a segment number that keeps the sum growing. That number is never 1: a restore from backup assumes that a
        // log with segment 1 has every write ever made, but these logs have only the current records.
        long firstSequence = (offsets / options.SegmentBytes / targets.Count) + 2;
        ulong seed = StableHash.Combine((ulong)now.WallMs, (ulong)offsets);
        LogBuilder[] logs =
        [
            .. targets.Select((disk, shard) => new LogBuilder(
                disk, options with { ShardIndex = shard }, StableHash.Combine(seed, (ulong)shard), firstSequence)),
        ];
        try
        {
            for (int shard = 0; shard < sources.Count; shard++)
                Copy(sources, shard, logs);
            state.Write(logs);
            for (int shard = 0; shard < logs.Length; shard++)
                Finish(targets, shard, logs[shard]);
        }
        finally
        {
            Array.ForEach(logs, static log => log.Dispose());
        }
    }

    /// <summary>
    /// Creates the error for a damaged log. Copying it would hide the damage, and with it the fact that the replicas
    /// need repair.
    /// </summary>
    internal static CopyRefusedException Damaged(int shard) =>
        new($"the log of shard {shard} is damaged; wait until it is repaired, or replace the node")
        {
            IsCausedByCorruption = true
        };

    private void Copy(IReadOnlyList<IDisk> sources, int shard, LogBuilder[] logs)
    {
        using ShardStore store = OpenSource("copying", sources, shard, out _);
        if (!store.GetLiveRecords().TryCopy(TargetOf))
            throw Damaged(shard);

        LogBuilder? TargetOf(byte keyspace, ushort partition) =>
            keyspace == KeyspaceSettings.LocalId ? null : logs[partition % logs.Length];
    }

    private void Finish(IReadOnlyList<IDisk> targets, int shard, LogBuilder log)
    {
        log.Finish();
        using ShardStore? store = Open("verifying new", targets, shard, out _, out RecoveryReport report);
        if (store is null)
            throw new CopyRefusedException($"the new log of shard {shard} cannot be opened: {report.Refusal}");
        if (report.Damages.Count > 0)
            throw new CopyRefusedException($"the new log of shard {shard} was not written correctly; check the disk");
        if (report.Records != log.Records)
            throw new CopyRefusedException($"new shard {shard} has {report.Records} records instead of {log.Records}");
    }

    private ShardStore OpenSource(string step, IReadOnlyList<IDisk> sources, int shard, out RecoveryReport report)
    {
        ShardStore store = Open(step, sources, shard, out OpenOutcome outcome, out report)
            ?? throw new CopyRefusedException($"the log of shard {shard} cannot be opened: {report.Refusal}")
            {
                IsCausedByCorruption = outcome == OpenOutcome.Unreadable,
            };
        if (report.Damages.Count == 0)
            return store;
        store.Dispose();
        throw Damaged(shard);
    }

    private ShardStore? Open(
        string step, IReadOnlyList<IDisk> disks, int shard, out OpenOutcome outcome, out RecoveryReport report)
    {
        OnStep?.Invoke($"{step} shard {shard}");
        StorageOptions reading = options with { ShardIndex = shard };
        var disk = new ReadOnlyDisk(disks[shard], beforeRead: ThrowIfCanceled);
        outcome = ShardStore.Open(disk, reading, now, out ShardStore? store, out report);
        return store;
    }

    private void ThrowIfCanceled()
    {
        if (IsCanceled?.Invoke() == true)
            throw new OperationCanceledException();
    }
}
