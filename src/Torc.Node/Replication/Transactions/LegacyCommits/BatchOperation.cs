using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

/// <summary>
/// Sends a step of a write batch's commit, such as storing or applying it, to the replicas of its partition, and counts
/// their replies.
/// </summary>
internal abstract class BatchOperation(ShardForLegacyCommits shard, LegacyBatch batch, ConsistencyLevel level)
    : Operation(shard)
{
    private readonly QuorumWrite _quorum = new();
    private int _sends, _recipients, _preemptions;

    protected ShardForLegacyCommits Shard { get; } = shard;

    protected LegacyBatch Batch => batch;

    protected ClusterMap Map { get; set; } = shard.View.Map!;

    protected ushort Self => Shard.View.Self;

    /// <summary>Whether a step has been sent and is still waiting for a quorum.</summary>
    protected bool IsSent { get; set; }

    protected abstract BatchStep Step { get; }

    /// <summary>Whether the batch was sent only once, and all its recipients refused it for a newer promise.</summary>
    protected bool IsPreemptedEverywhere => _sends == 1 && _preemptions > 0 && _preemptions == _recipients;

    public override void OnWriteReply(ushort from, in WriteReply reply)
    {
        int replica = Map.MembersOf(batch.Partition).IndexOf(from);
        if (!IsSent || replica < 0 || (reply.Status == WriteStatus.NeedsFullRow && TrySendFullRows(from)))
            return;
        _preemptions += reply.Status == WriteStatus.Promised ? 1 : 0;
        if (reply.Status == WriteStatus.Applied)
            Acknowledge(replica, from, reply.IsInSync);
        else
            _quorum.Fail(replica);
        Decide();
    }

    public override void OnPeerDown(ushort node)
    {
        int replica = Map.MembersOf(batch.Partition).IndexOf(node);
        if (!IsSent || replica < 0)
            return;
        _quorum.Fail(replica);
        Decide();
    }

    /// <summary>Sends <see cref="Step"/>, which this node has already performed, to all other replicas.</summary>
    protected void Send()
    {
        IsSent = true;
        _sends++;
        ReadOnlySpan<ushort> replicas = Map.MembersOf(batch.Partition);
        // While a partition moves, the joint rule requires a quorum of both its old and its new replicas.
        _quorum.Begin(replicas.Length, JointRules.Of(Map, level, batch.Partition, Self));
        for (int replica = 0; replica < replicas.Length; replica++)
        {
            if (replicas[replica] == Self)
            {
                Acknowledge(replica, Self, Shard.IsInSync(batch.Partition));
            }
            else if (!Shard.View.IsUp(replicas[replica]))
            {
                _quorum.Fail(replica);
            }
            else
            {
                _recipients++;
                LegacyBatchMessage.Write(Shard.Outbox.Immediate(replicas[replica]), Id, Step, batch);
            }
        }
        Decide();
    }

    /// <summary>Called when enough replicas have acknowledged the step, or when too many have failed.</summary>
    protected abstract void OnDecided(bool isAcknowledged);

    private void Acknowledge(int replica, ushort node, bool isInSync)
    {
        bool counts = JointRules.CountsTowardQuorum(Map, batch.Partition, node, isInSync);
        // "reflected" means that the replica accepted this write, instead of keeping a newer version.
        _quorum.Acknowledge(replica, reflected: true, Version.None, counts);
    }

    /// <summary>
    /// Resends the batch with full rows, to a replica that lacks the batch or the base row of a patch. Returns false if
    /// the full rows are unavailable or too large.
    /// </summary>
    private bool TrySendFullRows(ushort node)
    {
        LegacyBatch fullBatch = batch.WithFullRowsFrom(Shard);
        if (fullBatch.HasPatches || fullBatch.Entries.Sum(static entry => (long)entry.Row.Length) > PeerFrame.LengthMax / 2)
            return false;
        BatchStep step = Step == BatchStep.Apply ? BatchStep.ApplyFull : Step;
        LegacyBatchMessage.Write(Shard.Outbox.Immediate(node), Id, step, fullBatch);
        return true;
    }

    private void Decide()
    {
        if (_quorum.Decision == WriteDecision.Waiting)
            return;
        IsSent = false;
        OnDecided(_quorum.Decision == WriteDecision.Acknowledged);
    }
}
