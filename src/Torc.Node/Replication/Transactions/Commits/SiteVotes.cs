using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// Reports that one shard has prepared its part of a write batch: <c>batch ID | record epoch u64 | part u16 | site
/// parts u16</c>. The epoch is that of the partition with the commit record, the row that decides the batch's outcome.
/// The last field is the number of parts in this data center that must report.
/// </summary>
internal readonly record struct SiteVoteMessage(BatchId Batch, ulong RecordEpoch, ushort Part, ushort SiteParts)
{
    public static SiteVoteMessage Read(ref ByteReader from) =>
        new(BatchId.Read(ref from), from.ReadUInt64(), from.ReadUInt16(), from.ReadUInt16());

    public void Write(ByteWriter to)
    {
        Batch.Write(to);
        to.WriteUInt64(RecordEpoch);
        to.WriteUInt16(Part);
        to.WriteUInt16(SiteParts);
    }
}

/// <summary>
/// The side of a <see cref="SiteCommit"/> that runs in a site (data center) other than the coordinator's. When all of
/// the site's parts are prepared, this replica of the commit record accepts the commit without waiting for the
/// coordinator's Paxos request (ballot), which saves a round trip. Losing a report is harmless, because that request is
/// sent in any case.
/// </summary>
internal sealed class SiteVotes(ShardForCommits shard)
{
    private readonly Dictionary<BatchId, (HashSet<ushort> Parts, long UntilMicros)> _tallies = [];

    /// <summary>
    /// Whether a vote is reported within the site. A vote that lists nodes that are catching up is not, because only
    /// the coordinator can decide whether those nodes may have lost their votes (<see cref="ServedCatchUps"/>).
    /// </summary>
    public static bool IsReported(VoteMessage vote) => BatchVotes.IsInFavor(vote) && vote.CatchUps.Length == 0;

    /// <summary>Notifies the commit record's replicas in this site that a part is prepared.</summary>
    public void Report(PrepareMessage prepare)
    {
        ClusterMap map = shard.View.Map!;
        var report = new SiteVoteMessage(prepare.Batch, prepare.RecordEpoch, prepare.Part, prepare.SiteParts);
        foreach (ushort node in map.ReplicasOf(prepare.Batch.RecordPartition))
        {
            if (shard.IsRemote(map, node) || !shard.View.IsUp(node))
                continue;
            report.Write(shard.Commits.Links.BeginReply(node, PeerMessageKind.SiteVote, prepare.Batch.RecordPartition));
            shard.Commits.Links.End();
        }
    }

    public void OnReport(in SiteVoteMessage report)
    {
        BatchId batch = report.Batch;
        if (!_tallies.TryGetValue(batch, out (HashSet<ushort> Parts, long UntilMicros) tally))
            _tallies.Add(batch, tally = ([], shard.Deadline(shard.Options.OperationTimeoutMs)));
        tally.Parts.Add(report.Part);
        if (tally.Parts.Count != report.SiteParts)
            return;
        _tallies.Remove(batch);
        var ballot = new BallotMessage(batch, batch.Shard, IsAccept: true, report.RecordEpoch, Proposals.CommitAtBallotZero);
        if (shard.View.IsUp(batch.Node))
            shard.Commits.Records.OnBallot(batch.Node, ballot);
    }

    public void OnTick()
    {
        foreach ((BatchId batch, (_, long untilMicros)) in _tallies)
        {
            if (shard.Now.MonotonicMicros > untilMicros)
                _tallies.Remove(batch);
        }
    }
}
