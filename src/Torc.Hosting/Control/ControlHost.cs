using System.Collections.Concurrent;
using Torc.Base;
using Torc.Core.Consensus;
using Torc.Core.Maps;
using Torc.Hosting.Peers;
using Torc.Hosting.Shards;
using Torc.Hosting.Turns;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;
using Torc.Node.Cluster.Messages;
using Torc.Platform.Runtime;

namespace Torc.Hosting.Control;

internal enum ControlWorkKind
{
    LinkNeeded, LinkUp, LinkDown, Frame, MapPersisted, VoteSaved, Request, LogRolledBack, Replaced, Stop, Tick,
}

/// <summary>One input of the control plane.</summary>
internal readonly record struct ControlWork(ControlWorkKind Kind, ushort Node = 0, object? Payload = null);

/// <summary>
/// Drives the node's control plane. It handles one input at a time (a turn), performs the resulting I/O afterward, and
/// publishes each new cluster view to all shards in order. New cluster maps and votes are persisted sequentially on the
/// thread pool, and the control plane is notified when each is durable.
/// </summary>
internal sealed class ControlHost(HostParts parts, ILogger log, Action<ClusterMap> saveMap, Action<AcceptorState> saveVote) : SerialExecutor<ControlWork>
{
    private readonly PeerDownLog _peerDowns = new(log);
    private readonly CatchUpLog _catchUps = new(log);
    private readonly ConcurrentQueue<object> _toPersist = new();
    private readonly ControlPlane _control = parts.Node.Control;
    private readonly bool _hadMap = parts.Node.Identity.Map is not null;
    private ClusterView _published = parts.Node.Control.View;
    private ShardHost[] _shards = [];
    private PeerDialers? _dialers;
    private int _isTickQueued;
    private int _persisting;
    private long _requests;

    /// <summary>Publishes the current view to the shards, and starts the control plane.</summary>
    internal void Start(ShardHost[] shards)
    {
        _shards = shards;
        Publish(_control.View);
        Turn(static (control, now, outbox) => control.Start(now, outbox));
    }

    /// <summary>
    /// Enables outgoing connections to the peers that the control plane selects, starting with its next turn.
    /// </summary>
    internal void Dial(PeerDialers dialers) => Volatile.Write(ref _dialers, dialers);

    internal void OnLinkNeeded(ushort node)
    {
        Add(new ControlWork(ControlWorkKind.LinkNeeded, node));
        Pump();
    }

    internal void OnLinkUp(ushort node)
    {
        Add(new ControlWork(ControlWorkKind.LinkUp, node));
        Pump();
    }

    internal void OnLinkDown(ushort node)
    {
        Add(new ControlWork(ControlWorkKind.LinkDown, node, parts.Links.LastEndReasonOf(node)));
        Pump();
    }

    internal void OnFrame(ReceivedFrame frame)
    {
        Add(new ControlWork(ControlWorkKind.Frame, frame.From, frame));
        Pump();
    }

    /// <summary>The number of the last operator request that was submitted, or 0 if there was none.</summary>
    internal long LastRequest => Interlocked.Read(ref _requests);

    /// <summary>
    /// Submits an operator's request to the control plane. Returns the number under which its outcome will be reported.
    /// </summary>
    internal long Submit(OperatorRequest request)
    {
        long number = Interlocked.Increment(ref _requests);
        Add(new ControlWork(ControlWorkKind.Request, Payload: new ClusterRequest(number, request)));
        Pump();
        return number;
    }

    /// <summary>
    /// Reports that this node's log was rolled back: a peer has seen a later log position than the one recovered at
    /// startup.
    /// </summary>
    internal void OnLogRolledBack(string detail)
    {
        Add(new ControlWork(ControlWorkKind.LogRolledBack, Payload: detail));
        Pump();
    }

    /// <summary>Reports that another process is running with a copy of this node's data directory.</summary>
    internal void OnReplaced(string detail)
    {
        Add(new ControlWork(ControlWorkKind.Replaced, Payload: detail));
        Pump();
    }

    /// <summary>Notifies the peers that this node is shutting down.</summary>
    internal void BeginStopping()
    {
        Add(new ControlWork(ControlWorkKind.Stop));
        Pump();
    }

    internal void Tick()
    {
        if (Interlocked.Exchange(ref _isTickQueued, 1) == 0)
            Add(new ControlWork(ControlWorkKind.Tick));
        Pump();
    }

    protected override int RunTurn(ConcurrentQueue<ControlWork> work, int available)
    {
        if (!work.TryDequeue(out ControlWork next))
            return 0;
        try
        {
            Turn((control, now, outbox) => Run(control, next, now, outbox));
        }
        catch (Exception error)
        {
            parts.FatalErrors.Fail(error);
        }
        return 1;
    }

    private void Turn(Action<ControlPlane, Instant, Outbox> step)
    {
        Outbox outbox = parts.Outboxes.Rent(); // collects the turn's output
        step(_control, HostClock.Now, outbox);
        _peerDowns.OnEvents(outbox.Events, _published);
        parts.Events.Record(outbox.Events);
        // A link queue holds the frames for a peer whose link opens on demand.
        foreach ((LinkQueue queue, LinkQueueAction action) in outbox.LinkQueueActions)
            parts.Links.Apply(queue, action);
        parts.Links.SendOnOpenLinks(outbox);
        foreach (ushort node in outbox.LinksToClose)
            parts.Links.End(node, "the peer is idle, was removed, has a different node ID, or is running twice");
        ClusterMap? map = outbox.MapToPersist;
        Vote? vote = outbox.VoteToPersist;
        parts.Outboxes.Return(outbox);
        _dialers?.SetTargets(_control.Targets);
        if (_control.View != _published)
            Publish(_control.View);
        if (vote is not null)
            Persist(vote);
        if (map is not null)
            Persist(map);
    }

    private void Run(ControlPlane control, ControlWork work, Instant now, Outbox outbox)
    {
        _peerDowns.BeginTurn(work, now, control.LinkSilenceMs);
        switch (work.Kind)
        {
            case ControlWorkKind.LinkNeeded:
                control.OnLinkNeeded(work.Node, now, outbox);
                break;
            case ControlWorkKind.LinkUp:
                control.OnLinkUp(work.Node, now, outbox);
                break;
            case ControlWorkKind.LinkDown:
                control.OnLinkDown(work.Node, now, outbox);
                break;
            case ControlWorkKind.Frame:
                RunFrame(control, (ReceivedFrame)work.Payload!, now, outbox);
                break;
            case ControlWorkKind.MapPersisted:
                control.OnMapPersisted((ClusterMap)work.Payload!, now, outbox);
                break;
            case ControlWorkKind.VoteSaved:
                control.OnVoteSaved((Vote)work.Payload!, now, outbox);
                break;
            case ControlWorkKind.Request:
                control.Submit((ClusterRequest)work.Payload!, now, outbox);
                break;
            case ControlWorkKind.LogRolledBack:
                control.OnLogRolledBack((string)work.Payload!, now, outbox);
                break;
            case ControlWorkKind.Replaced:
                control.OnReplaced((string)work.Payload!, now, outbox);
                break;
            case ControlWorkKind.Stop:
                control.BeginStopping(now, outbox);
                break;
            default:
                Volatile.Write(ref _isTickQueued, 0);
                control.Tick(now, outbox);
                _catchUps.Tick(parts.Node, _hadMap, now.MonotonicMicros);
                break;
        }
    }

    /// <summary>
    /// Passes a frame's control messages to the control plane. Frames from a replaced link are dropped, because cluster
    /// formation must not see messages from a peer's old process after those from its new one.
    /// </summary>
    private void RunFrame(ControlPlane control, ReceivedFrame frame, Instant now, Outbox outbox)
    {
        var reader = new PeerMessageReader(frame.Messages);
        while (frame.IsCurrent(parts.Links) && reader.TryRead(out PeerMessage message))
        {
            if (message.Partition == PeerFrame.ControlPartition)
                control.OnPeerMessage(frame.From, message, now, outbox);
        }
        frame.Release();
    }

    private void Publish(ClusterView view)
    {
        _published = view;
        foreach (ShardHost shard in _shards)
            shard.OnViewChanged(view);
    }

    private void Persist(object mapOrVote)
    {
        _toPersist.Enqueue(mapOrVote);
        if (Interlocked.Increment(ref _persisting) == 1)
            ThreadPool.UnsafeQueueUserWorkItem(static host => host.PersistAll(), this, preferLocal: false);
    }

    private void PersistAll()
    {
        try
        {
            do
            {
                _toPersist.TryDequeue(out object? next);
                if (next is ClusterMap map)
                {
                    saveMap(map);
                    Add(new ControlWork(ControlWorkKind.MapPersisted, Payload: map));
                }
                else
                {
                    saveVote(((Vote)next!).State);
                    Add(new ControlWork(ControlWorkKind.VoteSaved, Payload: next));
                }
                Pump();
            }
            while (Interlocked.Decrement(ref _persisting) > 0);
        }
        catch (OperationCanceledException)
        {
            // The node is shutting down with a full disk. The count stays above zero, so nothing later is saved or
            // reported either, as after a crash.
        }
        catch (Exception error)
        {
            parts.FatalErrors.Fail(error);
        }
    }
}
