using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Repair;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// This node's side of every attempt to raise a GC watermark (<see cref="WatermarkOperation"/>). There are three steps.
/// Close stops new writes and hints at or below the timestamp. Hold pulls from every other replica, and confirms when
/// that is done. Raise puts the watermark into effect (<see cref="GcWatermarks"/>). A replica that misses the last step
/// learns the watermark from a peer. The watermark is the timestamp up to which tombstones may be collected.
/// </summary>
internal sealed class WatermarkParticipant(ShardForTombstoneGc shard)
{
    /// <summary>The timestamp that each partition has most recently closed since the process started.</summary>
    private readonly Dictionary<ushort, Closing> _closed = [];
    private readonly Dictionary<ushort, Hold> _holds = [];

    /// <summary>
    /// The partitions whose Hold step is unfinished. This spares each tick a scan of _holds, which also keeps the far
    /// more numerous finished steps.
    /// </summary>
    private readonly SortedSet<ushort> _pulling = [];

    /// <summary>
    /// For each partition that this node does not store, the last timestamp that it was asked to close, and the number
    /// of the last operation that began before that request.
    /// </summary>
    private readonly Dictionary<ushort, (ulong Stamp, ulong LastOperation)> _asked = [];
    private readonly List<ushort> _pullingSnapshot = [];
    private int _rotation;

    public void OnMessage(ushort from, in WatermarkMessage message, ushort partition)
    {
        shard.Tombstones.Scheduler.OnPeerAttempt(partition);
        WatermarkAnswer answer = Answer(message.Step, partition, message.Stamp, message.ExcludedNodes ?? []);
        shard.Outbox.RequireDurable(shard.GcWatermarks.EndOffset);
        if (message.Operation != HintMessage.NoReplyWanted)
            new WatermarkReply(message.Operation, message.Step, answer).Write(shard.Outbox.WhenDurable(from), partition);
    }

    /// <summary>
    /// Performs one step. The requester must have the same epoch for the partition. A Done result has been logged, and
    /// may be sent only once the log is durable up to that record.
    /// </summary>
    public WatermarkAnswer Answer(WatermarkStep step, ushort partition, ulong stamp, ushort[] leftOut)
    {
        ClusterMap map = shard.View.Map!;
        bool isReplica = map.IsReplica(partition, shard.View.Self);
        bool canParticipate = !isReplica || shard.IsInSync(partition);
        // Below this cluster level (feature version), repair ignores watermarks and could restore deleted rows.
        if (map.Level < ClusterLevel.GcWatermarks || map.IsMoving(partition) || !canParticipate
            || (leftOut.Length > 0 && !LeftOutRule.LeavesMajority(map, partition, leftOut)))
            return WatermarkAnswer.Refused;
        return step switch
        {
            WatermarkStep.Close => Close(partition, stamp, isReplica, leftOut),
            _ when !isReplica => WatermarkAnswer.Refused,
            WatermarkStep.Hold => RunHold(partition, stamp),
            _ => Raise(partition, stamp),
        };
    }

    /// <summary>
    /// Returns the timestamp of the partition's Hold step, or 0 if there is none. A pull (repair exchange) that begins
    /// now counts toward that step.
    /// </summary>
    public ulong ProposedWatermarkOf(ushort partition) => _holds.TryGetValue(partition, out Hold? hold) ? hold.Stamp : 0;

    /// <summary>
    /// Records a finished pull from an in-sync peer. It counts only if it began during the current Hold step, which
    /// <paramref name="holdStamp"/> identifies.
    /// </summary>
    public void OnPulled(ushort partition, ushort peer, ulong holdStamp)
    {
        if (_holds.TryGetValue(partition, out Hold? hold) && hold.Stamp == holdStamp)
            hold.Pulled.Add(peer);
    }

    /// <summary>Returns whether this node has joined an attempt for a higher watermark.</summary>
    public bool IsSuperseded(ushort partition, ulong stamp) => shard.GcWatermarks.Of(partition).ClosedUpTo > stamp;

    /// <summary>Returns whether the latest agreement that this replica has joined leaves out the node.</summary>
    public bool LeavesOut(ushort partition, ushort node) =>
        _closed.TryGetValue(partition, out Closing? closed) && closed.LeftOut.Contains(node);

    /// <summary>Returns whether the node has been down ever since the latest Close request left it out.</summary>
    public bool HasStayedAway(ushort partition, ushort node) =>
        LeavesOut(partition, node) && shard.Hints.IsDownSince(node, _closed[partition].Micros + 1);

    /// <summary>Handles a watermark that an in-sync peer has already put into effect.</summary>
    public void OnPeerWatermark(ushort partition, ulong watermark)
    {
        shard.Tombstones.Rejoins.OnPeerWatermark(partition, watermark);
        ReplicaWatermark own = shard.GcWatermarks.Of(partition);
        if (watermark <= own.GcWatermark || !shard.CanServe(partition, isLocal: true) || !shard.IsReplicaOf(partition))
            return;
        if (own.MayRaise(watermark))
        {
            PutIntoEffect(partition, watermark);
            return;
        }
        // The watermark was agreed without this replica, which may still have rows whose tombstones the others have
        // collected. Catching up drops those rows.
        ulong missed = shard.IsInSync(partition) ? watermark : shard.Tombstones.Rejoins.MissedWatermarkOf(partition);
        shard.Emit(new NodeEvent(NodeEventKind.LeftOut, partition));
        shard.SetInSync(partition, false);
        if (missed > 0)
            shard.Tombstones.Rejoins.OnLeftOut(partition, missed);
    }

    /// <summary>
    /// Cancels the agreement, for example because the partition's replicas have changed, or this one is out of sync.
    /// </summary>
    public void Abandon(ushort partition)
    {
        _holds.Remove(partition);
        _pulling.Remove(partition);
        _closed.Remove(partition);
    }

    /// <summary>Called on each tick. Starts the pulls that unfinished Hold steps need.</summary>
    public void Run(CatchUp catchUp)
    {
        _pullingSnapshot.Clear();
        _pullingSnapshot.AddRange(_pulling);
        // Start elsewhere each tick, so that pulls that keep failing for lack of space do not starve the others.
        _rotation = _rotation + 1 < _pullingSnapshot.Count ? _rotation + 1 : 0;
        for (int index = 0; index < _pullingSnapshot.Count; index++)
        {
            ushort partition = _pullingSnapshot[(_rotation + index) % _pullingSnapshot.Count];
            if (!_holds.TryGetValue(partition, out Hold? hold) || catchUp.IsInProgress(partition))
                continue;
            foreach (ushort peer in shard.View.Map!.ReplicasOf(partition))
            {
                if (peer != shard.View.Self && hold.Awaits(peer) && shard.View.IsUp(peer) && shard.Trees.IsReady(partition)
                    && catchUp.TryPullForWatermark(partition, peer))
                    break;
            }
        }
    }

    private WatermarkAnswer Close(ushort partition, ulong stamp, bool isReplica, ushort[] leftOut)
    {
        if (IsTooFarAhead(partition, stamp) || (isReplica && WasAbandoned(partition, stamp))
            || shard.Tombstones.Rejoins.IsPausedFor(partition, leftOut))
            return WatermarkAnswer.Refused;
        // Hold would refuse this attempt, and Close could wait until the timeout, because new hints keep arriving.
        if (isReplica && leftOut.Length > 0 && IsSuperseded(partition, stamp))
            return WatermarkAnswer.Refused;
        // The tombstones that the others have collected already would make every pull list this replica's rows.
        if (shard.Tombstones.Collector.IsCollecting(partition))
            return WatermarkAnswer.NotYet;
        if (AwaitsHints(partition, leftOut) || shard.LegacyBatches.HasWritesUpTo(partition, stamp)
            || (isReplica ? shard.Tombstones.SlowTransactions.Delays(stamp) : MayStillSend(partition, stamp)))
            return WatermarkAnswer.NotYet;
        // A prepared transaction may still write at or below the timestamp.
        if (shard.Commits.Parts.HasLock(key =>
            key.Partition == partition && key.IsWrite && key.Entry.Stamp.Stamp <= stamp))
            return WatermarkAnswer.NotYet;
        shard.Clock.Observe(GcWatermarks.VersionOf(stamp));
        shard.ReplicaRequests.GcFence.EnsureRestored();
        if (!shard.GcWatermarks.TrySave(shard, partition, shard.GcWatermarks.Of(partition).Close(stamp)))
            return WatermarkAnswer.NotYet;
        if (leftOut.Length > 0)
            shard.ReplicaRequests.GcFence.Raise(partition, stamp); // guards against old writes from those nodes
        // A higher attempt normally takes precedence, but not one from before the clock was set back.
        if (_closed.TryGetValue(partition, out Closing? earlier) && IsInFuture(earlier.Stamp) && !IsInFuture(stamp))
            Abandon(partition);
        if (isReplica && !(_closed.GetValueOrDefault(partition)?.Stamp >= stamp))
            _closed[partition] = new Closing(
                stamp, shard.Tombstones.Lists.EndOf(partition), leftOut, shard.Now.MonotonicMicros);
        // This replica may see a left-out node go down only after the first request. Unless a repeated request counts
        // for HasStayedAway, the replica keeps sending hints for that node, and the Close step keeps waiting for them.
        else if (earlier?.Stamp == stamp)
            _closed[partition] = earlier with { Micros = shard.Now.MonotonicMicros };
        return WatermarkAnswer.Done;
    }

    /// <summary>
    /// A timestamp in the future comes from a wrong clock, and adopting it would skew this node's clock too. That does
    /// not matter if the node has closed almost the same timestamp before its own clock was set back.
    /// </summary>
    private bool IsTooFarAhead(ushort partition, ulong stamp)
    {
        const ulong OneSecond = 1_000UL << Version.CounterBits;
        ulong closed = shard.GcWatermarks.Of(partition).ClosedUpTo;
        return IsInFuture(closed) ? stamp > closed + OneSecond : IsInFuture(stamp);
    }

    /// <summary>Closing a future timestamp again would include tombstones that the peers have not pulled.</summary>
    private bool WasAbandoned(ushort partition, ulong stamp) => IsInFuture(stamp)
        && stamp <= shard.GcWatermarks.Of(partition).ClosedUpTo && _closed.GetValueOrDefault(partition)?.Stamp != stamp;

    private bool IsInFuture(ulong stamp) => (long)(stamp >> Version.CounterBits) > shard.Now.WallMs;

    /// <summary>
    /// Returns whether hints (writes kept for an unreachable replica) must be delivered before the Close step. A hint
    /// for a node that is left out may be the only copy of its write on this side, so it goes to the other replicas.
    /// </summary>
    private bool AwaitsHints(ushort partition, ushort[] leftOut)
    {
        bool hasHints = shard.Store.Counts(KeyspaceSettings.HintsId, partition).Records > 0;
        shard.HintReplay.Redirect(partition, hasHints ? leftOut : []);
        return hasHints;
    }

    private WatermarkAnswer RunHold(ushort partition, ulong stamp)
    {
        _holds.TryGetValue(partition, out Hold? hold);
        if (hold?.Stamp != stamp)
        {
            if (hold?.Stamp > stamp || !_closed.TryGetValue(partition, out Closing? closed) || closed.Stamp != stamp)
                return WatermarkAnswer.Refused;
            _holds[partition] = hold = new Hold(closed, shard.Operations.LastSequenceNumber);
            _pulling.Add(partition);
        }
        // Give up if an attempt for a higher watermark has begun. That attempt may include a replica that this one
        // leaves out. If that replica has already pulled from this node, it would miss the rows that this node pulls
        // now. Also give up if the fence has canceled this attempt.
        if (!hold.IsHeld && hold.Closed.LeftOut.Length > 0
            && (IsSuperseded(partition, stamp) || shard.ReplicaRequests.GcFence.IsCanceled(partition, stamp)))
        {
            _holds.Remove(partition);
            _pulling.Remove(partition);
            return WatermarkAnswer.Refused;
        }
        if (!hold.IsHeld && !TryHold(partition, hold))
            return WatermarkAnswer.NotYet;
        // Other replicas collect tombstones based on this answer, so it must survive a power loss, unless the
        // durability setting leaves syncing to the operating system.
        return shard.IsOnDisk(hold.SavedOffset) ? WatermarkAnswer.Done : WatermarkAnswer.NotYet;
    }

    private bool TryHold(ushort partition, Hold hold)
    {
        foreach (ushort peer in shard.View.Map!.ReplicasOf(partition))
        {
            if (peer != shard.View.Self && hold.Awaits(peer))
                return false;
        }
        // Wait for operations that began before the Hold step, because they may still send writes with old timestamps,
        // or repairs based on old reads.
        if (HasOperationsUpTo(partition, hold.LastOperation)
            || !shard.GcWatermarks.TrySave(shard, partition, shard.GcWatermarks.Of(partition).Hold(hold.Stamp)))
            return false;
        hold.IsHeld = true;
        _pulling.Remove(partition);
        hold.SavedOffset = shard.GcWatermarks.EndOffset;
        return true;
    }

    /// <summary>
    /// Returns whether this node, if it used to be a replica, may still be coordinating a write with an old timestamp.
    /// Such a write must reach the replicas before their Hold step, because it may be acknowledged.
    /// </summary>
    private bool MayStillSend(ushort partition, ulong stamp)
    {
        if (!_asked.TryGetValue(partition, out (ulong Stamp, ulong LastOperation) asked) || asked.Stamp != stamp)
            _asked[partition] = asked = (stamp, shard.Operations.LastSequenceNumber);
        return HasOperationsUpTo(partition, asked.LastOperation);
    }

    private bool HasOperationsUpTo(ushort partition, ulong lastOperation) =>
        shard.Operations.HasKeyOperationUpTo(lastOperation, partition) || shard.Relays.HasWriteOf(lastOperation);

    private WatermarkAnswer Raise(ushort partition, ulong stamp)
    {
        ReplicaWatermark own = shard.GcWatermarks.Of(partition);
        if (own.GcWatermark >= stamp)
            return WatermarkAnswer.Done;
        if (own.MayRaise(stamp))
            return PutIntoEffect(partition, stamp) ? WatermarkAnswer.Done : WatermarkAnswer.NotYet;
        OnPeerWatermark(partition, stamp);
        return WatermarkAnswer.Refused;
    }

    private bool PutIntoEffect(ushort partition, ulong stamp)
    {
        if (!shard.GcWatermarks.TrySave(shard, partition, shard.GcWatermarks.Of(partition).Raise(stamp)))
            return false;
        shard.Emit(new NodeEvent(NodeEventKind.FloorRaised, partition, GcWatermarks.VersionOf(stamp)));
        // Only the tombstones that this replica had when it closed the timestamp are certain to be on all other
        // replicas.
        if (_holds.TryGetValue(partition, out Hold? hold) && hold.Stamp == stamp)
            shard.Tombstones.Collector.OnRaised(partition, stamp, hold.Closed.ListEnd);
        else
            shard.Tombstones.Lists.Find(partition)?.MarkStragglers();
        shard.Tombstones.Scheduler.OnRaised(partition);
        return true;
    }

    /// <summary>
    /// The state at the Close step. Tombstones that are listed after ListEnd must wait for the next watermark. Micros
    /// is the time of the latest request for that step.
    /// </summary>
    private sealed record Closing(ulong Stamp, long ListEnd, ushort[] LeftOut, long Micros);

    private sealed class Hold(Closing closed, ulong lastOperation)
    {
        public ulong Stamp => closed.Stamp;

        public Closing Closed => closed;

        /// <summary>The number of the last operation that began before the Hold step.</summary>
        public ulong LastOperation => lastOperation;

        public HashSet<ushort> Pulled { get; } = [];

        public bool IsHeld { get; set; } // the Hold step is complete and logged

        /// <summary>The log offset after the record that completed the Hold step.</summary>
        public long SavedOffset { get; set; }

        public bool Awaits(ushort peer) => !Pulled.Contains(peer) && !closed.LeftOut.Contains(peer);
    }
}
