using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: a replica accepts a write batch's commit together with its prepare vote, in cases where it and the
/// coordinator do not form a quorum.
/// </summary>
internal sealed class BrokenEarlyCommits(Defect defect) : FrameTampering
{
    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        shard.OnPeerMessage(from, message);
        if (message.Kind != PeerMessageKind.Prepare || PrepareMessage.Read(message.Body) is not { } prepare)
            return;
        bool commitsEarly = defect == Defect.EarlyCommitDuringMove
            ? shard.View.Map?.IsMoving(prepare.Batch.RecordPartition) == true
            : prepare.Mode == PrepareMode.LockAndCommit;
        bool isPrepared = shard.Commits.Parts.Holders(partition: null)
            .Any(part => part.Batch == prepare.Batch && part.LockedKeys.Count() == prepare.Keys.Length);
        if (commitsEarly && isPrepared)
            shard.Commits.Records.TryCommit(prepare.Batch, prepare.RecordEpoch);
    }
}
