using Torc.Core.Repair;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Repair;

/// <summary>
/// Fetches one row that a repair (<see cref="ExchangeOperation"/>) has found to differ on a peer, and merges it into
/// the local replica.
/// </summary>
internal sealed class FetchOperation(ExchangeOperation owner, PartitionExchange exchange, ReadOnlySpan<byte> key)
    : Operation(owner.Shard), IResumable
{
    private readonly byte[] _key = key.ToArray();
    private readonly byte _keyspace = exchange.Keyspace;
    private readonly ByteWriter _row = new();
    private Version _version;
    private ChunkFetch? _transfer; // the download of a large value's chunks, which the merge waits for
    private bool _wasRejected; // by a promise, so the merge waits for the read that repairs the key instead

    private ShardForRepair Shard { get; } = owner.Shard;

    public void Begin()
    {
        long deadline = Shard.Now.MonotonicMicros + Shard.Options.ExchangeTimeoutMs * Instant.MicrosPerMs;
        Shard.Operations.Add(this, deadline);
        ReadMessage.Write(Shard.Outbox.Immediate(exchange.Peer), owner.Partition, Id, _keyspace, wantsData: true, _key);
    }

    public override void OnReadReply(ushort from, in ReadReply reply)
    {
        if (from != exchange.Peer)
            return;
        Unregister();
        if (reply.Status != ReadStatus.Answered)
        {
            Finish(merged: false);
            return;
        }
        if (reply.Row.IsAbsent)
        {
            Finish(merged: true);
            return;
        }
        _version = Torc.Core.Rows.RowWriter.Copy(_row, reply.Row);
        Shard.Clock.Observe(_version);
        Resume(null);
    }

    public void Resume(ColdRead? finished)
    {
        var key = new RecordKey(_keyspace, owner.Partition, _key);
        if (_transfer is { IsTransferring: true } || (_wasRejected && Shard.IsBeingRepairedByRead(key)))
        {
            owner.OnRowInTransfer(exchange);
            Shard.Park(this, null);
            return;
        }
        if (!Shard.IsMemberOf(owner.Partition))
        {
            Finish(merged: false); // the partition has moved away, and its local rows will be dropped
            return;
        }
        if (Shard.Store.IsDiskFull && !Shard.IsReplicaOf(owner.Partition))
        {
            // The partition is still moving to this node, whose disk is full. Store nothing, not even tombstones: they
            // would use up the reserved disk space that tombstone collection needs to free more.
            Finish(merged: false);
            return;
        }
        if (!Torc.Core.Rows.RowView.TryDecode(_version, _row.Written, out Torc.Core.Rows.RowView row))
            throw new InvariantException("a fetched row does not decode");
        // The peer may have missed deletes up to the timestamp UntrustedBelow. A row that old is stored only if this
        // replica has the key, so that a deleted key cannot come back.
        ApplyResult applied = Shard.ApplyRepaired(key, row, owner.UntrustedBelow(exchange), finished);
        _transfer = applied.Outcome == ApplyOutcome.Stalled ? Shard.Chunks.TransferOf(key) : null;
        bool isRejected = applied.Outcome == ApplyOutcome.RejectedByPromise;
        bool isFirstRejection = isRejected && !_wasRejected;
        _wasRejected |= isRejected;
        // Cold and Stalled wait for a disk read, log space or chunks.
        if (isFirstRejection || applied.Outcome is ApplyOutcome.Cold or ApplyOutcome.Stalled)
            Shard.Park(this, applied.Cold);
        // The read has not found the row, which happens while a replica is down. The fence schedules another pull.
        else if (isRejected && Shard.PromiseFence.Rejects(key, row, finished, out _))
            Finish(merged: owner.TrySkipRow());
        else
            Finish(applied.Outcome == ApplyOutcome.Applied);
    }

    public override void OnPeerDown(ushort node)
    {
        if (node == exchange.Peer)
            OnTimeout();
    }

    public override void OnTimeout()
    {
        Unregister();
        Finish(merged: false);
    }

    private void Finish(bool merged)
    {
        int rowBytes = _row.Length + _key.Length;
        _row.Dispose();
        if (merged)
            owner.OnRowMerged(exchange, rowBytes);
        else
            owner.OnRowFailed(exchange);
    }
}
