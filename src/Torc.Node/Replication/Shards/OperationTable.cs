using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// The operations in progress in one shard, by ID: <c>generation (32 bits) | slot (32 bits)</c>. Removing an operation
/// or giving it a new ID raises its slot's generation, so <see cref="PeerReplies"/> finds nothing for a stale answer.
/// The table also notifies its operations of ticks, timeouts, new maps and peer failures.
/// </summary>
internal sealed class OperationTable(int operationsMax)
{
    /// <summary>
    /// How many slots ahead a scan prefetches. Without prefetching, a scan of thousands of operations would wait for a
    /// cache miss at each one.
    /// </summary>
    private const int PrefetchDistance = 16;

    /// <summary>The bytes to prefetch per operation: enough to cover its ID and deadline at any alignment.</summary>
    private const int PrefetchBytes = 128;

    private readonly Stack<int> _free = new();
    private readonly List<Operation> _snapshot = [];
    private readonly Dictionary<ulong, int> _forwardsByKey = [];
    private Operation?[] _operations = new Operation?[64];
    private uint[] _generations = new uint[64];
    private int _used; // the number of slots that have ever been used
    private ulong _added;

    public int Count { get; private set; }

    /// <summary>
    /// The sequence number of the most recently added operation. Later operations get higher numbers.
    /// </summary>
    public ulong LastSequenceNumber => _added;

    /// <summary>
    /// The number of operations that hold (reserve) a key for a transaction. They have a separate limit.
    /// </summary>
    public int HoldCount { get; private set; }

    public bool IsFull => Count - HoldCount >= operationsMax;

    public void Add(Operation operation, long deadlineMicros)
    {
        if (!_free.TryPop(out int slot))
        {
            slot = _used++;
            if (slot == _operations.Length)
            {
                Array.Resize(ref _operations, slot * 2);
                Array.Resize(ref _generations, slot * 2);
            }
        }
        Check.That(_operations[slot] is null);
        _operations[slot] = operation;
        operation.Id = (ulong)_generations[slot] << 32 | (uint)slot;
        operation.DeadlineMicros = deadlineMicros;
        operation.IsRegistered = true;
        operation.Number = ++_added;
        Count++;
        HoldCount += IsHold(operation) ? 1 : 0;
        if (operation is ForwardOperation forward)
            CountForward(forward.Sequence.DbKeyHash, 1);
    }

    /// <summary>Whether a request on the key is at another coordinator, or waits to be sent to one.</summary>
    public bool HasForwardOn(ulong dbKeyHash) => _forwardsByKey.Count > 0 && _forwardsByKey.ContainsKey(dbKeyHash);

    private static bool IsHold(Operation operation) =>
        operation is HoldOperation or ForwardOperation { IsForHold: true };

    private void CountForward(ulong dbKeyHash, int change)
    {
        ref int count = ref CollectionsMarshal.GetValueRefOrAddDefault(_forwardsByKey, dbKeyHash, out _);
        count += change;
        if (count == 0)
            _forwardsByKey.Remove(dbKeyHash);
    }

    /// <summary>
    /// Whether a single-key operation or a hint delivery with this sequence number or a lower one is still in progress.
    /// </summary>
    public bool HasKeyOperationUpTo(ulong number)
    {
        for (int slot = 0; slot < _used; slot++)
        {
            if (_operations[slot] is KeyOperation or HintDelivery && _operations[slot]!.Number <= number)
                return true;
        }
        return false;
    }

    /// <summary>
    /// Like <see cref="HasKeyOperationUpTo(ulong)"/>, for one partition. Clients that only wait for a key do not count,
    /// because they read it again when their turn comes.
    /// </summary>
    public bool HasKeyOperationUpTo(ulong number, ushort partition)
    {
        for (int slot = 0; slot < _used; slot++)
        {
            bool counts = _operations[slot] switch
            {
                HoldOperation { HoldsKey: false } => false,
                KeyOperation operation => operation.Request.Partition == partition,
                HintDelivery delivery => delivery.Partition == partition,
                _ => false,
            };
            if (counts && _operations[slot]!.Number <= number)
                return true;
        }
        return false;
    }

    /// <summary>
    /// Whether this shard is coordinating a single-key request in the database. Clients that only wait for a key, as in
    /// BLPOP, do not count.
    /// </summary>
    public bool HasKeyOperationIn(byte keyspace)
    {
        for (int slot = 0; slot < _used; slot++)
        {
            if (_operations[slot] is KeyOperation operation and not HoldOperation { HoldsKey: false }
                && operation.Request.Keyspace == keyspace)
                return true;
        }
        return false;
    }

    /// <summary>
    /// Whether a request of the given sequence (one connection's or peer's requests on one key) has been forwarded to
    /// another node and is still unanswered.
    /// </summary>
    public bool IsForwarding(in ForwardSequence sequence)
    {
        for (int slot = 0; slot < _used; slot++)
        {
            if (_operations[slot] is ForwardOperation { IsWaiting: false } forward && forward.Sequence == sequence)
                return true;
        }
        return false;
    }

    /// <summary>Returns the requests in progress on a key, including those forwarded to another coordinator.</summary>
    public IEnumerable<Request> RequestsOn(ulong dbKeyHash)
    {
        for (int slot = 0; slot < _used; slot++)
        {
            if (_operations[slot]?.KeyRequest is { } request && request.DbKeyHash == dbKeyHash)
                yield return request;
        }
    }

    public IEnumerable<ForwardOperation> Forwards() => _operations.Take(_used).OfType<ForwardOperation>();

    public Operation? Find(ulong id)
    {
        uint slot = (uint)id;
        return slot < (uint)_used && _generations[slot] == (uint)(id >> 32) ? _operations[slot] : null;
    }

    /// <summary>Gives an operation a new ID, so that answers to its earlier messages no longer reach it.</summary>
    public void AssignNewId(Operation operation)
    {
        if (!operation.IsRegistered)
            return;
        int slot = (int)(uint)operation.Id;
        Check.That(_operations[slot] == operation);
        operation.Id = (ulong)++_generations[slot] << 32 | (uint)slot;
    }

    public void Remove(Operation operation)
    {
        int slot = (int)(uint)operation.Id;
        Check.That(_operations[slot] == operation);
        _operations[slot] = null;
        operation.IsRegistered = false;
        _generations[slot]++;
        _free.Push(slot);
        Count--;
        HoldCount -= IsHold(operation) ? 1 : 0;
        if (operation is ForwardOperation forward)
            CountForward(forward.Sequence.DbKeyHash, -1);
    }

    /// <summary>Times out the operations whose deadline has passed, and delivers a tick to the others.</summary>
    public void Tick(Instant now, OperationPool pool)
    {
        foreach (Operation operation in Snapshot())
        {
            if (Find(operation.Id) != operation)
                continue;
            if (operation.DeadlineMicros <= now.MonotonicMicros)
                operation.OnDeadline();
            else
                operation.OnTick();
            pool.Return(operation);
        }
    }

    /// <summary>Notifies all operations that the shard has adopted a new cluster map.</summary>
    public void MapChanged(ClusterMap previous, ClusterMap map, OperationPool pool)
    {
        foreach (Operation operation in Snapshot())
        {
            if (Find(operation.Id) != operation)
                continue;
            operation.OnMapChanged(previous, map);
            pool.Return(operation);
        }
    }

    /// <summary>Notifies all operations that a peer is down and will not answer.</summary>
    public void PeerDown(ushort node, OperationPool pool)
    {
        foreach (Operation operation in Snapshot())
        {
            if (Find(operation.Id) != operation)
                continue;
            operation.OnPeerDown(node);
            pool.Return(operation);
        }
    }

    /// <summary>
    /// Copies the current operations into a list, because operations start and end while the caller iterates.
    /// </summary>
    private List<Operation> Snapshot()
    {
        _snapshot.Clear();
        for (int slot = 0; slot < _used; slot++)
        {
            if (slot + PrefetchDistance < _used && _operations[slot + PrefetchDistance] is { } ahead)
                CpuCache.Prefetch(ahead, PrefetchBytes);
            if (_operations[slot] is { } operation)
                _snapshot.Add(operation);
        }
        return _snapshot;
    }
}
