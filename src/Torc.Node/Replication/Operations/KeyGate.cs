// Orders the operations on a key at its coordinator, with one FIFO queue for each key that is held. Every KeyOperation
// passes through the gate before it starts.
//
// A read-modify-write holds its key from its read to its last acknowledgment. An operation that waits for a disk read
// or for log space also holds its key, so that later operations stay behind it. Plain reads and writes do not hold the
// key while they wait for peers, so they can overlap.
//
// A read may pass a holder that is not waiting for storage, provided that nothing is queued. That is safe because the
// session keeps a connection's reads behind its own writes. Only a transaction's lock (LockOperation) always keeps
// readers out.

using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Operations;

internal sealed class KeyGate(int waitersPerKeyMax)
{
    private sealed class Held
    {
        public KeyOperation? Holder;
        public readonly LinkedList<KeyOperation> Waiters = new();
        public bool IsPassedOn; // the waiters are being started one by one, until one of them holds the key
    }

    private readonly Dictionary<ulong, Held> _held = [];
    private readonly Stack<Held> _free = new();
    private readonly LinkedList<KeyOperation> _noWaiters = new();

    public enum Entry
    {
        /// <summary>The operation may run now.</summary>
        Entered,

        /// <summary>The gate calls <see cref="KeyOperation.Start"/> when it is the operation's turn.</summary>
        Queued,

        /// <summary>The key's queue is full.</summary>
        Full,
    }

    /// <summary>No key is held.</summary>
    public bool IsEmpty => _held.Count == 0;

    public KeyOperation? HolderOf(ulong gateKey) => _held.Count > 0 && _held.TryGetValue(gateKey, out Held? held) ? held.Holder : null;

    /// <summary>The operations that wait for a key, in order.</summary>
    public LinkedList<KeyOperation> WaitersOf(ulong gateKey) =>
        _held.TryGetValue(gateKey, out Held? held) ? held.Waiters : _noWaiters;

    /// <summary>
    /// Whether waiting for this key could deadlock, because a transaction holds it or is queued for it.
    /// </summary>
    public bool IsWantedByTransactions(ulong gateKey)
    {
        if (!_held.TryGetValue(gateKey, out Held? held))
            return false;
        bool isWanted = held.Holder is LockOperation { MayWaitForOthers: true };
        foreach (KeyOperation waiter in held.Waiters)
            isWanted |= waiter is LockOperation;
        return isWanted;
    }

    public Entry Enter(KeyOperation operation)
    {
        if (_held.Count == 0 || !_held.TryGetValue(operation.GateKey, out Held? held) || held.Holder is null)
            return Entry.Entered;
        if (operation.Request.Kind == CommandKind.Read && held.Waiters.Count == 0 && !held.Holder.BlocksReaders)
            return Entry.Entered;
        if (held.Waiters.Count >= waitersPerKeyMax)
            return Entry.Full;
        held.Waiters.AddLast(operation.QueueNode);
        return Entry.Queued;
    }

    /// <summary>Like <see cref="Enter"/>, but goes to the front of the queue.</summary>
    public Entry EnterFirst(KeyOperation operation)
    {
        if (!_held.TryGetValue(operation.GateKey, out Held? held) || held.Holder is null)
            return Entry.Entered;
        held.Waiters.AddFirst(operation.QueueNode);
        return Entry.Queued;
    }

    /// <summary>
    /// Takes the key for an operation that has entered. Returns false, and queues the operation, if it had passed
    /// another holder.
    /// </summary>
    public bool Acquire(KeyOperation operation)
    {
        if (!_held.TryGetValue(operation.GateKey, out Held? held))
        {
            held = _free.TryPop(out Held? free) ? free : new Held();
            _held.Add(operation.GateKey, held);
        }
        else if (held.Holder is not null)
        {
            if (held.Holder == operation)
                return true;
            if (!operation.IsQueued)
                held.Waiters.AddLast(operation.QueueNode);
            return false;
        }
        held.Holder = operation;
        operation.HoldsKey = true;
        return true;
    }

    /// <summary>Releases the key, and starts its waiters in order until one of them holds it.</summary>
    public void Release(KeyOperation operation)
    {
        Held held = _held[operation.GateKey];
        Check.That(held.Holder == operation);
        held.Holder = null;
        operation.HoldsKey = false;
        if (held.IsPassedOn)
            return; // a waiter ended at once, and the loop below, further up the stack, starts the next
        held.IsPassedOn = true;
        while (held.Holder is null && held.Waiters.First?.Value is { } next)
        {
            held.Waiters.RemoveFirst();
            next.Start();
            operation.Shard.Pool.Return(next);
        }
        held.IsPassedOn = false;
        if (held.Holder is not null)
            return;
        _held.Remove(operation.GateKey);
        _free.Push(held);
    }

    /// <summary>Removes an operation that ended, for example by a timeout, while it was queued.</summary>
    public void RemoveWaiter(KeyOperation operation)
    {
        if (operation.IsQueued)
            _held[operation.GateKey].Waiters.Remove(operation.QueueNode);
    }
}
