// Orders the operations on a key at its coordinator, with one FIFO queue for each key that is held. Every KeyOperation
// passes through the gate before it starts.
//
// A read-modify-write holds its key from its read to its last acknowledgment. An operation that waits for a disk read
// or for log space also holds its key, so that later operations stay behind it. Plain reads and writes do not hold the
// key while they wait for peers, so they can overlap.
//
// A read may pass a holder that is not waiting for storage, provided that nothing is queued. That is safe because the
// session keeps a connection's reads behind its own writes. Only a transaction's lock (HoldOperation) always keeps
// readers out. The shared read of a hot key also passes queued writes.

using System.Runtime.InteropServices;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Replication.Queues;

internal sealed class KeyGate(int waitersPerKeyMax)
{
    private struct Held
    {
        public KeyOperation? Holder;

        /// <summary>Null until an operation has to wait, which is rare.</summary>
        public WaitQueue? Queue;
    }

    private sealed class WaitQueue
    {
        public readonly LinkedList<KeyOperation> Waiters = new();
        public bool IsDraining; // the waiters are being started one by one, until one of them holds the key
    }

    private readonly Dictionary<ulong, Held> _held = []; // by a hash of database and key
    private readonly Stack<WaitQueue> _free = new();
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

    public KeyOperation? HolderOf(ulong dbKeyHash) =>
        !IsEmpty && _held.TryGetValue(dbKeyHash, out Held held) ? held.Holder : null;

    /// <summary>The operations that wait for a key, in order.</summary>
    public LinkedList<KeyOperation> WaitersOf(ulong dbKeyHash) =>
        _held.TryGetValue(dbKeyHash, out Held held) && held.Queue is { } queue ? queue.Waiters : _noWaiters;

    /// <summary>
    /// Whether waiting for this key could deadlock, because a transaction holds it or is queued for it.
    /// </summary>
    public bool IsWantedByTransactions(ulong dbKeyHash)
    {
        bool isWanted = HolderOf(dbKeyHash) is HoldOperation { MayWaitForOthers: true };
        foreach (KeyOperation waiter in WaitersOf(dbKeyHash))
            isWanted |= waiter is HoldOperation;
        return isWanted;
    }

    public Entry Enter(KeyOperation operation)
    {
        if (HolderOf(operation.DbKeyHash) is not { } holder)
            return Entry.Entered;
        int waiters = WaitersOf(operation.DbKeyHash).Count;
        if (operation.Request.Kind == CommandKind.Read && !holder.BlocksReaders
            && (waiters == 0 || MayPassWaiters(operation)))
            return Entry.Entered;
        if (waiters >= waitersPerKeyMax)
            return Entry.Full;
        QueueOf(operation.DbKeyHash).AddLast(operation.QueueNode);
        return Entry.Queued;
    }

    /// <summary>Like <see cref="Enter"/>, but goes to the front of the queue.</summary>
    public Entry EnterFirst(KeyOperation operation)
    {
        if (HolderOf(operation.DbKeyHash) is null)
            return Entry.Entered;
        QueueOf(operation.DbKeyHash).AddFirst(operation.QueueNode);
        return Entry.Queued;
    }

    /// <summary>
    /// Takes the key for an operation that has entered. Returns false, and queues the operation, if it had passed
    /// another holder.
    /// </summary>
    public bool Acquire(KeyOperation operation)
    {
        ref Held held = ref EntryOf(operation.DbKeyHash);
        if (held.Holder is null)
        {
            held.Holder = operation;
            operation.HoldsKey = true;
            return true;
        }
        if (held.Holder == operation)
            return true;
        if (!operation.IsQueued)
            QueueOf(operation.DbKeyHash).AddLast(operation.QueueNode);
        return false;
    }

    /// <summary>Releases the key, and starts its waiters in order until one of them holds it.</summary>
    public void Release(KeyOperation operation)
    {
        ulong dbKeyHash = operation.DbKeyHash;
        _held.Remove(dbKeyHash, out Held held);
        Check.That(held.Holder == operation);
        operation.HoldsKey = false;
        if (held.Queue is not { } queue)
            return;
        EntryOf(dbKeyHash).Queue = queue;
        if (queue.IsDraining)
            return; // reentrant call: the loop below is already running, and starts the next waiter
        queue.IsDraining = true;
        while (HolderOf(dbKeyHash) is null && queue.Waiters.First?.Value is { } next)
        {
            queue.Waiters.RemoveFirst();
            next.Start();
            operation.Shard.Pool.Return(next);
        }
        queue.IsDraining = false;
        if (HolderOf(dbKeyHash) is not null)
            return;
        _held.Remove(dbKeyHash);
        _free.Push(queue);
    }

    /// <summary>Removes an operation that ended, for example by a timeout, while it was queued.</summary>
    public void RemoveWaiter(KeyOperation operation)
    {
        if (operation.IsQueued)
            WaitersOf(operation.DbKeyHash).Remove(operation.QueueNode);
    }

    /// <summary>
    /// A hot key nearly always has queued writes. Its shared read passes them, as it would at any other replica,
    /// because waiting would delay many clients and split the writes into smaller batches.
    /// </summary>
    private bool MayPassWaiters(KeyOperation read) =>
        read.Request.Spec.Name == HotKeyReadCommand.Name && !IsWantedByTransactions(read.DbKeyHash);

    private ref Held EntryOf(ulong dbKeyHash) => ref CollectionsMarshal.GetValueRefOrAddDefault(_held, dbKeyHash, out _);

    private LinkedList<KeyOperation> QueueOf(ulong dbKeyHash) =>
        (EntryOf(dbKeyHash).Queue ??= _free.TryPop(out WaitQueue? free) ? free : new WaitQueue()).Waiters;
}
