using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Simulator.Runs;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects in which replicas skip a check when they prepare a write batch, or coordinators miscount the votes.
/// </summary>
internal sealed class BrokenPrepares(Defect defect) : FrameTampering
{
    private static readonly Version Newest = new(ulong.MaxValue, 0);

    /// <summary>The first validation round of each read-only batch, by its priority, attempt and first key.</summary>
    private readonly Dictionary<(Version, byte, Version), BatchId> _firstRounds = [];
    private readonly HashSet<BatchId> _skippedRounds = [];

    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        using var body = new ByteWriter();
        if (message.Kind == PeerMessageKind.Prepare && PrepareMessage.Read(message.Body) is { } prepare)
            (prepare with { Keys = Array.ConvertAll(prepare.Keys, key => Weaken(shard, key)) }).Write(body);
        else if (message.Kind == PeerMessageKind.Vote && VoteMessage.Read(message.Body) is { } vote)
            Miscount(vote).Write(body);
        else
            body.Write(message.Body);
        shard.OnPeerMessage(from, new PeerMessage(message.Kind, message.Partition, message.Epoch, body.Written));
        if (defect == Defect.BatchIgnoresNewReplicas && message.Kind == PeerMessageKind.Vote)
            VoteForNewcomers(shard, VoteMessage.Read(message.Body)!);
    }

    protected override void OnSent(in PeerMessage message)
    {
        if (message.Kind != PeerMessageKind.Prepare
            || PrepareMessage.Read(message.Body) is not { Mode: PrepareMode.Validate } round)
            return;
        (Version, byte, Version) batch = (round.Priority, round.Attempt, round.Keys[0].Entry.Stamp);
        bool isSecond = !_firstRounds.TryAdd(batch, round.Batch) && _firstRounds[batch] != round.Batch;
        if (defect == Defect.ReadsNotValidated || (defect == Defect.ReadsValidatedOnce && isSecond))
            _skippedRounds.Add(round.Batch);
    }

    private static void VoteForNewcomers(Shard shard, VoteMessage vote)
    {
        ReadOnlySpan<ushort> members = shard.View.Map!.MembersOf(vote.Batch.RecordPartition);
        for (int part = shard.View.Map.ReplicasOf(vote.Batch.RecordPartition).Length; part < members.Length; part++)
            Inject(shard, members[part], PeerMessageKind.Vote, (vote with { Part = (ushort)part }).Write);
    }

    private VoteMessage Miscount(VoteMessage vote) => vote with
    {
        Votes = Array.ConvertAll(vote.Votes, one => Miscount(vote.Batch, one)),
        CatchUps = defect == Defect.WipedVoteCounts ? [] : vote.CatchUps,
    };

    private KeyVote Miscount(BatchId batch, KeyVote vote) =>
        _skippedRounds.Contains(batch) || (defect, vote) is (Defect.UnsyncedVoteCounts, KeyVote.NotInSync)
            ? KeyVote.Prepared
            : vote;

    private BatchKey Weaken(Shard shard, BatchKey key)
    {
        if (defect == Defect.PrepareIgnoresPromise && !key.IsPromised)
            shard.Promises.OnWritten(key.RecordKey, Newest);
        return defect switch
        {
            Defect.BaseUnchecked when key is { IsWrite: true, IsPromised: false } => key with { ValidBelow = Newest },
            Defect.StaleEpochPrepared => key with { Epoch = shard.View.Map!.EpochOf(key.Partition) },
            Defect.HeldBaseUnchecked when key.IsPromised => key with { ValidBelow = Newest },
            Defect.MinorityReadAccepted when key is { IsWrite: false, IsPromised: false } =>
                key with { ValidBelow = key.Entry.Stamp.Next },
            Defect.CommittedKeyDropped when key.Entry.Key[^1] % 2 == 0 =>
                key with { Entry = key.Entry with { Row = [], Base = Version.None } },
            Defect.BatchDropsRequestIds when key.IsWrite && key.Entry.View().HasValue =>
                key with { Entry = WithoutRequestIds(key.Entry) },
            _ => key,
        };
    }

    private static BatchEntry WithoutRequestIds(BatchEntry entry)
    {
        RowView row = entry.View();
        using var plain = new ByteWriter();
        RowWriter.Value(plain, entry.Stamp, row.Kind, row.Value, row.ExpiryMs);
        using var changed = new ByteWriter();
        RowWriter.WithRequestIds(changed, RowView.FromValidated(entry.Stamp, plain.Written), default);
        return entry with { Row = changed.Written.ToArray() };
    }
}
