using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// Sends the commit protocol's messages to any shard of any node, including this node and this shard.
/// </summary>
/// <remarks>
/// No message may reveal a replica's vote on a transaction while a crash could still lose that vote. So "gated"
/// messages are held back until the log is durable. If that takes an fsync (WaitsForSync), only replies are gated,
/// including this shard's votes to itself. Requests then leave at once, and all replicas sync in parallel. Otherwise
/// waiting for the log is cheap, so this shard counts its own votes immediately, and gates all messages to other
/// shards.
/// </remarks>
internal sealed class CommitLinks(ShardForCommits shard)
{
    private const int RetainedBytesMax = 64 << 10;

    private readonly Dictionary<ushort, int> _shardCounts = [];
    private readonly Queue<(PeerMessageKind Kind, ushort Partition, byte[] Body)> _local = new();
    private readonly ByteWriter _body = new();
    private (PeerMessageKind Kind, ushort Partition) _header;
    private PeerBuffer? _open;

    public bool HasLocal => _local.Count > 0;

    /// <summary>
    /// Returns the index of the node's shard that has the partition. A peer is assumed to have as many shards as this
    /// node until it reports its shard count, which every vote includes.
    /// </summary>
    public int ShardOf(ushort node, ushort partition) =>
        partition % _shardCounts.GetValueOrDefault(node, shard.ShardCount);

    public void SetShardCount(ushort node, int count)
    {
        if (count == shard.ShardCount)
            _shardCounts.Remove(node);
        else
            _shardCounts[node] = count;
    }

    public bool IsLocal(ushort node, ushort partition) => node == shard.View.Self && shard.OwnsPartition(partition);

    /// <summary>Starts a message to the shard that has the partition. Call <see cref="End"/> after the body.</summary>
    public ByteWriter BeginRequest(ushort node, PeerMessageKind kind, ushort partition)
    {
        if (IsLocal(node, partition))
            return Begin(null, kind, partition);
        // Start the timer that detects an unresponsive peer, because gated requests do not start it automatically.
        if (PeerFrame.IsRequest(kind))
            shard.Stalls.OnAsked(node, shard.Now);
        return Begin(shard.WaitsForSync ? shard.Outbox.Immediate(node) : Gated(node), kind, partition);
    }

    /// <summary>Like <see cref="BeginRequest"/>, for a message that must wait until the log is durable.</summary>
    public ByteWriter BeginReply(ushort node, PeerMessageKind kind, ushort partition) =>
        Begin(IsLocal(node, partition) && !shard.WaitsForSync ? null : Gated(node), kind, partition);

    public void End()
    {
        if (_open is not null)
        {
            _open.End();
            return;
        }
        _local.Enqueue((_header.Kind, _header.Partition, _body.Written.ToArray()));
        _body.ClearAndTrim(RetainedBytesMax);
    }

    /// <summary>
    /// Schedules another turn (one run of the shard on a batch of inputs), after the inputs that are already waiting.
    /// </summary>
    public void RequestTurn()
    {
        Begin(shard.Outbox.Immediate(shard.View.Self), PeerMessageKind.Wake, (ushort)shard.Index);
        End();
    }

    /// <summary>
    /// Starts a message to this shard itself, which is handled after this turn's messages have been sent.
    /// </summary>
    public ByteWriter BeginDeferred(PeerMessageKind kind, ushort partition)
    {
        RequestTurn();
        return Begin(shard.Outbox.Immediate(shard.View.Self), kind, partition);
    }

    /// <summary>Takes the next message that this shard has sent to itself.</summary>
    public bool TryTakeLocal(out PeerMessage message)
    {
        bool hasNext = _local.TryDequeue(out (PeerMessageKind Kind, ushort Partition, byte[] Body) next);
        message = new PeerMessage(next.Kind, next.Partition, 0, next.Body);
        return hasNext;
    }

    private PeerBuffer Gated(ushort node)
    {
        shard.Outbox.RequireDurable(shard.Store.AppendedOffset);
        return shard.Outbox.WhenDurable(node);
    }

    private ByteWriter Begin(PeerBuffer? to, PeerMessageKind kind, ushort partition)
    {
        _open = to;
        _header = (kind, partition);
        return to?.Begin(kind, partition) ?? _body;
    }
}
