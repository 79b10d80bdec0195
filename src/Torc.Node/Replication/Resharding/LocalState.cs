using Torc.Core.Clocks;
using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node.Cluster.Links;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Storage;
using Torc.Storage.Copying;
using Torc.Storage.Disk;

namespace Torc.Node.Replication.Resharding;

/// <summary>
/// Collects the records of the local keyspace (each shard's unreplicated metadata) from a node's old shards, and
/// divides them among the new ones. A log with a record that this class cannot account for is refused, so a new kind of
/// record cannot be lost unnoticed.
/// </summary>
internal sealed class LocalState(int partitionCount, int oldShards)
{
    /// <summary>
    /// A placeholder for the ID of the node's next process run (its incarnation). The node replaces it with the real ID
    /// at startup. No real ID is this large.
    /// </summary>
    private const ulong NextIncarnation = ulong.MaxValue;

    private readonly bool[] _wasInSync = new bool[partitionCount];
    // The progress of tombstone collection.
    private readonly ReplicaWatermark[] _watermarks = new ReplicaWatermark[partitionCount];
    // For each old log, the offset that it reached in each recent run of the process.
    private readonly List<LogRuns> _runs = [];
    private readonly List<PrepareMessage> _prepared = []; // prepared transactions
    private readonly List<LegacyBatch> _legacyBatches = []; // unfinished transactions of the older commit protocol
    // The writes of each log's last transaction that are in its redo record, but were not applied before a crash.
    private readonly List<BatchKey> _unwritten = [];
    private Version _promised; // an upper bound on all Paxos promises
    private bool _isLogProvedComplete = true; // no old log can have lost an acknowledged write

    public void Read(int shard, ShardStore store, IDisk disk, RecoveryReport report)
    {
        var sync = SyncState.Open(store, disk, Durability.Always, partitionCount, report, NextIncarnation);
        var watermarks = GcWatermarks.Open(store, disk, new HybridClock(default), sync);
        for (int partition = shard; partition < partitionCount; partition += oldShards)
        {
            // True if the replica was in sync, apart from any last writes that a crash may have lost.
            _wasInSync[partition] = sync.LacksOnlyLogTail(partition);
            _watermarks[partition] = watermarks.Of(partition);
        }
        _runs.Add(sync.ProcessRuns);
        _isLogProvedComplete &= sync.IsLogProvedComplete;
        _promised = Version.Max(_promised, Promises.ReadBound(store, disk));
        _unwritten.AddRange(TurnLog.ReadUnwritten(store, disk, watermarks)); // TurnLog keeps the redo record
        PrepareMessage[] prepared =
            [.. PreparedLog.Read(store, disk).Select(static entry => entry.Part).OfType<PrepareMessage>()];
        _prepared.AddRange(prepared);
        List<PendingBatch> legacy = PendingBatches.Read(store, disk);
        _legacyBatches.AddRange(legacy.Select(static pending => pending.Batch));

        int known = watermarks.LoadedRecords + prepared.Length + legacy.Count
            + Count(SyncState.Key) + Count(Promises.Key) + Count(TurnLog.Key);
        if (store.Statistics.DamagedReadsTotal > 0)
            throw Resharder.Damaged(shard);
        if (known != store.Counts(KeyspaceSettings.LocalId, 0).Records)
            throw new CopyRefusedException($"shard {shard} has internal records that this version cannot move");

        int Count(in RecordKey key) => ShardRecovery.Find(store, disk, key, out _, out _) == FindOutcome.Found ? 1 : 0;
    }

    public void Write(LogBuilder[] logs)
    {
        // Peers detect a rolled-back disk by comparing the sum of a node's log offsets with what it reported in earlier
        // runs. To preserve those sums, the first new log gets the totals and the others get zero.
        LogRuns runs = LogRuns.Sum([.. _runs]);
        for (int shard = 0; shard < logs.Length; shard++)
        {
            Write(logs[shard], runs, partition => partition % logs.Length == shard);
            runs = runs.WithoutOffsets();
        }
    }

    private void Write(LogBuilder log, LogRuns runs, Func<int, bool> isHere)
    {
        SyncState.Write(log, [.. _wasInSync.Select((was, partition) => was && isHere(partition))], _isLogProvedComplete, runs);
        for (int partition = 0; partition < partitionCount; partition++)
        {
            if (isHere(partition) && _watermarks[partition] != default)
                GcWatermarks.Write(log, partition, _watermarks[partition]);
        }
        if (!_promised.IsNone)
            Promises.WriteBound(log, _promised.Stamp);
        if (_unwritten.FindAll(key => isHere(key.Partition)) is { Count: > 0 } unwritten)
            TurnLog.Write(log, unwritten);
        PendingBatches.Write(log, _legacyBatches.FindAll(batch => isHere(batch.Partition)));

        // A part is the share of a prepared transaction (batch) that was sent to one shard. An earlier resharding may
        // have split it over several logs. A log holds one record per part, so pieces that go to the same new log are
        // merged.
        PreparedLog.Write(log,
        [
            .. _prepared.GroupBy(static part => (part.Batch, part.Part))
                .Select(pieces => pieces.First() with
                {
                    Keys = [.. pieces.SelectMany(static piece => piece.Keys).Where(key => isHere(key.Partition))],
                })
                .Where(static part => part.Keys.Length > 0),
        ]);
    }
}
