// A shard's part of the barrier that a new change feed must pass before it records changes.
//
// After a grace period (DivertedWrites), a node that knows the feed writes its keys only in transactions. But an
// earlier write may still be running, or be stored only as a hint or on a minority. If it surfaced later, it would
// change a key without a feed entry. So the driver (StartTask) takes all nodes through two steps, and begins the second
// when all have finished the first:
//
//   Drain   The shard has the cluster map that defines the feed, its earlier operations and write batches have ended,
//           and it has delivered all hints (writes that it kept for unreachable replicas).
//   Pull    The shard has fetched whatever the other replicas of its partitions have, in repair exchanges.
//
// A barrier is identified by the latest epoch (cluster map version) in which any partition changed, so it starts over
// if a partition moves to other nodes. It keeps nothing on disk, because a restarted shard can repeat the steps.

using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Repair;

namespace Torc.Node.Replication.Feeds.Lifecycle;

internal sealed class StartBarrier(ShardForFeeds shard, CatchUp catchUp)
{
    /// <summary>
    /// The most concurrent exchanges (anti-entropy sessions). Most only compare two equal Merkle roots, so the limit is
    /// higher than for ordinary repair.
    /// </summary>
    private const int ExchangesMax = 32;

    private readonly Queue<ushort> _toPull = new();
    private readonly List<ExchangeOperation> _pulling = [];
    private ulong _epoch, _lastOperation;
    private bool _isDrained, _hasBegunPulling;
    private long _pulledOffset;

    public static ulong EpochOf(ClusterMap map) => Enumerable.Range(0, map.PartitionCount).Max(map.EpochOf);

    /// <summary>Advances a step. The driver repeats its request on every tick, and only success is answered.</summary>
    public void OnRequest(ushort from, in BarrierMessage request)
    {
        if (shard.View is not { NotMemberError: null, Map: { } map } || EpochOf(map) != request.Epoch)
            return;
        if (shard.DivertedWrites.HasGrace)
            return; // more writes may still begin, and the barrier must wait for them too
        if (_epoch != request.Epoch)
            Reset(request.Epoch);
        _isDrained = (_isDrained && request.Step == BarrierStep.Pull) || IsDrained();
        if (!_isDrained || (request.Step == BarrierStep.Pull && !TryPull(map)))
            return;
        BarrierMessage reply = request with { Shard = (ushort)shard.Index, Shards = (ushort)shard.ShardCount };
        reply.Write(shard.Outbox.Immediate(from), PeerMessageKind.BarrierReply, partition: 0);
    }

    private void Reset(ulong epoch)
    {
        _epoch = epoch;
        _lastOperation = shard.Operations.LastSequenceNumber;
        _isDrained = false;
        _hasBegunPulling = false;
        _toPull.Clear();
        _pulling.Clear();
    }

    private bool IsDrained() =>
        !shard.Operations.HasKeyOperationUpTo(_lastOperation) && shard.LegacyBatches.IsEmpty && shard.HintBytes.Count == 0
        // No prepared transaction may still have a key locked under an older cluster map.
        && !shard.Commits.Parts.HasLock(key => key.Epoch < shard.View.Map!.EpochOf(key.Partition));

    private bool TryPull(ClusterMap map)
    {
        for (ushort partition = 0; !_hasBegunPulling && partition < map.PartitionCount; partition++)
        {
            if (shard.IsReplicaOf(partition) && map.ReplicasOf(partition).Length > 1)
                _toPull.Enqueue(partition);
        }
        _hasBegunPulling = true;
        foreach (ExchangeOperation ended in _pulling.FindAll(static exchange => exchange.IsEnded))
        {
            _pulling.Remove(ended);
            _pulledOffset = shard.Store.AppendedOffset;
            // Retry unless the exchange has compared all rows with every other replica.
            if (!ended.ComparedEverything || ended.UnaskedSources.Any())
                _toPull.Enqueue(ended.Partition);
        }
        for (int left = _toPull.Count; left > 0 && _pulling.Count < ExchangesMax; left--)
        {
            ushort partition = _toPull.Dequeue();
            if (catchUp.TryPullFromAll(partition) is { } exchange)
                _pulling.Add(exchange);
            else
                _toPull.Enqueue(partition);
        }
        return _toPull.Count + _pulling.Count == 0 && shard.IsLogDurableUpTo(_pulledOffset);
    }
}
