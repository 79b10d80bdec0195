using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Repair;

/// <summary>
/// This node's side of every attempt to raise a GC watermark (<see cref="WatermarkOperation"/>). There are three steps.
/// Close stops new writes and hints at or below the timestamp. Hold pulls from every other replica, and confirms when
/// that is done. Raise puts the watermark into effect (<see cref="GcWatermarks"/>). A replica that misses the last step
/// learns the watermark from a peer.
/// </summary>
internal sealed class WatermarkParticipant(Shard shard)
{
    /// <summary>By partition: what was closed last in this run.</summary>
    private readonly Dictionary<ushort, Closing> _closed = [];
    private readonly Dictionary<ushort, Hold> _holds = [];

    /// <summary>The partitions whose hold is unfinished. Finished holds are kept, and are far more numerous.</summary>
    private readonly SortedSet<ushort> _pulling = [];

    /// <summary>
    /// By partition that this node is no replica of: what it was asked to close last, and the operation before that.
    /// </summary>
    private readonly Dictionary<ushort, (ulong Stamp, ulong LastOperation)> _asked = [];
    private readonly List<ushort> _walk = [];
    private int _walkStart;

    public void OnMessage(ushort from, in WatermarkMessage message, ushort partition)
    {
        shard.Tombstones.Scheduler.OnAsked(partition);
        WatermarkAnswer answer = Answer(message.Step, partition, message.Stamp, message.LeftOut ?? []);
        shard.Outbox.Observe(shard.GcWatermarks.EndOffset);
        if (message.Operation != HintMessage.NoOperation)
            new WatermarkReply(message.Operation, message.Step, answer).Write(shard.Outbox.Gated(from), partition);
    }

    /// <summary>
    /// The epoch at which the partition last changed is the asker's. An answer of done is in the log; it may be told
    /// when the log is durable that far.
    /// </summary>
    public WatermarkAnswer Answer(WatermarkStep step, ushort partition, ulong stamp, ushort[] leftOut)
    {
        ClusterMap map = shard.View.Map!;
        bool isReplica = map.IsReplica(partition, shard.View.Self);
        bool isAsReplica = !isReplica || shard.IsInSync(partition);
        // By a map of an older level this node would compare copies without their floors.
        if (map.Level < ClusterLevel.GarbageFloors || map.IsPending(partition) || !isAsReplica || (leftOut.Length > 0 && !LeftOutRule.LeavesMajority(map, partition, leftOut)))
            return WatermarkAnswer.Refused;
        return step switch
        {
            WatermarkStep.Close => Close(partition, stamp, isReplica, leftOut),
            _ when !isReplica => WatermarkAnswer.Refused,
            WatermarkStep.Hold => HoldUp(partition, stamp),
            _ => Raise(partition, stamp),
        };
    }

    /// <summary>
    /// The stamp that the partition's copy is to hold everything below of, 0: none. An exchange that begins now counts
    /// towards it.
    /// </summary>
    public ulong HoldingOf(ushort partition) => _holds.TryGetValue(partition, out Hold? hold) ? hold.Stamp : 0;

    /// <summary>Everything that a complete peer held when <paramref name="holding"/> was being held is here.</summary>
    public void OnPulled(ushort partition, ushort peer, ulong holding)
    {
        if (_holds.TryGetValue(partition, out Hold? hold) && hold.Stamp == holding)
            hold.Pulled.Add(peer);
    }

    /// <summary>An exchange met a complete peer whose floor is in force.</summary>
    public void OnPeerWatermark(ushort partition, ulong floor)
    {
        ReplicaWatermark own = shard.GcWatermarks.Of(partition);
        if (floor <= own.Floor || !shard.CanServe(partition, isLocal: true) || !shard.IsReplicaOf(partition))
            return;
        if (own.MayRaise(floor))
            PutIntoEffect(partition, floor);
        else
            // Others agreed on it without this copy: it may hold rows that they have deleted and forgotten. Completing
            // it drops them.
            shard.SetInSync(partition, false);
    }

    /// <summary>Called when a map changed the partition's sets, or the copy here counts no longer.</summary>
    public void Abandon(ushort partition)
    {
        _holds.Remove(partition);
        _pulling.Remove(partition);
        _closed.Remove(partition);
    }

    /// <summary>Called each tick: pulls what is to be held.</summary>
    public void Run(CatchUp catchUp)
    {
        _walk.Clear();
        _walk.AddRange(_pulling);
        // Start elsewhere each tick, so that pulls that keep failing for lack of space do not starve the others.
        _walkStart = _walkStart + 1 < _walk.Count ? _walkStart + 1 : 0;
        for (int index = 0; index < _walk.Count; index++)
        {
            ushort partition = _walk[(_walkStart + index) % _walk.Count];
            if (!_holds.TryGetValue(partition, out Hold? hold) || catchUp.IsInProgress(partition))
                continue;
            foreach (ushort peer in shard.View.Map!.ReplicasOf(partition))
            {
                if (peer != shard.View.Self && hold.Awaits(peer) && shard.View.IsUp(peer) && shard.Trees.IsReady(partition)
                    && catchUp.TryHold(partition, peer))
                    break;
            }
        }
    }

    private WatermarkAnswer Close(ushort partition, ulong stamp, bool isReplica, ushort[] leftOut)
    {
        // A stamp of the future comes from a clock that is wrong; following it would make this one wrong too.
        if ((long)(stamp >> Version.CounterBits) > shard.Now.WallMs)
            return WatermarkAnswer.Refused;
        if (HasHints(partition, leftOut) || shard.Batches.HasUpTo(partition, stamp) || (!isReplica && MayStillSend(partition, stamp)))
            return WatermarkAnswer.NotYet;
        if (shard.Commits.Parts.HasLock(key =>
            key.Partition == partition && key.IsWrite && key.Entry.Stamp.Stamp <= stamp))
            return WatermarkAnswer.NotYet;
        shard.Clock.Observe(GcWatermarks.VersionOf(stamp));
        if (!shard.GcWatermarks.TrySave(shard, partition, shard.GcWatermarks.Of(partition).Close(stamp)))
            return WatermarkAnswer.NotYet;
        if (leftOut.Length > 0)
            shard.Replicas.Fence.Raise(partition, stamp);
        YoungTombstones young = shard.Tombstones.Young;
        if (isReplica && !(_closed.GetValueOrDefault(partition)?.Stamp >= stamp))
            _closed[partition] = new Closing(stamp, young.MarkOf(partition), young.ListsAll ? long.MaxValue : shard.Store.AppendedOffset, leftOut);
        return WatermarkAnswer.Done;
    }

    /// <summary>
    /// Hints for a node that is left out may stay: their writes are on their coordinators, and that node will go by the
    /// floor.
    /// </summary>
    private bool HasHints(ushort partition, ushort[] leftOut) =>
        shard.Store.Counts(KeyspaceSettings.HintsId, partition).Records > 0 && (leftOut.Length == 0 || shard.Hints.WaitingBytes.Keys.Except(leftOut).Any());

    private WatermarkAnswer HoldUp(ushort partition, ulong stamp)
    {
        _holds.TryGetValue(partition, out Hold? hold);
        if (hold?.Stamp != stamp)
        {
            if (hold?.Stamp > stamp || !_closed.TryGetValue(partition, out Closing? closed) || closed.Stamp != stamp)
                return WatermarkAnswer.Refused;
            _holds[partition] = hold = new Hold(closed, shard.Operations.LastNumber);
            _pulling.Add(partition);
        }
        // A later agreement may have a replica that this one leaves out. That one has pulled from here, and would not
        // get what comes now.
        if (!hold.IsHeld && hold.Closed.LeftOut.Length > 0 && shard.GcWatermarks.Of(partition).Closed > stamp)
        {
            _holds.Remove(partition);
            _pulling.Remove(partition);
            return WatermarkAnswer.Refused;
        }
        if (!hold.IsHeld && !TryHold(partition, hold))
            return WatermarkAnswer.NotYet;
        // Others forget on this word: it outlives a power loss, as long as the durability does not leave that to the
        // operating system.
        return shard.IsOnDisk(hold.SavedOffset) ? WatermarkAnswer.Done : WatermarkAnswer.NotYet;
    }

    private bool TryHold(ushort partition, Hold hold)
    {
        foreach (ushort peer in shard.View.Map!.ReplicasOf(partition))
        {
            if (peer != shard.View.Self && hold.Awaits(peer))
                return false;
        }
        // What was stamped before it was closed, and what was read before all was held, is sent no more after this.
        if (HasOperationsUpTo(hold.LastOperation) || !shard.GcWatermarks.TrySave(shard, partition, shard.GcWatermarks.Of(partition).Hold(hold.Stamp)))
            return false;
        hold.IsHeld = true;
        _pulling.Remove(partition);
        hold.SavedOffset = shard.GcWatermarks.EndOffset;
        return true;
    }

    /// <summary>
    /// A node that was a replica may still coordinate what it stamped then: once it is acknowledged, it has to be among
    /// what the replicas hold.
    /// </summary>
    private bool MayStillSend(ushort partition, ulong stamp)
    {
        if (!_asked.TryGetValue(partition, out (ulong Stamp, ulong LastOperation) asked) || asked.Stamp != stamp)
            _asked[partition] = asked = (stamp, shard.Operations.LastNumber);
        return HasOperationsUpTo(asked.LastOperation);
    }

    private bool HasOperationsUpTo(ulong lastOperation) => shard.Operations.HasKeyOperation(lastOperation) || shard.Relays.HasWriteOf(lastOperation);

    private WatermarkAnswer Raise(ushort partition, ulong stamp)
    {
        ReplicaWatermark own = shard.GcWatermarks.Of(partition);
        if (own.Floor >= stamp)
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
        // Only what was here when this copy closed the stamp is held by all others for certain.
        if (_holds.TryGetValue(partition, out Hold? hold) && hold.Stamp == stamp)
            shard.Tombstones.Young.OnRaised(partition, stamp, hold.Closed.Mark, hold.Closed.Offset);
        return true;
    }

    /// <summary>
    /// Tombstones behind the mark of <see cref="YoungTombstones"/>, or behind the offset of the log, are newer to this
    /// copy than the agreement.
    /// </summary>
    private sealed record Closing(ulong Stamp, long Mark, long Offset, ushort[] LeftOut);

    private sealed class Hold(Closing closed, ulong lastOperation)
    {
        public ulong Stamp => closed.Stamp;

        public Closing Closed => closed;

        /// <summary>Operations up to it began before.</summary>
        public ulong LastOperation => lastOperation;

        public HashSet<ushort> Pulled { get; } = [];

        public bool IsHeld { get; set; }

        /// <summary>The end of the log when it was said there that everything is held.</summary>
        public long SavedOffset { get; set; }

        public bool Awaits(ushort peer) => !Pulled.Contains(peer) && !closed.LeftOut.Contains(peer);
    }
}
