using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Hosting.Turns;
using Torc.Node;
using Torc.Platform.Runtime;
using Torc.Platform.Sockets;

namespace Torc.Hosting.Clients;

/// <summary>
/// Passes the output of one pub/sub broker turn (a batch of inputs) to the event loops that serve its recipients. Each
/// loop receives the turns in order, and each client receives all its deliveries of a turn in one call.
/// </summary>
internal sealed class LoopDeliveries(HostParts parts)
{
    private const int PooledMax = 64;
    private const int PooledEntriesMax = 64 * 1024;
    private readonly Dictionary<EventLoop, LoopQueue> _queues = [];
    private readonly List<LoopDeliveryBatch> _batches = []; // The current turn's batches, one per loop.
    private readonly ObjectPool<LoopDeliveryBatch> _free = new(PooledMax);
    private long _turn;

    private IFatalErrorHandler FatalErrors => parts.FatalErrors;

    /// <summary>
    /// Distributes a turn's output, and takes ownership of the outbox that contains it. Only one thread may call this
    /// at a time.
    /// </summary>
    internal void Send(Outbox outbox)
    {
        int index = 0;
        _turn++;
        foreach (ref readonly Delivery delivery in CollectionsMarshal.AsSpan(outbox.Deliveries))
        {
            var client = (ClientConnection)delivery.Session.Broker.Client!;
            BatchFor(client.Loop ?? EventLoop.Current).Add(client, index++, _turn);
        }
        var shared = new SharedOutbox(outbox, parts.Outboxes, _batches.Count + 1);
        foreach (LoopDeliveryBatch batch in _batches)
            batch.Send(shared);
        _batches.Clear();
        shared.Release();
    }

    private LoopDeliveryBatch BatchFor(EventLoop? loop)
    {
        foreach (LoopDeliveryBatch batch in _batches)
        {
            if (batch.Loop == loop)
                return batch;
        }
        LoopQueue? queue = null;
        if (loop is not null && !_queues.TryGetValue(loop, out queue))
            _queues[loop] = queue = new LoopQueue();
        LoopDeliveryBatch added = _free.Rent();
        added.Begin(loop, queue, this);
        _batches.Add(added);
        return added;
    }

    /// <summary>Counts the batches that were posted to a loop and have not run yet.</summary>
    private sealed class LoopQueue
    {
        internal int Waiting;
    }

    private sealed class SharedOutbox(Outbox outbox, OutboxPool pool, int users)
    {
        private int _users = users;

        internal Outbox Outbox => outbox;

        internal void Release()
        {
            if (Interlocked.Decrement(ref _users) == 0)
                pool.Return(outbox);
        }
    }

    /// <summary>The deliveries of one turn for the clients of one loop. Instances are pooled.</summary>
    private sealed class LoopDeliveryBatch : IRoundWork
    {
        // A linked list per client: the delivery's index in the outbox, and the index of the client's next entry, or 0
        // at the end.
        private readonly List<(int Delivery, int Next)> _entries = [];
        private readonly List<(ClientConnection Client, int First)> _clients = [];
        private readonly List<Delivery> _clientDeliveries = [];
        private LoopDeliveries? _owner;
        private LoopQueue? _queue;
        private SharedOutbox? _outbox;

        internal EventLoop? Loop { get; private set; }

        internal void Begin(EventLoop? loop, LoopQueue? queue, LoopDeliveries owner)
        {
            Loop = loop;
            _queue = queue;
            _owner = owner;
        }

        internal void Add(ClientConnection client, int delivery, long turn)
        {
            int index = _entries.Count;
            _entries.Add((delivery, 0));
            if (client.LastBrokerDelivery.Turn == turn)
                CollectionsMarshal.AsSpan(_entries)[client.LastBrokerDelivery.Last].Next = index;
            else
                _clients.Add((client, index));
            client.LastBrokerDelivery = (turn, index);
        }

        internal void Send(SharedOutbox outbox)
        {
            _outbox = outbox;
            if (_queue is not { } queue || (Loop == EventLoop.Current && Volatile.Read(ref queue.Waiting) == 0))
            {
                Deliver();
                return;
            }
            Interlocked.Increment(ref queue.Waiting);
            Loop!.Post(this);
        }

        /// <summary>Called by the event loop in its next iteration (round).</summary>
        public void RunInRound()
        {
            LoopQueue queue = _queue!;
            IFatalErrorHandler fatalErrors = _owner!.FatalErrors;
            try
            {
                Deliver();
            }
            catch (Exception error)
            {
                fatalErrors.Fail(error);
            }
            Interlocked.Decrement(ref queue.Waiting);
        }

        private void Deliver()
        {
            Outbox outbox = _outbox!.Outbox;
            Instant now = HostClock.Now;
            foreach ((ClientConnection client, int first) in _clients)
            {
                _clientDeliveries.Clear();
                int index = first;
                do
                {
                    (int delivery, index) = _entries[index];
                    _clientDeliveries.Add(outbox.Deliveries[delivery]);
                }
                while (index > 0);
                client.Deliver(outbox, CollectionsMarshal.AsSpan(_clientDeliveries), now);
            }
            _outbox.Release();
            Return();
        }

        private void Return()
        {
            LoopDeliveries owner = _owner!;
            _owner = null;
            _queue = null;
            _outbox = null;
            Loop = null;
            bool isLarge = _entries.Capacity > PooledEntriesMax;
            _entries.Clear();
            _clients.Clear();
            _clientDeliveries.Clear();
            if (!isLarge)
                owner._free.Return(this);
        }
    }
}
