// Sends a write to each remote data center only once. WritePhase passes the write here, one replica in that data center
// (the relay) forwards it to the others, and each replica answers the coordinator directly.
//
// A relay keeps no state and guarantees nothing: it skips replicas that it cannot reach or believes to be down. So the
// coordinator remembers each write until all replicas have answered, even after the operation has ended at a local
// consistency level. It resends the write directly as soon as the relay goes down, or after a timeout if answers are
// missing. After a timeout, that relay is avoided for a while.
//
// Duplicates are harmless: a replica may apply a write twice, and QuorumWrite counts only its first answer. Operation
// IDs are not reused, so a late answer cannot count for another operation. Like any replica, a relay refuses a message
// that was sent under an outdated cluster map (PlacementGate). The operation then restarts with the new map, and its
// entry here is dropped.

using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Quorum;

internal sealed class Relays(ShardCore shard)
{
    /// <summary>
    /// The maximum size of the writes that a shard remembers. Further writes go to each replica directly.
    /// </summary>
    private const long BytesMax = 16L << 20;

    /// <summary>How long a relay is avoided after it has failed to reach a replica.</summary>
    private const int BackoffMs = 5_000;

    private const int FreeMax = 1_024;
    private const int RetainedBytesMax = 16 * 1024;

    private readonly Dictionary<ulong, Relayed> _byOperation = [];
    private readonly Queue<Relayed> _inOrder = new();
    private readonly Stack<Relayed> _free = new();
    private readonly Dictionary<ushort, long> _backoffUntil = [];
    private readonly ByteWriter _body = new();
    private long _bytes;

    public bool IsEmpty => _inOrder.Count == 0;

    /// <summary>
    /// Returns whether to relay writes. The cluster must have several data centers, and all of its nodes must support
    /// relaying.
    /// </summary>
    public bool IsUsed(ClusterMap map) => map.DataCenterCount > 1 && map.Level >= ClusterLevel.RelayedWrites
        && shard.Options.RelaysWrites && _bytes < BytesMax;

    /// <summary>
    /// Sends a write to replicas in other data centers, once per data center. All of these replicas must be up.
    /// </summary>
    /// <param name="operation">The operation that counts the replies.</param>
    /// <param name="remote">The remote replicas, as indexes into the operation's replicas.</param>
    /// <param name="version">The delta's version.</param>
    /// <param name="delta">The encoded write, which this method copies.</param>
    public void Send(KeyOperation operation, ReplicaSet remote, Version version, ReadOnlySpan<byte> delta)
    {
        ReadOnlySpan<ushort> replicas = operation.Replicas;
        ushort partition = operation.Request.Partition;
        _body.ClearAndTrim(RetainedBytesMax);
        WriteMessage.WriteBody(_body, operation.Id, operation.Request.Keyspace, operation.Request.Key, version, delta);
        Relayed? relayed = null;
        Span<ushort> others = stackalloc ushort[ReplicaSet.ReplicasMax];
        while (!remote.IsEmpty)
        {
            ReplicaSet sameDataCenter = LevelRules.InDataCenter(
                operation.Map, replicas, remote, operation.Map.DataCenterOf(replicas[remote.First]));
            remote = remote.Except(sameDataCenter);
            int relay = sameDataCenter.Count == 1 ? -1 : ChooseRelay(replicas, sameDataCenter);
            if (relay < 0)
            {
                foreach (int replica in sameDataCenter)
                    SendDirectly(replicas[replica], partition, _body.Written);
                continue;
            }
            relayed ??= Remember(operation, replicas[relay]);
            int count = 0;
            foreach (int replica in sameDataCenter.Without(relay))
            {
                relayed.Add(replicas[replica], replicas[relay]);
                others[count++] = replicas[replica];
            }
            RelayMessage.Write(shard.Outbox.Immediate(replicas[relay]), partition, others[..count], _body.Written);
        }
    }

    /// <summary>
    /// Whether a write may still be resent for an operation with this sequence number or an earlier one.
    /// </summary>
    public bool HasWriteOf(ulong operationNumber)
    {
        foreach (Relayed relayed in _inOrder)
        {
            if (!relayed.IsDone && relayed.OperationNumber <= operationNumber)
                return true;
        }
        return false;
    }

    /// <summary>Records a replica's reply, so that the write is not resent to it.</summary>
    public void Answered(ulong operation, ushort node)
    {
        if (!_byOperation.TryGetValue(operation, out Relayed? relayed))
            return;
        relayed.Remove(node);
        if (!relayed.IsDone)
            return;
        _byOperation.Remove(operation);
        Trim();
    }

    /// <summary>
    /// Resends directly the writes of a relay that went down, because it may not have forwarded them. Nothing more is
    /// sent to the relay itself. The shard's cluster view is already updated.
    /// </summary>
    public void OnPeerDown(ushort node)
    {
        foreach (Relayed relayed in _inOrder)
        {
            relayed.Remove(node);
            SendDirectly(relayed, via: node);
            Forget(relayed);
        }
        Trim();
    }

    /// <summary>
    /// Drops the writes of partitions that have changed, because their operations restart with the new map.
    /// </summary>
    public void OnMapChanged(ClusterMap previous, ClusterMap map)
    {
        _backoffUntil.Clear();
        foreach (Relayed relayed in _inOrder)
        {
            if (previous.EpochOf(relayed.Partition) != map.EpochOf(relayed.Partition))
                relayed.Clear();
            Forget(relayed);
        }
        Trim();
    }

    /// <summary>Called on each tick. Resends writes directly to the replicas whose replies are overdue.</summary>
    public void Run()
    {
        while (_inOrder.TryPeek(out Relayed? oldest) && oldest.DueMicros <= shard.Now.MonotonicMicros)
        {
            BackOff(oldest);
            SendDirectly(oldest, via: null);
            Forget(oldest);
            Trim();
        }
    }

    /// <summary>
    /// Returns the first replica in preference order that is not slow, shutting down or in backoff, or -1. That order
    /// spreads the work, and makes all coordinators use the same relay for a key.
    /// </summary>
    private int ChooseRelay(ReadOnlySpan<ushort> replicas, ReplicaSet sameDataCenter)
    {
        foreach (int replica in sameDataCenter)
        {
            if (shard.View.RoutingPenaltyOf(replicas[replica]) == 0 && !IsBackingOff(replicas[replica]))
                return replica;
        }
        return -1;
    }

    private bool IsBackingOff(ushort node) =>
        _backoffUntil.Count > 0 && _backoffUntil.TryGetValue(node, out long until) && shard.Now.MonotonicMicros < until;

    /// <summary>
    /// Backs off from the relays of overdue replicas. A replica with a slow disk is ignored, because it would be late
    /// with any relay.
    /// </summary>
    private void BackOff(Relayed late)
    {
        for (int index = 0; index < late.Count; index++)
        {
            if (shard.View.IsUp(late[index].Node) && !shard.View.HasSlowDisk(late[index].Node))
                _backoffUntil[late[index].Relay] = shard.Deadline(BackoffMs);
        }
    }

    private Relayed Remember(KeyOperation operation, ushort relay)
    {
        if (!_free.TryPop(out Relayed? relayed))
            relayed = new Relayed();
        long roundTrip = shard.View.PeerOf(relay)?.LatencyMicros ?? 0;
        relayed.Begin(operation, _body.Written, shard.Deadline(shard.Options.RelayTimeoutMs) + 2 * roundTrip);
        _byOperation.Add(operation.Id, relayed);
        _inOrder.Enqueue(relayed);
        _bytes += relayed.Body.Length;
        return relayed;
    }

    private void SendDirectly(Relayed relayed, ushort? via)
    {
        for (int index = relayed.Count - 1; index >= 0; index--)
        {
            (ushort node, ushort relay) = relayed[index];
            if (via is not null && relay != via)
                continue;
            relayed.Remove(node);
            if (shard.View.IsUp(node))
                SendDirectly(node, relayed.Partition, relayed.Body);
        }
    }

    private void SendDirectly(ushort node, ushort partition, ReadOnlySpan<byte> body)
    {
        shard.Outbox.Immediate(node).Begin(PeerMessageKind.Write, partition).Write(body);
        shard.Outbox.Immediate(node).End();
    }

    private void Forget(Relayed relayed)
    {
        if (relayed.IsDone)
            _byOperation.Remove(relayed.Operation);
    }

    private void Trim()
    {
        while (_inOrder.TryPeek(out Relayed? oldest) && oldest.IsDone)
        {
            _inOrder.Dequeue();
            _bytes -= oldest.Body.Length;
            oldest.End(RetainedBytesMax);
            if (_free.Count < FreeMax)
                _free.Push(oldest);
        }
    }

    /// <summary>A relayed write, with the replicas behind its relays that have not replied yet.</summary>
    private sealed class Relayed
    {
        private readonly (ushort Node, ushort Relay)[] _waiting = new (ushort, ushort)[ReplicaSet.ReplicasMax];
        private readonly ByteWriter _body = new();

        public ulong Operation { get; private set; }

        public ulong OperationNumber { get; private set; }

        public ushort Partition { get; private set; }

        public long DueMicros { get; private set; }

        public int Count { get; private set; }

        public bool IsDone => Count == 0;

        public ReadOnlySpan<byte> Body => _body.Written;

        public (ushort Node, ushort Relay) this[int index] => _waiting[index];

        public void Begin(KeyOperation operation, ReadOnlySpan<byte> body, long dueMicros)
        {
            (Operation, OperationNumber, Partition, DueMicros, Count) =
                (operation.Id, operation.Number, operation.Request.Partition, dueMicros, 0);
            _body.Write(body);
        }

        public void End(int keptBytesMax) => _body.ClearAndTrim(keptBytesMax);

        public void Add(ushort node, ushort relay) => _waiting[Count++] = (node, relay);

        public void Remove(ushort node)
        {
            for (int index = 0; index < Count; index++)
            {
                if (_waiting[index].Node == node)
                    _waiting[index--] = _waiting[--Count];
            }
        }

        public void Clear() => Count = 0;
    }
}
