using System.Globalization;
using System.Text;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Replication.Feeds.Relay;

/// <summary>
/// Queues the outboxes (per-key rows of undelivered change feed entries) for one stream, and moves their entries with
/// one <see cref="RelayBatch"/> at a time, so batches grow with the load. It may forget any outbox, because the
/// outbox's replicas keep reporting it to this relay until it is empty.
/// </summary>
internal sealed class StreamRelay(ShardForFeeds shard, FeedDefinition feed, byte[] key)
{
    private const int PendingMax = 65_536, OutboxesPerBatchMax = 1_024;

    /// <summary>After this many failures, an outbox goes to the <see cref="RelayFallback"/>.</summary>
    private const int FailuresMax = 3;

    /// <summary>
    /// The pause after a batch, which lets consumers use the stream. It doubles with each batch that fails.
    /// </summary>
    private const int PauseMs = 2, PauseShiftMax = 7;

    /// <summary>Every batch trims the stream. An idle stream is trimmed this many times per retention period.</summary>
    private const int TrimsPerMaxAge = 16, TrimIntervalMsMin = 1_000, TrimIntervalMsMax = 60_000;

    private readonly Dictionary<ulong, PendingOutbox> _pending = []; // by a hash of database and key
    private readonly Queue<PendingOutbox> _queue = new();
    private RelayBatch? _batch;
    private long _resumeMicros, _trimMicros = shard.Deadline(TrimIntervalMsMin);
    private ulong _endedTurn; // the shard's event loop iteration in which the last batch ended
    private int _failedBatches;
    private bool _hasBacklog, _skipsPause, _hasRequestedWakeUp, _isTrimming, _isStopped;

    public FeedDefinition Feed => feed;

    public byte[] FeedArgument { get; } = Encoding.ASCII.GetBytes(feed.Id.ToString(CultureInfo.InvariantCulture));

    public byte[] Key => key;

    public ClaimedKey Id { get; } = IdOf(shard, feed.StorageId, key);

    /// <summary>How long the last commit took.</summary>
    public int CommitMs { get; set; }

    public bool IsIdle => _isStopped || (_pending.Count == 0 && _batch is null);

    /// <summary>
    /// Whether this shard may move entries. Any in-sync replica of the stream may, not only its coordinator, because
    /// the node that reported an outbox may be unable to reach another replica.
    /// </summary>
    public bool CanRun => !_isStopped && shard.View is { NotMemberError: null, MayAssignTimestamps: true }
        && shard.IsReplicaOf(Id.Partition) && shard.IsInSync(Id.Partition);

    private RelayFallback Fallback => field ??= new RelayFallback(shard, this);

    private int TrimIntervalMs =>
        (int)Math.Clamp(feed.MaxAgeSeconds * 1_000 / TrimsPerMaxAge, TrimIntervalMsMin, TrimIntervalMsMax);

    public void Add(in OutboxReport report)
    {
        ClaimedKey id = IdOf(shard, FeedKeys.OutboxKeyspace, report.Key);
        if (_pending.TryGetValue(id.DbKeyHash, out PendingOutbox? known))
        {
            if (report.Version > known.Report.Version && report.Key.AsSpan().SequenceEqual(known.Key))
                known.Report = report;
        }
        else if (_pending.Count < PendingMax)
        {
            _queue.Enqueue(_pending[id.DbKeyHash] = new PendingOutbox(id, report));
        }
    }

    public void Advance()
    {
        if (_batch is null && CanRun && shard.View.Map!.PolicyAt(feed.StorageId) == KeyspacePolicy.Linearizable)
        {
            // Transactions in a linearizable database always lock their keys first, which only the fallback does.
            while (_queue.TryPeek(out PendingOutbox? next) && Fallback.TryAdd(next))
                _queue.Dequeue();
            return;
        }
        if (_batch is null && _queue.Count > 0 && MayBegin())
            _batch = new RelayBatch(shard, this);
        _batch?.Advance();
        // Request a wake-up, because the shard might otherwise stay idle until its next tick.
        if (_batch is not null || _queue.Count == 0 || _hasRequestedWakeUp)
            return;
        _hasRequestedWakeUp = true;
        if (_resumeMicros <= shard.Now.MonotonicMicros)
            shard.Commits.Links.RequestTurn(); // runs the shard again after the inputs that are already waiting
        else
            shard.Outbox.WakeBy(_resumeMicros); // shard.Outbox collects requests to the host; it is not a feed's outbox
    }

    public void OnTick()
    {
        if (_isTrimming || shard.Now.MonotonicMicros < _trimMicros)
            return;
        _trimMicros = shard.Deadline(TrimIntervalMs);
        _isTrimming = RelayPlacement.CoordinatorOf(shard, Id.Partition) == shard.View.Self;
        if (_isTrimming)
            shard.Background.Run(feed.Database, RelaySteps.Trim, [key, FeedArgument, [(byte)'0']], OnTrimmed);
    }

    public void Stop()
    {
        _isStopped = true;
        _batch?.Advance();
    }

    public List<PendingOutbox> TakeOutboxes()
    {
        List<PendingOutbox> taken =
            PendingOutbox.Take(_queue, OutboxesPerBatchMax, RelaySteps.BytesMaxOf(shard.RecordBytesMax));
        _hasBacklog = _queue.Count > 0;
        taken.RemoveAll(outbox => !RelayPlacement.HasMajority(shard, outbox.Id.Partition) && Forget(outbox));
        return taken;
    }

    /// <summary>
    /// Forgets a processed outbox if the version that was emptied is at least the newest one reported. Otherwise the
    /// outbox may have more entries, and is queued again.
    /// </summary>
    public void OnDone(PendingOutbox outbox, Version emptied)
    {
        outbox.Failures = 0;
        if (emptied >= outbox.Report.Version)
            Forget(outbox);
        else
            _queue.Enqueue(outbox);
    }

    public void OnFailed(PendingOutbox outbox)
    {
        if (++outbox.Failures < FailuresMax || !Fallback.TryAdd(outbox))
            _queue.Enqueue(outbox);
    }

    public bool Forget(PendingOutbox outbox) => _pending.Remove(outbox.Id.DbKeyHash);

    /// <summary>A batch has appended to the stream.</summary>
    public void OnAppended()
    {
        _trimMicros = shard.Deadline(TrimIntervalMs);
        _skipsPause = _hasBacklog;
    }

    public void OnBatchEnded(bool hasFailed)
    {
        _batch = null;
        _hasRequestedWakeUp = false;
        _endedTurn = shard.Turn;
        _failedBatches = hasFailed ? Math.Min(_failedBatches + 1, PauseShiftMax) : 0;
        _resumeMicros = shard.Deadline(_skipsPause ? 0 : PauseMs << _failedBatches);
        _skipsPause = false;
    }

    private static ClaimedKey IdOf(ShardCore shard, byte keyspace, byte[] key) =>
        new(RelayPlacement.PartitionOf(shard, key), Request.DbKeyHashOf(keyspace, StableHash.Hash64(key)));

    private bool MayBegin()
    {
        while (!CanRun && _queue.TryDequeue(out PendingOutbox? outbox))
            Forget(outbox);
        return _queue.Count > 0 && shard.Turn > _endedTurn && shard.Now.MonotonicMicros >= _resumeMicros;
    }

    /// <summary>
    /// Schedules another trim soon if this one failed or removed entries, because one trim removes a limited amount.
    /// </summary>
    private void OnTrimmed(ReadOnlySpan<byte> reply)
    {
        _isTrimming = false;
        if (ReplyReader.IsError(reply) || ReplyReader.IntegerOf(reply) > 0)
            _trimMicros = shard.Deadline(TrimIntervalMsMin);
    }
}
