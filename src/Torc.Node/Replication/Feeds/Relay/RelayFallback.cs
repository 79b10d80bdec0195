using Torc.Core.Feeds;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Feeds.Relay;

/// <summary>
/// Moves outboxes (each holds a key's undelivered change feed entries) into the feed's stream after the optimistic fast
/// path, <see cref="RelayBatch"/>, has failed. It uses an ordinary transaction, which may lock its keys. <c>relay</c>
/// owns the stream's queue of outboxes.
/// </summary>
/// <remarks>
/// That transaction keeps the stream locked while it waits for an outbox, so each outbox is first read from a quorum.
/// The read also repairs stale replicas, and shows whether the outbox is already empty.
/// </remarks>
internal sealed class RelayFallback(ShardForFeeds shard, StreamRelay relay)
{
    private const int OutboxesMax = 256, OutboxesPerMoveMax = 128;

    private readonly Queue<PendingOutbox> _readable = new();
    private int _reads, _moveSize = OutboxesPerMoveMax;
    private bool _isMoving;

    public bool TryAdd(PendingOutbox outbox)
    {
        if (_reads + _readable.Count >= OutboxesMax || !relay.CanRun)
            return false;
        _reads++;
        Version reported = outbox.Report.Version;
        shard.Background.Run(
            FeedKeys.OutboxKeyspace, InternalCommands.ReadMetadata, [outbox.Key], reply => OnRead(outbox, reported, reply));
        return true;
    }

    private void OnRead(PendingOutbox outbox, Version reported, ReadOnlySpan<byte> reply)
    {
        _reads--;
        if (ReplyReader.IsError(reply))
            // Giving up is safe, because the outbox's replicas keep reporting it to the relay until it is empty.
            relay.Forget(outbox);
        else if (ReplyReader.IsNull(reply))
            relay.OnDone(outbox, emptied: reported);
        else
            _readable.Enqueue(outbox);
        MoveNext();
    }

    private void MoveNext()
    {
        if (_isMoving || _readable.Count == 0)
            return;
        _isMoving = true;
        List<PendingOutbox> outboxes =
            PendingOutbox.Take(_readable, _moveSize, RelaySteps.BytesMaxOf(shard.RecordBytesMax));
        byte[][] arguments = [relay.Key, relay.FeedArgument, .. outboxes.Select(static outbox => outbox.Key)];
        shard.Background.Run(relay.Feed.Database, RelaySteps.Move, arguments, reply => OnMoved(outboxes, reply));
    }

    /// <summary>
    /// Halves the number of outboxes in the next transaction after a failure, so that one bad outbox cannot keep
    /// failing the others. A success doubles the number.
    /// </summary>
    private void OnMoved(List<PendingOutbox> outboxes, ReadOnlySpan<byte> reply)
    {
        _isMoving = false;
        bool hasFailed = ReplyReader.IsError(reply);
        _moveSize = Math.Clamp(hasFailed ? outboxes.Count / 2 : 2 * _moveSize, 1, OutboxesPerMoveMax);
        foreach (PendingOutbox outbox in outboxes)
        {
            if (hasFailed)
                relay.Forget(outbox);
            else
                relay.OnDone(outbox, emptied: Version.None);
        }
        MoveNext();
    }
}
