// One write batch, over all its attempts, that moves the entries of many outboxes into a change feed's stream. An
// outbox is the row that holds a key's undelivered entries. The batch works on copies of other shards' rows.
//
// It does not run as an ordinary transaction, because a transaction waits for all of its keys, and one hot or locked
// key would then stall the feed. This batch leaves out an outbox that is in use. The next batch claims that outbox
// (reserves it ahead of younger transactions), and waits briefly until it is free, so a hot key cannot starve either.
// Keys are identified by a hash of the database and the key.

using Torc.Core.Feeds;
using Torc.Core.Replication;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Replication.Feeds.Relay;

internal sealed class RelayBatch(ShardForFeeds shard, StreamRelay relay)
{
    /// <summary>The batch waits for outboxes for this long, plus twice the time of a commit.</summary>
    private const int OutboxWaitMs = 20, CommitMsMax = 100;

    /// <summary>
    /// A commit aborts if replicas refuse some of its keys because of a conflict. After the first abort, the batch
    /// claims the refused outboxes, and after the second all of its outboxes. After further aborts, it leaves the
    /// refused ones out.
    /// </summary>
    private const int AbortsToClaimAll = 2, AbortsMax = 6;

    private static readonly Version LowestPriority = new(ulong.MaxValue, 0);

    // The batch's start time. When claims compete, the older one wins.
    private readonly Version _priority = shard.Clock.Stamp(shard.Now, Version.None);
    private readonly List<ClaimedKey> _claims = [];
    private readonly List<FetchedRow> _copies = [];
    private readonly Stack<(PendingOutbox Outbox, FetchedRow? Copy)> _awaited = new();
    private List<PendingOutbox>? _outboxes; // chosen when the stream is free, to include the latest reports
    private Phase _phase;
    private long _sinceMicros = shard.Now.MonotonicMicros; // the start of the phase
    private int _aborts, _slowAborts; // _slowAborts counts the attempts that aborted because they took too long

    private enum Phase
    {
        AwaitingStream,
        AwaitingOutboxes,
        Committing,
    }

    private RelayDraft Draft => shard.FeedRelays.Draft; // the scratch space in which the batch's rows are built

    private FetchedRows Fetched => shard.Transactions.Fetched; // the cached copies of other shards' rows

    private long PhaseMs => (shard.Now.MonotonicMicros - _sinceMicros) / Instant.MicrosPerMs;

    /// <summary>
    /// Whether a pessimistic transaction has locked (holds) the stream without also claiming it. Draft.Check misses
    /// such a lock. The batch waits for that transaction, because committing now would abort it.
    /// </summary>
    private bool IsStreamHeld => shard.KeyGate.HolderOf(relay.Id.DbKeyHash) is HoldOperation
        && !shard.Commits.Claims.HasOlder(relay.Id.DbKeyHash, LowestPriority, own: Claimants.Hold, others: Claimants.None);

    public void Advance()
    {
        if (_phase == Phase.Committing)
            return;
        // NeedsHolds means that only a transaction that locks its keys first could use the stream.
        Obstacle stream = relay.CanRun ? Draft.Check(relay.Feed.StorageId, relay.Key, _priority) : Obstacle.NeedsHolds;
        if (stream == Obstacle.NeedsHolds || PhaseMs > shard.Options.OperationTimeoutMs)
            Fail();
        else if (stream != Obstacle.None || IsStreamHeld || AwaitsOutbox())
            Claim(relay.Id);
        else
            Build();
    }

    private void Enter(Phase phase)
    {
        _phase = phase;
        _sinceMicros = shard.Now.MonotonicMicros;
    }

    private bool AwaitsOutbox()
    {
        if (PhaseMs > shard.View.AddWanRoundTrips(OutboxWaitMs, 2) + (2 * relay.CommitMs))
            _awaited.Clear();
        for (; _awaited.TryPeek(out (PendingOutbox Outbox, FetchedRow? Copy) next); _awaited.Pop())
        {
            if (next.Copy is not null && Fetched.IsAwaited(next.Copy))
                return true;
            if (next.Outbox.IsClaimed
                && MustWait(next.Outbox, Draft.Check(FeedKeys.OutboxKeyspace, next.Outbox.Key, _priority)))
                return true;
        }
        return false;
    }

    /// <summary>Whether an outbox is worth waiting for. If so, this requests its copy and renews its claim.</summary>
    private bool MustWait(PendingOutbox outbox, Obstacle obstacle)
    {
        // Keep the rows that were just copied from this node's other shards, until DropCopies.
        Fetched.TakeLocalCopies(_copies);
        if (outbox.IsClaimed)
            Claim(outbox.Id);
        bool waits = obstacle == Obstacle.Fetching
            || (outbox.IsClaimed && obstacle is Obstacle.Queued or Obstacle.Contended);
        if (waits && Draft.RowToFetch is { } copy && Fetched.Request(copy, _priority))
            _copies.Add(copy);
        return waits;
    }

    /// <summary>Commits the outboxes that are free. In each attempt, it first waits once for the others.</summary>
    private void Build()
    {
        if (_outboxes is null)
        {
            _outboxes = relay.TakeOutboxes();
            _outboxes.ForEach(static outbox => outbox.IsClaimed = outbox.Failures > 0);
        }
        HashSet<ulong> skipped = [];
        foreach (PendingOutbox outbox in _outboxes)
        {
            Obstacle obstacle = Draft.Take(outbox, _priority);
            if (_phase == Phase.AwaitingStream && MustWait(outbox, obstacle))
                _awaited.Push((outbox, Draft.RowToFetch));
            else if (obstacle != Obstacle.None)
                skipped.Add(outbox.Id.DbKeyHash);
        }
        Fetched.TakeLocalCopies(_copies);
        if (_awaited.Count > 0)
        {
            Draft.Clear();
            Enter(Phase.AwaitingOutboxes);
            Claim(relay.Id);
            return;
        }
        BatchKey[]? keys = Draft.HasEntries ? Draft.Seal(relay) : [];
        Draft.Clear();
        LeaveOut(skipped);
        if (keys is null)
            Fail();
        else if (keys.Length == 0)
            Succeed();
        else
            Commit(keys);
    }

    private void Commit(BatchKey[] keys)
    {
        Enter(Phase.Committing);
        Fetched.MarkInUse(keys);
        DropCopies();
        shard.Commits.Commit(new BatchProposal(keys, ConsistencyLevel.Quorum, result => OnResult(keys, result))
        {
            Priority = _priority,
            Attempt = _aborts,
            SlowAttempts = _slowAborts,
        });
    }

    private void OnResult(BatchKey[] keys, BatchResult result)
    {
        Fetched.Release(keys);
        shard.Transactions.Rescan(); // resume the transactions that waited for these keys
        bool mayRetry = result.Outcome is BatchOutcome.Conflict or BatchOutcome.TooSlow && relay.CanRun;
        if (result.Outcome == BatchOutcome.Committed)
        {
            relay.CommitMs = (int)Math.Min(PhaseMs, CommitMsMax);
            relay.OnAppended();
            Succeed();
        }
        else if (mayRetry && ++_aborts < AbortsMax)
        {
            _slowAborts += result.Outcome == BatchOutcome.TooSlow ? 1 : 0;
            Retry([.. result.Refusals.Select(static refusal => refusal.Key.DbKeyHash)]);
        }
        else
        {
            Fail();
        }
    }

    private void Retry(HashSet<ulong> refused)
    {
        Enter(Phase.AwaitingStream);
        Claim(relay.Id);
        bool hasBusyOutboxes = _outboxes!.Exists(outbox => refused.Contains(outbox.Id.DbKeyHash));
        if (_aborts > AbortsToClaimAll)
            LeaveOut(refused);
        foreach (PendingOutbox outbox in hasBusyOutboxes ? _outboxes : [])
            outbox.IsClaimed |= _aborts >= AbortsToClaimAll || refused.Contains(outbox.Id.DbKeyHash);
    }

    private void LeaveOut(HashSet<ulong> keys)
    {
        if (keys.Count == 0)
            return;
        _outboxes!.FindAll(IsLeftOut).ForEach(relay.OnFailed);
        _outboxes.RemoveAll(IsLeftOut);

        bool IsLeftOut(PendingOutbox outbox) => keys.Contains(outbox.Id.DbKeyHash);
    }

    private void Claim(ClaimedKey key)
    {
        if (shard.Commits.Claims.Add(key, Claimants.Optimistic, _priority))
            _claims.Add(key);
    }

    private void DropCopies()
    {
        _copies.ForEach(Fetched.Drop);
        _copies.Clear();
    }

    private void Succeed()
    {
        _outboxes!.ForEach(outbox => relay.OnDone(outbox, outbox.EmptiedVersion));
        End(hasFailed: false);
    }

    private void Fail()
    {
        (_outboxes ?? relay.TakeOutboxes()).ForEach(relay.OnFailed);
        End(hasFailed: true);
    }

    private void End(bool hasFailed)
    {
        DropCopies();
        _claims.ForEach(key => shard.Commits.Claims.Remove(key, Claimants.Optimistic, _priority));
        relay.OnBatchEnded(hasFailed);
    }
}
