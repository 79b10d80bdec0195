using Torc.Base;
using Torc.Core.Clocks;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Simulator.Runs;
using Torc.Storage.Disk;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects into the proposers and acceptors of commit records, the Paxos registers that decide whether a write
/// batch commits.
/// </summary>
internal sealed class BrokenCommitRecords(Defect defect) : FrameTampering
{
    private readonly List<(ushort Node, VoteMessage Vote)> _votes = [];

    public override void OnStarted(Shard shard, IDisk disk)
    {
        if (defect != Defect.RecordReusedAfterRestart)
            return;
        Actor anyRun = Actor.Of(shard.Clock.Actor.NodeId, incarnation: 0);
        uint record = ((uint)shard.Index << BatchId.ShardShift) | 1;
        shard.Commits.Ids.BeginSeries(anyRun.Value);
        shard.Commits.Ids.Release(new BatchId(anyRun.Value, record, RecordPartition: (ushort)shard.Index, Sequence: 0));
    }

    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        var body = new ByteReader(message.Body);
        if (message.Kind == PeerMessageKind.BallotReply)
            DeliverReply(shard, from, BallotReply.Read(ref body));
        else if (message.Kind != PeerMessageKind.Ballot || !TryFakeAccept(shard, from, BallotMessage.Read(ref body)))
            shard.OnPeerMessage(from, message);
        if (message.Kind == PeerMessageKind.Vote)
            _votes.Add((from, VoteMessage.Read(message.Body)!));
        _votes.RemoveAll(one => one.Vote.Batch.Shard == shard.Index && !shard.Commits.Coordinates(one.Vote.Batch));
        bool isFromNonVoter = message.Kind == PeerMessageKind.Resolved && !_votes.Exists(one => one.Node == from);
        if (defect == Defect.RecordReusedEarly || (defect == Defect.NonVoterConfirms && isFromNonVoter))
            ConfirmEarly(shard);
    }

    /// <summary>Grants a recovery's proposal without storing it.</summary>
    private bool TryFakeAccept(Shard shard, ushort from, BallotMessage request)
    {
        if (defect != Defect.RecoveryNotAccepted || !request.IsAccept || request.Proposal == Proposals.CommitAtBallotZero)
            return false;
        new BallotReply(request, IsGranted: true, IsInSync: true, Version.None, Version.None, [])
            .Write(shard.Commits.Links.BeginReply(from, PeerMessageKind.BallotReply, request.Shard));
        shard.Commits.Links.End();
        return true;
    }

    private void DeliverReply(Shard shard, ushort from, BallotReply reply)
    {
        BatchId batch = reply.Request.Batch;
        switch (defect)
        {
            case Defect.CommitNotFenced when reply.Request.Proposal == Proposals.CommitAtBallotZero:
                reply = reply with { IsGranted = true, Promised = Version.None, Accepted = Version.None };
                break;
            case Defect.AcceptedCommitIgnored when reply.Accepted == new Version(batch.Sequence, Proposals.CommitAtBallotZero):
                reply = reply with { Accepted = Version.None };
                break;
            case Defect.CopiedAcceptCounts
                when reply.Request.IsAccept && reply.Accepted == new Version(batch.Sequence, reply.Request.Proposal):
                reply = reply with { IsGranted = true };
                break;
            case Defect.WipedAcceptorCounts:
                reply = reply with { CatchUps = [] };
                break;
            case Defect.CoordinatorAbortsAlone when !reply.Request.IsAccept && shard.Commits.Coordinates(batch):
                shard.Commits.OnDecided(batch, isCommitted: false);
                return;
            case Defect.FinishedBatchKept when Version.Max(reply.Promised, reply.Accepted).Stamp > batch.Sequence:
            case Defect.NewReplicaNotCounted when !reply.IsInSync && shard.View.Map!.IsIncomingReplica(batch.RecordPartition, from):
            case Defect.RecoveryNeedsSyncedReplicas when !reply.IsInSync:
                return;
        }
        Inject(shard, from, PeerMessageKind.BallotReply, reply.Write);
    }

    /// <summary>
    /// Sends the coordinator false confirmations that every voter has applied its part of the batch. They take effect
    /// as soon as the batch commits.
    /// </summary>
    private void ConfirmEarly(Shard shard)
    {
        foreach ((ushort node, VoteMessage vote) in _votes)
            Inject(shard, node, PeerMessageKind.Resolved, new ResolveMessage(vote.Batch, vote.Part, true, 0).Write);
    }
}
