using Torc.Core.Maps;

namespace Torc.Node.Replication.Repair;

/// <summary>
/// Continuously compares each partition with each of its other replicas, one pair at a time, to find the differences
/// that no write, read or restart has repaired. It starts each <see cref="ExchangeOperation"/> through
/// <see cref="CatchUp"/>. It only pulls, because the other replica does the same.
/// </summary>
/// <remarks>
/// A round is one pass over all (partition, peer) pairs. To stay out of the clients' way, a background round takes one
/// step per <see cref="NodeOptions.RepairIntervalMs"/>: it asks a peer which of the next partitions are equal
/// (<see cref="PartitionDigests"/>), or compares the Merkle trees of a pair that is not. A round that an operator has
/// requested does not pause between pairs, and compares lists of keys and versions where no tree has been built.
/// </remarks>
internal sealed class AntiEntropy(ShardForRepair shard, CatchUp catchUp, PartitionDigests digests)
{
    /// <summary>A round with up to this many pairs takes only seconds without digests.</summary>
    private const int ShortRoundPairsMax = 64;

    /// <summary>The pause after a round with digests, which a shard would otherwise compute all the time.</summary>
    private const int PausedIntervals = 20;

    private RepairRequest? _request; // null unless an operator requested the current round
    private int _partition, _replica, _inProgress;
    private (int Partition, int Replica)? _askedForDigests;
    private bool _isRoundOpen;
    private long _nextMicros;

    public RepairProgress Progress { get; } = new(shard.ClusterPartitionCount);

    private PairTally Tally => _request is null ? Progress.Round : Progress.RequestedRound;

    private bool UsesDigests =>
        _request is null && Tally.Pairs > ShortRoundPairsMax && shard.View.Map!.Level >= ClusterLevel.PartitionDigests;

    public void Run()
    {
        if (_request is null && Progress.Requested is { } request)
        {
            // The current round may be past the requested partitions, so start a new round once its exchanges have
            // ended.
            if (_inProgress > 0)
                return;
            _isRoundOpen = false;
            _request = request;
        }
        if (_request is null && (!shard.Trees.IsOn || shard.Now.MonotonicMicros < _nextMicros))
            return;
        if (!_isRoundOpen)
            BeginRound();
        int inProgressMax = _request is null ? 1 : shard.Options.ExchangesMax;
        PairOutcome last = PairOutcome.Skipped;
        while (last != PairOutcome.Waits && _inProgress < inProgressMax && _partition < shard.View.Map!.PartitionCount)
            last = NextPair();
        if (_inProgress == 0 && _partition >= shard.View.Map!.PartitionCount)
            EndRound();
    }

    /// <summary>Called when an exchange that this class started has ended.</summary>
    public void OnExchanged(bool wasCompared)
    {
        _inProgress--;
        Tally.Ended(wasCompared);
    }

    private void BeginRound()
    {
        _isRoundOpen = true;
        _partition = _replica = 0;
        _askedForDigests = null;
        digests.Clear();
        long pairs = 0;
        ClusterMap map = shard.View.Map!;
        for (int partition = 0; partition < map.PartitionCount; partition++)
            pairs += IsInRound(partition) ? map.ReplicasOf(partition).Length - 1 : 0;
        Tally.Begin(pairs);
    }

    private void EndRound()
    {
        _isRoundOpen = false;
        Pause(UsesDigests ? PausedIntervals : 1);
        if (_request is null)
            Progress.RoundEnded();
        if (Tally.Skipped == 0 || _request is not null)
            shard.Emit(new NodeEvent(NodeEventKind.RepairRoundEnded, Count: (int)Tally.Skipped));
        if (_request is null)
            return;
        _request = null;
        Progress.RequestEnded();
    }

    private bool IsInRound(int partition) => shard.IsReplicaOf(partition) && (_request?.Includes(partition) ?? true);

    private PairOutcome NextPair()
    {
        var partition = (ushort)_partition;
        ReadOnlySpan<ushort> replicas = shard.View.Map!.ReplicasOf(partition);
        if (!IsInRound(partition) || _replica >= replicas.Length)
        {
            _partition++;
            _replica = 0;
            return PairOutcome.Skipped;
        }
        ushort peer = replicas[_replica];
        if (peer == shard.View.Self)
        {
            _replica++;
            return PairOutcome.Skipped;
        }
        if (UsesDigests && digests.IsEqual(partition, peer))
        {
            _replica++;
            Tally.Ended(wasCompared: true);
            return PairOutcome.Skipped;
        }
        // Wait for the partition's other exchange to end.
        if (catchUp.IsInProgress(partition))
            return PairOutcome.Waits;
        bool canCompare = shard.View.IsUp(peer) && shard.IsInSync(partition)
            && (_request is not null || shard.Trees.IsReady(partition));
        if (!canCompare)
        {
            _replica++;
            Tally.Ended(wasCompared: false);
            return PairOutcome.Skipped;
        }
        // Ask only once, so that a lost answer cannot hold up the round.
        if (UsesDigests && _askedForDigests != (_partition, _replica) && digests.TryAsk(partition, peer))
        {
            _askedForDigests = (_partition, _replica);
            Pause();
            return PairOutcome.Waits;
        }
        // Count the exchange before starting it, because it may end synchronously.
        _inProgress++;
        if (!catchUp.TryCompare(partition, peer, onlyTrees: _request is null))
        {
            _inProgress--;
            return PairOutcome.Waits;
        }
        _replica++;
        Pause();
        return PairOutcome.Begun;
    }

    private void Pause(long intervals = 1) =>
        _nextMicros = shard.Now.MonotonicMicros + (intervals * shard.Options.RepairIntervalMs * Instant.MicrosPerMs);

    private enum PairOutcome
    {
        /// <summary>The pair cannot or need not be compared, so continue with the next.</summary>
        Skipped,
        Begun,

        /// <summary>The pair must be tried again on a later tick.</summary>
        Waits,
    }
}
