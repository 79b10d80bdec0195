using System.Collections.Concurrent;
using Torc.Hosting.Peers;
using Torc.Hosting.Turns;
using Torc.Node;
using Torc.Node.Clients.PubSub;
using Torc.Node.Cluster.Messages;
using Torc.Platform.Runtime;
using Torc.Platform.Sockets;

namespace Torc.Hosting.Clients;

internal enum BrokerWorkKind { Requests, SubscriberClosed, KeyEvents, Frame, LinkUp, LinkDown, Tick }

/// <summary>One input of the broker.</summary>
internal readonly record struct BrokerWork(BrokerWorkKind Kind, ushort Node = 0, object? Payload = null);

/// <summary>
/// Runs the node's pub/sub broker. The event loops that submit work run it one turn (a batch of inputs) at a time, and
/// send its output after each turn. The broker never waits: a slow subscriber is disconnected, and a slow peer misses
/// messages.
/// </summary>
/// <param name="parts">The node's shared components.</param>
/// <param name="defaultLoop">
/// The event loop that runs work submitted by threads other than event loops. If null, the thread pool runs that work.
/// </param>
internal sealed class BrokerHost(HostParts parts, EventLoop? defaultLoop) : SerialExecutor<BrokerWork>, IRoundWork
{
    private const int InputsPerTurnMax = 256;
    private const int BytesPerTurnMax = 1 << 20;
    private const int DeliveriesPerTurnMax = 10_000;

    /// <summary>
    /// While more than this many bytes are queued for a peer, published messages for it are dropped, because
    /// replication has priority on the link.
    /// </summary>
    private const long PeerWaitingBytesMax = 64L << 20;

    private readonly Broker _broker = parts.Node.Broker;
    private readonly LoopDeliveries _deliveries = new(parts);
    private readonly List<ushort> _peersWithGaps = []; // Peers for which messages were dropped.
    private RequestBatch? _batch;
    private ReceivedFrame? _frame;
    private int _frameMessagesDone;
    private int _isTickQueued;
    private long _dropped;

    /// <summary>
    /// How many times a turn's messages for a peer were dropped because the peer was slow or disconnected.
    /// </summary>
    internal long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>
    /// Queues a connection's requests. The caller must hold the connection's lock, to preserve their order.
    /// </summary>
    internal void AddRequests(RequestBatch batch) => AddAndPump(new BrokerWork(BrokerWorkKind.Requests, Payload: batch), batch.Requests.Count);

    internal void OnSubscriberClosed(Subscriber subscriber) => AddAndPump(new BrokerWork(BrokerWorkKind.SubscriberClosed, Payload: subscriber));

    /// <summary>Queues encoded keyspace notifications. The caller must not modify the array afterward.</summary>
    internal void OnKeyEvents(byte[] records) => AddAndPump(new BrokerWork(BrokerWorkKind.KeyEvents, Payload: records));

    internal void OnFrame(ReceivedFrame frame) => AddAndPump(new BrokerWork(BrokerWorkKind.Frame, frame.From, frame), frame.MessageCount);

    internal void OnLinkUp(ushort node) => AddAndPump(new BrokerWork(BrokerWorkKind.LinkUp, node));

    internal void OnLinkDown(ushort node) => AddAndPump(new BrokerWork(BrokerWorkKind.LinkDown, node));

    internal void Tick()
    {
        if (Interlocked.Exchange(ref _isTickQueued, 1) == 0)
            AddAndPump(new BrokerWork(BrokerWorkKind.Tick));
    }

    /// <summary>Runs the queued work during an iteration (round) of the event loop.</summary>
    void IRoundWork.RunInRound() => Pump();

    /// <summary>Schedules the remaining work to continue later.</summary>
    protected override void HandOver()
    {
        if (defaultLoop is not null)
            defaultLoop.Post(Drain);
        else
            base.HandOver();
    }

    protected override int RunTurn(ConcurrentQueue<BrokerWork> work, int available)
    {
        int finished = 0;
        try
        {
            Outbox outbox = parts.Outboxes.Rent(); // collects the turn's output
            _broker.BeginTurn(HostClock.Now, outbox);
            for (int inputs = 0; inputs < InputsPerTurnMax && HasRoom(outbox); inputs++)
            {
                if (_batch is not null)
                    finished += RunNext(_batch) ? 1 : 0;
                else if (_frame is not null)
                    finished += RunFrame(_frame, outbox) ? 1 : 0;
                else if (finished < available && work.TryDequeue(out BrokerWork next))
                    finished += Begin(next) ? 1 : 0;
                else
                    break;
            }
            _broker.EndTurn();
            Perform(outbox);
        }
        catch (Exception error)
        {
            parts.FatalErrors.Fail(error);
        }
        return finished;
    }

    /// <summary>
    /// Queues work and schedules a turn. The turn never runs inline, because the caller may hold a connection's lock.
    /// </summary>
    private void AddAndPump(BrokerWork work, int commands = 1)
    {
        Add(work);
        if (EventLoop.Current is { } loop)
            loop.RunTurnInRound(this, commands);
        else if (defaultLoop is not null)
            defaultLoop.Post(this);
        else
            ThreadPool.UnsafeQueueUserWorkItem(static host => host.Pump(), this, preferLocal: false);
    }

    /// <summary>Starts processing an input. Returns true if it is finished, or false if it needs more steps.</summary>
    private bool Begin(BrokerWork work)
    {
        switch (work.Kind)
        {
            case BrokerWorkKind.Requests:
                _batch = (RequestBatch)work.Payload!;
                return false;
            case BrokerWorkKind.SubscriberClosed:
                _broker.Leave((Subscriber)work.Payload!);
                break;
            case BrokerWorkKind.KeyEvents:
                _broker.OnKeyEvents((byte[])work.Payload!);
                break;
            case BrokerWorkKind.Frame:
                _frame = (ReceivedFrame)work.Payload!;
                return false;
            case BrokerWorkKind.LinkUp:
                _broker.OnLinkUp(work.Node);
                break;
            case BrokerWorkKind.LinkDown:
                _broker.OnLinkDown(work.Node);
                break;
            default:
                Volatile.Write(ref _isTickQueued, 0);
                NotifyGaps();
                _broker.Tick();
                break;
        }
        return true;
    }

    /// <summary>
    /// Runs the batch's next request, and returns true if it was the last. Requests run even if the client has
    /// disconnected, so that a PUBLISH just before a close is not lost.
    /// </summary>
    private bool RunNext(RequestBatch batch)
    {
        _broker.Execute(batch.Requests[batch.Next++]);
        if (batch.Next < batch.Requests.Count)
            return false;
        _batch = null;
        batch.Return();
        return true;
    }

    /// <summary>
    /// Processes a frame's messages, and returns true when it is finished. Messages from a replaced link are discarded,
    /// because the peer announces its subscriptions again on the new link.
    /// </summary>
    private bool RunFrame(ReceivedFrame frame, Outbox outbox)
    {
        var reader = new PeerMessageReader(frame.Messages);
        for (int done = 0; done < _frameMessagesDone; done++)
            reader.TryRead(out _);
        while (frame.IsCurrent(parts.Links) && reader.TryRead(out PeerMessage message))
        {
            if (!HasRoom(outbox))
                return false;
            _frameMessagesDone++;
            if (message.Partition == PeerFrame.BrokerPartition)
                _broker.OnPeerMessage(frame.From, message);
        }
        _frame = null;
        _frameMessagesDone = 0;
        frame.Release();
        return true;
    }

    private void Drop(ushort node)
    {
        Interlocked.Increment(ref _dropped);
        if (!_peersWithGaps.Contains(node))
            _peersWithGaps.Add(node);
    }

    /// <summary>
    /// Notifies the peers that have caught up that they missed messages. A peer whose link broke infers the gap from
    /// the disconnect.
    /// </summary>
    private void NotifyGaps()
    {
        foreach (ushort node in _peersWithGaps.ToArray())
        {
            if (parts.Links.Of(node) is { WaitingBytes: > PeerWaitingBytesMax })
                continue;
            _peersWithGaps.Remove(node);
            _broker.OnMessagesDropped(node);
        }
    }

    private static bool HasRoom(Outbox outbox) => outbox.Bytes < BytesPerTurnMax && outbox.Deliveries.Count < DeliveriesPerTurnMax;

    private void Perform(Outbox outbox)
    {
        if (outbox.Events.Count > 0)
            parts.Events.Record(outbox.Events);
        parts.Links.SendOnOpenLinks(outbox);
        // The broker puts the frames that may be dropped, such as published messages, in the outbox's gated list.
        foreach (ushort node in outbox.GatedNodes)
        {
            if (parts.Links.Of(node) is { WaitingBytes: <= PeerWaitingBytesMax } link)
                link.Send(outbox.GatedFrames(node));
            else
                Drop(node);
        }
        if (outbox.Deliveries.Count > 0)
            _deliveries.Send(outbox);
        else
            parts.Outboxes.Return(outbox);
    }
}
