using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Rows;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// One shard's share of the commit protocol, in all three roles: it coordinates batches (<see cref="BatchCommit"/>),
/// prepares their parts (<see cref="PreparedParts"/>), and stores and decides commit records
/// (<see cref="CommitRecords"/>, <see cref="CommitDecision"/>). This class passes each message to the right one. A part
/// is one shard's share of a batch, and a commit record is the replicated row that decides its outcome. A claim
/// reserves a contended key for older work.
/// </summary>
internal sealed class ShardCommits(ShardForCommits shard)
{
    private readonly Dictionary<BatchId, BatchCommit> _commits = [];
    private readonly Dictionary<BatchId, CommitDecision> _decisions = [];
    private readonly Queue<(Action<BatchResult> OnEnded, BatchResult Result)> _results = new();

    public CommitLinks Links { get; } = new(shard); // sends the protocol's messages

    public BatchIds Ids { get; } = new(shard);

    public PreparedParts Parts { get; } = new(shard);

    public KeyValidation Validation { get; } = new(shard);

    public CommitRecords Records { get; } = new(shard);

    public RecordSweep Sweep { get; } = new(shard); // deletes the commit records that are no longer needed

    public EndedSeries Ended { get; } = new(shard);

    /// <summary>Counts the votes within this data center for batches that are coordinated in another.</summary>
    public SiteVotes SiteVotes { get; } = new(shard);

    /// <summary>
    /// The nodes that recently began to catch up from this shard, and so may have lost their logs and the votes in
    /// them.
    /// </summary>
    public ServedCatchUps ServedCatchUps { get; } = new(shard);

    public KeyClaims Claims { get; } = new(shard);

    public WriteClaims WriteClaims { get; } = new(shard); // the claims of single-key commands

    public SeededRandom Random => field ??= new(StableHash.Combine(shard.Clock.Actor.Value, (ulong)shard.Index));

    /// <summary>No key is locked or claimed, so no request has to wait.</summary>
    public bool IsIdle => shard.Locks.IsEmpty && Claims.IsEmpty;

    public bool HasWork => Links.HasLocal || _results.Count > 0;

    public void Commit(BatchProposal proposal, bool isSecondRound = false)
    {
        var commit = new BatchCommit(shard, proposal, isSecondRound);
        _commits.Add(commit.Id, commit);
        commit.Begin();
    }

    public bool Coordinates(BatchId batch) => _commits.ContainsKey(batch);

    /// <summary>Whether this shard coordinates a batch of the series, or may begin one.</summary>
    public bool Uses(RecordSeries series) => series == Ids.Series || _commits.Keys.Any(batch => batch.Series == series);

    public void Remove(BatchCommit commit) => _commits.Remove(commit.Id);

    /// <summary>
    /// Queues a result for <see cref="Drain"/>, so that the callback never runs while transactions are being grouped
    /// into a batch.
    /// </summary>
    public void Report(Action<BatchResult> onEnded, BatchResult result)
    {
        if (result.Outcome != BatchOutcome.Committed)
            shard.WriteCounts.CountAbort(result.Outcome);
        _results.Enqueue((onEnded, result));
    }

    /// <summary>Returns null if this shard is already deciding the batch.</summary>
    public CommitDecision? TryAddDecision(BatchId batch) =>
        _decisions.ContainsKey(batch) ? null : _decisions[batch] = new CommitDecision(shard, batch);

    public void OnDecided(BatchId batch, bool isCommitted)
    {
        _decisions.Remove(batch);
        if (_commits.TryGetValue(batch, out BatchCommit? commit))
            commit.OnDecided(isCommitted);
        else
            Parts.OnDecided(batch, isCommitted);
    }

    /// <summary>Makes a request wait if transactions are using its keys. Returns false if it may run now.</summary>
    public bool TryDefer(Request request)
    {
        switch (request.Kind)
        {
            case CommandKind.Write or CommandKind.ReadModifyWrite:
                return WriteClaims.TryDefer(request);
            // In a one-node cluster, a pipelined read may be issued while an earlier write of its key is still waiting,
            // so both use one queue to stay in order.
            case CommandKind.Read when !shard.MayHaveOtherReplicas:
                return (WriteClaims.HasWaiting(request.DbKeyHash)
                    || shard.Locks.HolderOf(request.DbKeyHash, onlyWrites: true) is not null) && WriteClaims.TryDefer(request);
            case CommandKind.Read when shard.Locks.HolderOf(request.DbKeyHash, onlyWrites: true) is { } holder:
                holder.IsContended = true;
                shard.Queues.Add(request, WaitReason.Lock);
                return true;
            case CommandKind.PartitionScan or CommandKind.PartitionCount
                when Parts.MustWaitForLocks(PartitionCount.PartitionOf(request)):
                Parts.WaitForLocks(PartitionCount.PartitionOf(request), new WaitingScan(shard, request));
                return true;
            default:
                return false;
        }
    }

    public void Handle(ushort from, in PeerMessage message)
    {
        if (shard.View.IsFormed && !TryHandle(from, message))
            shard.Emit(
                new(NodeEventKind.PeerRefused, message.Partition, Node: from, Detail: $"malformed {message.Kind}"));
    }

    /// <summary>Handles the messages that this shard has sent to itself, and reports the batches that ended.</summary>
    public void Drain()
    {
        while (true)
        {
            while (Links.TryTakeLocal(out PeerMessage message))
                Handle(shard.View.Self, message);
            if (!_results.TryDequeue(out (Action<BatchResult> OnEnded, BatchResult Result) ended))
                return;
            if (!shard.WaitsForSync)
                shard.Outbox.RequireDurable(shard.Store.AppendedOffset); // this shard's vote was counted before it was logged
            ended.OnEnded(ended.Result);
        }
    }

    public void OnPeerDown(ushort node)
    {
        foreach (CommitDecision decision in _decisions.Values.ToArray())
            decision.OnPeerDown(node);
        foreach (BatchCommit commit in _commits.Values.ToArray())
            commit.OnPeerDown(node);
    }

    public void OnTick()
    {
        foreach (BatchCommit commit in _commits.Count == 0 ? [] : _commits.Values.ToArray())
            commit.OnTick();
        foreach ((BatchId batch, CommitDecision decision) in _decisions.ToArray())
        {
            if (Coordinates(batch) || Parts.IsWaitingFor(batch))
                decision.OnTick();
            else
                _decisions.Remove(batch);
        }
        Parts.OnTick();
        Sweep.OnTick();
        SiteVotes.OnTick();
        ServedCatchUps.OnTick();
        Claims.OnTick();
        WriteClaims.OnTick();
    }

    private bool TryHandle(ushort from, in PeerMessage message)
    {
        var body = new ByteReader(message.Body);
        switch (message.Kind)
        {
            case PeerMessageKind.Prepare when PrepareMessage.Read(message.Body) is { } prepare && IsValid(prepare):
                Parts.Prepare(prepare);
                return true;
            case PeerMessageKind.Vote when VoteMessage.Read(message.Body) is { } vote:
                shard.Clock.Observe(vote.Newest);
                Links.SetShardCount(from, vote.Shards);
                _commits.GetValueOrDefault(vote.Batch)?.OnVote(from, vote);
                return true;
            case PeerMessageKind.Resolve when ResolveMessage.TryRead(message.Body, out ResolveMessage resolve)
                && IsValid(resolve.Batch):
                Parts.Resolve(resolve);
                return true;
            case PeerMessageKind.Resolved when ResolveMessage.TryRead(message.Body, out ResolveMessage resolved):
                _commits.GetValueOrDefault(resolved.Batch)?.OnResolved(from, resolved.Part);
                return true;
            case PeerMessageKind.Ballot when BallotMessage.Read(ref body) is var ballot && body.IsFullyRead
                && IsValid(ballot.Batch) && ballot.Shard < shard.ClusterPartitionCount:
                Records.OnBallot(from, ballot);
                return true;
            case PeerMessageKind.BallotReply when BallotReply.Read(ref body) is var reply && body.IsFullyRead:
                if (_decisions.TryGetValue(reply.Request.Batch, out CommitDecision? decision))
                    decision.OnReply(from, reply);
                else
                    _commits.GetValueOrDefault(reply.Request.Batch)?.OnEarlyReply(from, reply);
                return true;
            case PeerMessageKind.SiteVote when SiteVoteMessage.Read(ref body) is var report && body.IsFullyRead
                && IsValid(report.Batch) && shard.OwnsPartition(report.Batch.RecordPartition):
                SiteVotes.OnReport(report);
                return true;
            case PeerMessageKind.SeriesSurvey when SeriesSurvey.Read(message.Body) is { } survey
                && survey.Shard < shard.ClusterPartitionCount:
                Ended.OnSurvey(survey);
                return true;
            case PeerMessageKind.SeriesSurveyReply when SeriesSurvey.Read(message.Body) is { } confirmed:
                Sweep.OnReply(from, confirmed);
                return true;
            case PeerMessageKind.Fetch or PeerMessageKind.FetchReply:
                return shard.Transactions.Fetched.TryHandle(from, message);
            case PeerMessageKind.Claim:
                return Claims.TryHandle(from, message.Body);
            default:
                return message.Kind == PeerMessageKind.Wake; // an empty message that only makes the shard run
        }
    }

    private bool IsValid(BatchId batch) => Math.Max(batch.RecordPartition, batch.Shard) < shard.ClusterPartitionCount;

    private bool IsValid(PrepareMessage prepare) =>
        IsValid(prepare.Batch) && Array.TrueForAll(prepare.Keys, key => key.Partition < shard.ClusterPartitionCount);
}
