using Torc.Core.Maps;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// Measures how far replicas in other data centers lag behind the writes that this shard has coordinated. For each node
/// it tracks the unanswered writes, and the time since which the node has missed writes because it was down. This is
/// for monitoring only; no request or guarantee depends on it.
/// </summary>
/// <remarks>
/// At a local consistency level, an operation ends before the remote replicas answer, so
/// <see cref="Shards.PeerReplies"/> reports their answers here, by operation ID. Answers arrive nearly in order, so a
/// queue in sending order is enough: an answered write leaves it on reaching the front.
/// </remarks>
public sealed class RemoteWrites
{
    /// <summary>
    /// The maximum number of tracked writes in flight to one node. Newer writes are not tracked, because the oldest
    /// determines the lag.
    /// </summary>
    public const int WritesPerNodeMax = 65_536;

    /// <summary>
    /// A write that is unanswered for this long no longer counts toward the lag. It will never be answered, because its
    /// message was dropped when the partition's replicas changed.
    /// </summary>
    public const long AgeMaxMicros = 600 * 1_000_000L;

    private readonly SortedDictionary<ushort, Lag> _nodes = [];
    private readonly List<ushort> _removed = [];

    public bool IsEmpty => _nodes.Count == 0;

    public void Sent(ulong operation, ushort node, ushort partition, long nowMicros) =>
        LagOf(node).Add(new Write(operation, partition, nowMicros));

    /// <summary>
    /// Records a write that a replica missed because it is down. Hinted handoff or anti-entropy delivers it later.
    /// </summary>
    public void Missed(ushort node, long nowMicros) => LagOf(node).MissSince(nowMicros);

    public void Answered(ulong operation, ushort node)
    {
        if (_nodes.TryGetValue(node, out Lag? lag))
            lag.Remove(operation);
    }

    /// <summary>Counts all unanswered writes to the node as missed.</summary>
    public void OnPeerDown(ushort node)
    {
        if (_nodes.TryGetValue(node, out Lag? lag))
            lag.MissAll();
    }

    /// <summary>
    /// Stops tracking the writes of partitions that have changed, which may have been dropped without a reply and are
    /// resent. Also removes the nodes that have left the cluster.
    /// </summary>
    public void OnMapChanged(ClusterMap previous, ClusterMap map)
    {
        foreach ((ushort node, Lag lag) in _nodes)
        {
            lag.RemoveChanged(previous, map);
            if (map.NodeOf(node) is null)
                _removed.Add(node);
        }
        foreach (ushort node in _removed)
            _nodes.Remove(node);
        _removed.Clear();
    }

    /// <summary>
    /// Called on each tick. Missed writes count toward a node's lag until the node is up and this shard has no more
    /// hints for it.
    /// </summary>
    public void Run(ClusterView view, IReadOnlyDictionary<ushort, long> hintBytes, long nowMicros)
    {
        foreach ((ushort node, Lag lag) in _nodes)
        {
            lag.RemoveOlder(nowMicros - AgeMaxMicros);
            if (view.IsUp(node) && !hintBytes.ContainsKey(node))
                lag.ForgetMissed();
        }
    }

    /// <summary>
    /// Raises each node's entry to the lag that this shard observes, in microseconds. The lag is 0 if the node has
    /// answered every write.
    /// </summary>
    public void CollectLags(IDictionary<ushort, long> behindMicros, long nowMicros)
    {
        foreach ((ushort node, Lag lag) in _nodes)
        {
            long behind = lag.OldestMicros is { } oldest ? Math.Max(0, nowMicros - oldest) : 0;
            behindMicros[node] = behindMicros.TryGetValue(node, out long other) ? Math.Max(other, behind) : behind;
        }
    }

    private Lag LagOf(ushort node)
    {
        if (!_nodes.TryGetValue(node, out Lag? lag))
            _nodes.Add(node, lag = new Lag());
        return lag;
    }

    private readonly record struct Write(ulong Operation, ushort Partition, long SentMicros);

    private sealed class Lag
    {
        private readonly Queue<Write> _sent = new();
        private readonly HashSet<ulong> _unanswered = [];
        private long? _missedSinceMicros;

        public long? OldestMicros => _missedSinceMicros ?? (_sent.TryPeek(out Write oldest) ? oldest.SentMicros : null);

        public void Add(Write write)
        {
            if (_sent.Count < WritesPerNodeMax && _unanswered.Add(write.Operation))
                _sent.Enqueue(write);
        }

        public void Remove(ulong operation)
        {
            if (_unanswered.Remove(operation))
                Trim();
        }

        public void MissSince(long nowMicros) => _missedSinceMicros ??= nowMicros;

        public void MissAll()
        {
            if (_sent.TryPeek(out Write oldest))
                MissSince(oldest.SentMicros);
            _sent.Clear();
            _unanswered.Clear();
        }

        public void ForgetMissed() => _missedSinceMicros = null;

        public void RemoveOlder(long beforeMicros)
        {
            while (_sent.TryPeek(out Write oldest) && oldest.SentMicros < beforeMicros)
                Remove(oldest.Operation);
        }

        public void RemoveChanged(ClusterMap previous, ClusterMap map)
        {
            foreach (Write write in _sent)
            {
                if (previous.EpochOf(write.Partition) != map.EpochOf(write.Partition))
                    _unanswered.Remove(write.Operation);
            }
            Trim();
        }

        /// <summary>
        /// Removes answered writes from the front of the queue, so that it starts with the oldest unanswered write.
        /// </summary>
        private void Trim()
        {
            while (_sent.TryPeek(out Write oldest) && !_unanswered.Contains(oldest.Operation))
                _sent.Dequeue();
        }
    }
}
