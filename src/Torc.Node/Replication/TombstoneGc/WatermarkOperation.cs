using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// One attempt to raise a partition's GC watermark, started by <see cref="WatermarkScheduler"/>.
/// <see cref="WatermarkAgreement"/> decides on the steps, and this class sends them to each node's
/// <see cref="WatermarkParticipant"/>. A new map, a node failure or a timeout ends the attempt. Nothing has to be
/// undone, because the steps that nodes have completed are harmless. The watermark is the timestamp up to which
/// tombstones may be collected. The steps are Close (stop writing at or below it), Hold (pull the other replicas' data)
/// and Raise (put it into effect).
/// </summary>
internal sealed class WatermarkOperation : Operation
{
    private const int AskAgainMs = 100, AskAgainWhenEvictingMs = 30;

    private readonly WatermarkAgreement _agreement;
    private readonly ushort _partition;
    private readonly ushort[] _leftOut, _replicas;
    private long _askAgainMicros;

    public WatermarkOperation(
        ShardForTombstoneGc shard, ushort partition, ulong stamp, ClusterMap map, ushort[] leftOut)
        : base(shard)
    {
        Shard = shard;
        _partition = partition;
        _leftOut = leftOut;
        _replicas = [.. map.ReplicasOf(partition).ToArray().Except(leftOut)];
        _agreement = new WatermarkAgreement(stamp, map.Nodes.Select(node => node.Id).Except(leftOut), _replicas);
    }

    private ShardForTombstoneGc Shard { get; }

    public void Begin() => Ask();

    public override void OnWatermarkReply(ushort from, in WatermarkReply reply)
    {
        bool hasNext = _agreement.Answered(from, reply.Step, reply.Answer);
        if (_agreement.HasFailed || _agreement.IsFinished)
            End();
        else if (hasNext)
            Ask();
    }

    public override void OnTick()
    {
        if (Shard.Now.MonotonicMicros >= _askAgainMicros)
            Ask();
    }

    public override void OnMapChanged(ClusterMap previous, ClusterMap map) => End();

    public override void OnPeerDown(ushort node)
    {
        if (!_leftOut.Contains(node))
            Interrupt();
    }

    public override void OnTimeout()
    {
        if (_agreement.Step == WatermarkStep.Hold)
            Shard.Tombstones.Scheduler.OnHoldTimedOut();
        End();
    }

    /// <summary>
    /// Sends the current step to the nodes that have not completed it. This node answers synchronously, which may
    /// advance the agreement by several steps. This node repeats Close until all nodes have confirmed it.
    /// </summary>
    private void Ask()
    {
        _askAgainMicros = Shard.Deadline(Shard.Store.Cache.Evicts ? AskAgainWhenEvictingMs : AskAgainMs);
        bool hasNext = true;
        while (hasNext)
        {
            hasNext = (_agreement.Step == WatermarkStep.Close || _agreement.Awaits(Shard.View.Self))
                && _agreement.Answered(
                    Shard.View.Self, _agreement.Step,
                    Shard.Tombstones.Participant.Answer(_agreement.Step, _partition, _agreement.Stamp, _leftOut));
        }
        if (_agreement.HasFailed || _agreement.IsFinished)
        {
            End();
            return;
        }
        // This node's own answer must be durable before other nodes act on it.
        Shard.Outbox.RequireDurable(Shard.GcWatermarks.EndOffset);
        // A step can take seconds. Keep messaging the replicas that have finished it too, because a replica that hears
        // nothing assumes that this attempt is over, and starts its own, which would supersede this one.
        bool asksReplicas = _agreement.Step != WatermarkStep.Raise;
        foreach (ushort node in _agreement.Participants)
        {
            if (node != Shard.View.Self && (_agreement.Awaits(node) || (asksReplicas && _replicas.Contains(node))))
                new WatermarkMessage(Id, _agreement.Step, _agreement.Stamp, _leftOut)
                    .Write(Shard.Outbox.WhenDurable(node), _partition);
        }
    }

    private void End()
    {
        if (_agreement.HasFailed && Shard.Tombstones.Participant.IsSuperseded(_partition, _agreement.Stamp))
        {
            Interrupt();
            return;
        }
        Unregister();
        Shard.Tombstones.Scheduler.OnEnded(_partition, _agreement.IsFinished);
    }

    private void Interrupt()
    {
        Unregister();
        Shard.Tombstones.Scheduler.OnInterrupted(_partition);
    }
}
