using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>Breaks one of the rules that let commands and batches commit in one round trip between sites.</summary>
internal sealed class BrokenSiteRounds(Defect defect) : FrameTampering
{
    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        if (message.Kind == PeerMessageKind.ProposalChain && TryBreakChain(shard, from, message))
            return;
        shard.OnPeerMessage(from, message);
        if (message.Kind == PeerMessageKind.Prepare && PrepareMessage.Read(message.Body) is { } prepare
            && shard.Commits.Parts.Holders(partition: null).Any(part => part.Batch == prepare.Batch))
            ReportWrongly(shard, prepare);
    }

    private bool TryBreakChain(Shard shard, ushort from, in PeerMessage message)
    {
        if (!ProposalChain.TryRead(message, out ProposalChain chain)
            || !ChainedProposals.TryRead(chain.Proposal, out ChainedProposals.Header header))
            return false;
        if (chain.Acceptor == shard.View.Self)
            return defect == Defect.ChainAcceptedAfterWipe
                && ChainedProposals.TryAccept(shard.For.Paxos, chain, finished: null);
        switch (defect)
        {
            case Defect.ChainBaseIgnored:
                shard.Promises.Give(header.Key, header.Version, finished: null, shard.Outbox, out _);
                ChainedProposals.Forward(shard.For.Paxos, chain[chain.IndexOf(shard.View.Self) + 1], message);
                return true;
            case Defect.ChainNotPromised:
                shard.OnPeerMessage(from, message);
                shard.Promises.Withdraw(Promises.DbKeyHashOf(header.Key), header.Version);
                return true;
            default:
                return false;
        }
    }

    private void ReportWrongly(Shard shard, PrepareMessage prepare)
    {
        int siteParts = (defect, prepare.Mode) switch
        {
            (Defect.SiteDecidesAlone, PrepareMode.Lock) when shard.IsRemote(shard.View.Map!, prepare.Batch.Node) =>
                shard.View.Map!.ReplicasOf(prepare.Batch.RecordPartition).ToArray()
                    .Count(node => !shard.IsRemote(shard.View.Map, node)),
            (Defect.SiteVoteNotAwaited, PrepareMode.LockAndReport) => 1,
            (Defect.SiteVoteAfterWipe, PrepareMode.LockAndReport) => prepare.SiteParts,
            _ => 0,
        };
        if (siteParts > 0)
            shard.Commits.SiteVotes.Report(prepare with { SiteParts = (ushort)siteParts });
    }
}
