using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Commits a <see cref="Transaction"/> that ran on held keys (reserved at their coordinators), as a write batch that a
/// shard of this node coordinates. The batch validates every key, so it does not matter if a hold was lost in the
/// meantime.
/// </summary>
internal sealed class HeldCommit : IShardWork
{
    private readonly BatchProposal _proposal;
    private readonly Transaction _transaction;
    private readonly RowFeedCapture?[] _captures; // for each key, the change feeds that covered it when it was read
    private NotificationHandoff _handoff;
    private ShardForExecution _shard = null!;
    private Request _request = null!;

    public HeldCommit(Transaction transaction, int attempts, int slowAttempts)
    {
        _transaction = transaction;
        using var scratch = new ByteWriter();
        TransactionRow[] rows = [.. transaction.Rows.Held.OrderBy(static row => row.LastCommandNumber)];
        ChunkedRows chunks = transaction.Context.Session.Node.Shards[0].Chunks;
        BatchKey[] keys = Array.ConvertAll(rows, row => row.ToBatchKey(chunks, transaction.Now.EarliestMs, scratch));
        _captures = Array.ConvertAll(rows, static row => row.FeedCapture);
        // NOLOOP must not hide another client's write, which this batch may bring to a quorum.
        bool writesBack = Array.Exists(rows, static row => row is { IsToBeWritten: true, IsChanged: false });
        _proposal = new BatchProposal(keys, transaction.WriteLevel, OnEnded)
        {
            Attempt = attempts,
            SlowAttempts = slowAttempts,
            WriterClientId = writesBack ? 0 : transaction.Context.Session.Id,
        };
        Part = transaction.Context.SendWork(this, keys[0].Partition);
    }

    /// <summary>The number of the request that is answered when the batch has ended.</summary>
    public int Part { get; }

    /// <summary>Null if the shard refused the request, whose reply then has the error.</summary>
    public BatchResult? Result { get; private set; }

    /// <summary>
    /// Whether too few replicas answered, but possibly only because a key's partition has just moved.
    /// </summary>
    public bool FailedAfterPartitionMove { get; private set; }

    /// <summary>
    /// Called when the client disconnects. If the batch has already committed, the session publishes its notifications
    /// here. Otherwise the shard does so when the commit ends.
    /// </summary>
    public void Abandon()
    {
        if (_handoff.FinishAndCheckIfLast() && Result!.Outcome == BatchOutcome.Committed)
            _transaction.Context.Session.Broker.AddEvents(_transaction.PendingEvents);
    }

    public void Start(ShardForExecution shard, Request request)
    {
        _shard = shard;
        _request = request;
        if (HasCurrentFeeds())
            shard.Commits.Commit(_proposal);
        else
            OnEnded(new BatchResult(BatchOutcome.Conflict, []));
    }

    /// <summary>
    /// Sends large rows in full to the replicas, after a replica refused a patch (a partial update) because it lacked
    /// the version to apply it to. Repair cannot supply that version, because a hold, like a Paxos prepare, makes the
    /// replicas reject older versions of the key. The row is therefore written again under a new version.
    /// </summary>
    public void RewriteLaggingRows(PlanContext context)
    {
        IEnumerable<BatchEntry> lagging = Result!.Refusals
            .Where(static refusal => refusal is { Vote: KeyVote.Behind, Key.Entry.IsPatch: true })
            .Select(static refusal => refusal.Key.Entry)
            .DistinctBy(static entry => entry.DbKeyHash); // a hash of the database and the key
        foreach (BatchEntry entry in lagging)
        {
            byte database = context.Databases.DatabaseOf(entry.Keyspace);
            context.Issue(HoldCommands.NewRequest(context, HoldCommands.Rewrite, database, entry.Key, holdId: 0));
        }
    }

    /// <summary>
    /// Reads the unchanged rows that were too large for the batch to write back, and returns whether there were any. A
    /// row that fills a log record leaves no room for the batch's own fields, but read repair can write it.
    /// </summary>
    public bool TryRepairFullRows(PlanContext context)
    {
        if (Result is not { Outcome: BatchOutcome.Rejected }
            || !Result.Refusals.Any(static refusal => refusal.Vote == KeyVote.TooLarge))
            return false;
        ChunkedRows chunks = context.Session.Node.Shards[0].Chunks;
        TransactionRow[] rows = [.. _transaction.Rows.ToBeWritten.Where(row => row.IsUnchangedAndFull(chunks))];
        foreach (TransactionRow row in rows)
        {
            Request read = context.NewRequest(InternalCommands.ReadMetadata);
            read.Keyspace = row.Keyspace;
            read.ReadLevel = Levels.AtLeastGlobalQuorum(read.WriteLevel);
            read.Arguments.Add(row.Key);
            context.Issue(read);
        }
        return rows.Length > 0;
    }

    /// <summary>
    /// Whether each key is still covered by the same change feeds as when the transaction ran. Otherwise the batch has
    /// the wrong feed entries for the current cluster map, against which the replicas validate it.
    /// </summary>
    private bool HasCurrentFeeds()
    {
        for (int index = 0; index < _captures.Length; index++)
        {
            BatchEntry entry = _proposal.Keys[index].Entry;
            RowFeedCapture? current = RowFeedCapture.Of(_shard.View.Map!.Feeds, entry.Keyspace, entry.Key);
            if (!RowFeedCapture.HaveSameFeeds(_captures[index], current))
                return false;
        }
        return true;
    }

    private void OnEnded(BatchResult result)
    {
        Result = result;
        FailedAfterPartitionMove = result.Outcome == BatchOutcome.Unavailable
            && Array.Exists(_proposal.Keys, key => _shard.HasJustMoved(key.Partition));
        // If the client has already disconnected, the shard must publish the notifications in place of the session.
        if (_handoff.FinishAndCheckIfLast() && result.Outcome == BatchOutcome.Committed)
            _shard.Outbox.KeyEvents.Write(_transaction.PendingEvents);
        // The reply only wakes the session, which reads the outcome from Result. If waiting for this shard's log would
        // cost an fsync (WaitsForSync), the reply skips that wait (isReady).
        _shard.Replies.Send(_request, "+OK\r\n"u8, refused: false, isReady: _shard.WaitsForSync);
    }
}
