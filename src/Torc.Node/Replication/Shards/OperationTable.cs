using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Hints;
using Torc.Node.Replication.Operations;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// The operations in progress in one shard, by ID: <c>generation (32 bits) | slot (32 bits)</c>. Removing or renewing
/// an operation raises its slot's generation, so <see cref="PeerReplies"/> finds nothing for a stale answer. The table
/// also notifies its operations of ticks, timeouts, new maps and peer failures.
/// </summary>
internal sealed class OperationTable(int operationsMax)
{
    /// <summary>A walk over thousands of operations would otherwise wait for a cache miss at each one.</summary>
    private const int PrefetchDistance = 16;

    /// <summary>The part of an operation that holds its ID and deadline, at any alignment.</summary>
    private const int TickBytes = 128;

    private readonly Stack<int> _free = new();
    private readonly List<Operation> _walk = [];
    private readonly Dictionary<ulong, int> _forwardsByKey = [];
    private Operation?[] _operations = new Operation?[64];
    private uint[] _generations = new uint[64];
    private int _used;
    private ulong _added;

    public int Count { get; private set; }

    /// <summary>Of the operation that was added last; those added later have greater numbers.</summary>
    public ulong LastNumber => _added;

    /// <summary>The operations that belong to transactions' holds. They have a limit of their own.</summary>
    public int Holds { get; private set; }

    public bool IsFull => Count - Holds >= operationsMax;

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
        Holds += IsHold(operation) ? 1 : 0;
        if (operation is ForwardOperation forward)
            CountForward(forward.Line.GateKey, 1);
    }

    /// <summary>Whether a request on the key is at another coordinator, or waits to be sent to one.</summary>
    public bool HasForwardOn(ulong gateKey) => _forwardsByKey.Count > 0 && _forwardsByKey.ContainsKey(gateKey);

    private static bool IsHold(Operation operation) =>
        operation is LockOperation or ForwardOperation { IsForHold: true };

    private void CountForward(ulong gateKey, int change)
    {
        ref int count = ref CollectionsMarshal.GetValueRefOrAddDefault(_forwardsByKey, gateKey, out _);
        count += change;
        if (count == 0)
            _forwardsByKey.Remove(gateKey);
    }

    /// <summary>
    /// Whether a request on a key, or the delivery of a hint, with this number or a lower one is still under way.
    /// Numbers rise with each operation that is added.
    /// </summary>
    public bool HasKeyOperation(ulong number)
    {
        for (int slot = 0; slot < _used; slot++)
        {
            if (_operations[slot] is KeyOperation or HintDelivery && _operations[slot]!.Number <= number)
                return true;
        }
        return false;
    }

    /// <summary>Whether this shard coordinates a request in a database. Blocked clients do not count.</summary>
    public bool HasKeyOperationIn(byte keyspace)
    {
        for (int slot = 0; slot < _used; slot++)
        {
            if (_operations[slot] is KeyOperation operation and not LockOperation { HoldsKey: false }
                && operation.Request.Keyspace == keyspace)
                return true;
        }
        return false;
    }

    /// <summary>The last of the writes under way that came after one, and took its place on the key.</summary>
    public WriteOperation? LastAfter(WriteOperation write)
    {
        WriteOperation? last = null;
        for (int slot = 0; slot < _used; slot++)
        {
            if (_operations[slot] is WriteOperation other && other.Replaces(last ?? write))
                last = other;
        }
        return last;
    }

    /// <summary>Another node has a request of the line and has not answered it.</summary>
    public bool IsForwarding(in ForwardLine line)
    {
        for (int slot = 0; slot < _used; slot++)
        {
            if (_operations[slot] is ForwardOperation { IsWaiting: false } forward && forward.Line == line)
                return true;
        }
        return false;
    }

    /// <summary>Those under way on a key, here or at another coordinator.</summary>
    public IEnumerable<Request> RequestsOn(ulong gateKey)
    {
        for (int slot = 0; slot < _used; slot++)
        {
            if (_operations[slot]?.Subject is { } request && request.GateKey == gateKey)
                yield return request;
        }
    }

    public IEnumerable<ForwardOperation> Forwards() => _operations.Take(_used).OfType<ForwardOperation>();

    public Operation? Find(ulong id)
    {
        uint slot = (uint)id;
        return slot < (uint)_used && _generations[slot] == (uint)(id >> 32) ? _operations[slot] : null;
    }

    /// <summary>Gives an operation a new id: answers to what it asked so far no longer reach it.</summary>
    public void Renew(Operation operation)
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
        Holds -= IsHold(operation) ? 1 : 0;
        if (operation is ForwardOperation forward)
            CountForward(forward.Line.GateKey, -1);
    }

    /// <summary>Time passed: those that are late end, the others may do something about it.</summary>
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

    /// <summary>The shard acts by another map.</summary>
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

    /// <summary>Nothing is to be expected from a node any more.</summary>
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

    /// <summary>All operations at the time of the call: others end and begin while they are walked through.</summary>
    private List<Operation> Snapshot()
    {
        _walk.Clear();
        for (int slot = 0; slot < _used; slot++)
        {
            if (slot + PrefetchDistance < _used && _operations[slot + PrefetchDistance] is { } ahead)
                CpuCache.Prefetch(ahead, TickBytes);
            if (_operations[slot] is { } operation)
                _walk.Add(operation);
        }
        return _walk;
    }
}
