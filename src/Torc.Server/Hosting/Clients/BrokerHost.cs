using System.Collections.Concurrent;
using Torc.Node;
using Torc.Node.Clients.PubSub;
using Torc.Node.Cluster.Messages;
using Torc.Server.Hosting.Peers;
using Torc.Server.Hosting.Turns;
using Torc.Server.Platform.Runtime;
using Torc.Server.Platform.Sockets;

namespace Torc.Server.Hosting.Clients;

internal enum BrokerWorkKind { Requests, Left, KeyEvents, Frame, LinkUp, LinkDown, Tick }

/// <summary>One input of the broker.</summary>
internal readonly record struct BrokerWork(BrokerWorkKind Kind, ushort Node = 0, object? Subject = null);

/// <summary>
/// Runs the node's broker for real: turns one at a time on the event loops that bring work, effects outside them. It never waits for a subscriber or a peer: one that does not
/// take what is published is ended, or misses it.
/// </summary>
/// <param name="parts">Of the node.</param>
/// <param name="home">The loop that runs what threads that are no loops bring; null: the thread pool does.</param>
internal sealed class BrokerHost(HostParts parts, EventLoop? home) : SerialExecutor<BrokerWork>, IRoundWork
{
    private const int InputsPerTurnMax = 256;
    private const int BytesPerTurnMax = 1 << 20;
    private const int DeliveriesPerTurnMax = 10_000;

    /// <summary>Bytes that wait for a peer: it gets no more publications until it has taken them. The link is for the keys first.</summary>
    private const long PeerWaitingBytesMax = 64L << 20;

    private readonly Broker _broker = parts.Node.Broker;
    private readonly LoopDeliveries _deliveries = new(parts);
    private readonly List<ushort> _missing = []; // nodes that were not sent everything
    private RequestBatch? _batch;
    private ReceivedFrame? _frame;
    private int _frameMessagesDone;
    private int _tickWaits;
    private long _dropped;

    /// <summary>Times that a peer which was behind was not sent what a turn published.</summary>
    internal long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>Under the lock of the connection, so that its requests keep their order.</summary>
    internal void AddRequests(RequestBatch batch) => AddAndPump(new BrokerWork(BrokerWorkKind.Requests, Subject: batch), batch.Requests.Count);

    internal void OnLeft(Subscriber subscriber) => AddAndPump(new BrokerWork(BrokerWorkKind.Left, Subject: subscriber));

    /// <summary>What keyspace notifications tell, as records that are not changed any more.</summary>
    internal void OnKeyEvents(byte[] records) => AddAndPump(new BrokerWork(BrokerWorkKind.KeyEvents, Subject: records));

    internal void OnFrame(ReceivedFrame frame) => AddAndPump(new BrokerWork(BrokerWorkKind.Frame, frame.From, frame), frame.MessageCount);

    internal void OnLinkUp(ushort node) => AddAndPump(new BrokerWork(BrokerWorkKind.LinkUp, node));

    internal void OnLinkDown(ushort node) => AddAndPump(new BrokerWork(BrokerWorkKind.LinkDown, node));

    internal void Tick()
    {
        if (Interlocked.Exchange(ref _tickWaits, 1) == 0)
            AddAndPump(new BrokerWork(BrokerWorkKind.Tick));
    }

    void IRoundWork.RunInRound() => Pump();

    protected override void HandOver()
    {
        if (home is not null)
            home.Post(Drain);
        else
            base.HandOver();
    }

    protected override int RunTurn(ConcurrentQueue<BrokerWork> work, int available)
    {
        int finished = 0;
        try
        {
            Outbox outbox = parts.Outboxes.Rent();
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

    /// <summary>It never runs here and now: the caller may hold the lock of a connection.</summary>
    private void AddAndPump(BrokerWork work, int commands = 1)
    {
        Add(work);
        if (EventLoop.Current is { } loop)
            loop.RunTurnInRound(this, commands);
        else if (home is not null)
            home.Post(this);
        else
            ThreadPool.UnsafeQueueUserWorkItem(static host => host.Pump(), this, preferLocal: false);
    }

    /// <summary>Takes up one input; true when that was all of it.</summary>
    private bool Begin(BrokerWork work)
    {
        switch (work.Kind)
        {
            case BrokerWorkKind.Requests:
                _batch = (RequestBatch)work.Subject!;
                return false;
            case BrokerWorkKind.Left:
                _broker.Leave((Subscriber)work.Subject!);
                break;
            case BrokerWorkKind.KeyEvents:
                _broker.OnKeyEvents((byte[])work.Subject!);
                break;
            case BrokerWorkKind.Frame:
                _frame = (ReceivedFrame)work.Subject!;
                return false;
            case BrokerWorkKind.LinkUp:
                _broker.OnLinkUp(work.Node);
                break;
            case BrokerWorkKind.LinkDown:
                _broker.OnLinkDown(work.Node);
                break;
            default:
                Volatile.Write(ref _tickWaits, 0);
                TellMissing();
                _broker.Tick();
                break;
        }
        return true;
    }

    /// <summary>True when it was the batch's last request. Who publishes something and goes has published it.</summary>
    private bool RunNext(RequestBatch batch)
    {
        _broker.Execute(batch.Requests[batch.Next++]);
        if (batch.Next < batch.Requests.Count)
            return false;
        _batch = null;
        batch.Return();
        return true;
    }

    /// <summary>True when the frame is finished. What a replaced link still carried is of the past: its peer has told everything anew.</summary>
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
        if (!_missing.Contains(node))
            _missing.Add(node);
    }

    /// <summary>A node that takes messages again hears that there were others. One whose link broke knows that by itself.</summary>
    private void TellMissing()
    {
        foreach (ushort node in _missing.ToArray())
        {
            if (parts.Links.Of(node) is { WaitingBytes: > PeerWaitingBytesMax })
                continue;
            _missing.Remove(node);
            _broker.OnMissed(node);
        }
    }

    private static bool HasRoom(Outbox outbox) => outbox.Bytes < BytesPerTurnMax && outbox.Deliveries.Count < DeliveriesPerTurnMax;

    private void Perform(Outbox outbox)
    {
        if (outbox.Events.Count > 0)
            parts.Events.Take(outbox.Events);
        parts.Links.SendOnOpenLinks(outbox);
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
