using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Rows.Trees;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Defects;
using Torc.Simulator.Disks;
using Torc.Simulator.Loads;
using Torc.Simulator.Network;
using Torc.Simulator.Runs;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Simulator.Cluster;

/// <summary>
/// A simulated node process, from start to exit. It drives the production <see cref="TorcNode"/> as Torc.Server does,
/// but in virtual time. Each turn passes inputs to a shard or to the control plane, and then performs the effects that
/// they wrote to an outbox. Scheduled work waits while the machine is paused, and is dropped when the process exits.
/// </summary>
internal sealed class NodeHost
{
    /// <summary>
    /// In runs that stress paged collections, the process acts as if it exceeded its memory limit for a part of each
    /// period.
    /// </summary>
    private const long BrakePeriodMicros = 1_700_000, BrakedMicros = 90_000;

    private const long DrainMicrosMax = 2_000_000;
    private const long DrainPollMicros = 10_000;
    private const int IdlePollsMin = 3;
    private const long OwnFrameMicrosMax = 200;
    private readonly SimulatedMachine _machine;
    private readonly ClusterContext _context;
    private readonly Stack<Outbox> _freeOutboxes = new();
    private readonly Queue<byte[]> _ownFrames = new();
    private ulong _lastVote;
    private readonly List<ShardHost> _shards = [];
    private readonly PeerLinks _links;
    private readonly Action<ushort, ReadOnlySpan<byte>> _transmit;
    private readonly ClientListener _listener;
    private readonly FrameTampering? _tampering;
    private readonly EarlyCollection? _collection;
    private readonly SeededRandom _pages;
    private bool _isServing;
    private bool _isStopping;

    private NodeHost(SimulatedMachine machine, ClusterContext context, NodeIdentity identity, FormationSettings formation)
    {
        _machine = machine;
        _context = context;
        Random = machine.Random;
        _pages = Random.Fork($"pages {identity.Incarnation}");
        Node = new TorcNode(
            identity, formation with { LevelMax = machine.LevelMax }, context.Settings.Node,
            Protocols.Resp.RespLimits.Default, new SimulatedHost(this), context.Commands);
        Node.ShardLocks = new SimulatedShardLocks(Random, busyOneIn: 6);
        if (context.Settings.Paging.DropChance > 0)
            Node.MemoryBrake = _ => Now.MonotonicMicros % BrakePeriodMicros < BrakedMicros;
        Processor = context.Costs is { } costs
            ? new SimulatedProcessor(costs, (micros, action) =>
            context.Queue.After(micros, ClusterContext.Label(Id), () => WhileRunning(action)))
            : null;
        _links = new PeerLinks(this);
        _transmit = Transmit;
        _listener = new ClientListener(this);
        _tampering = FrameTampering.For(context.Defect, this, context);
        _collection = context.Defect == Defect.TombstoneDroppedEarly ? new EarlyCollection(this) : null;
    }

    public TorcNode Node { get; }

    /// <summary>The simulated CPU, or null if processing takes no simulated time.</summary>
    public SimulatedProcessor? Processor { get; }

    public int Id => _machine.Id;

    /// <summary>
    /// Whether the node may legitimately refuse a peer's handshake. A member of a cluster with fixed membership must
    /// accept every handshake.
    /// </summary>
    public bool MayRefuseHandshake => _context.Settings.Changes.IsAny || _context.Settings.HasFailover
        || Node.View.Membership != MembershipState.Member
        || (Node.View.Map is { } map && (map.Removed.Count > 0 || map.Nodes.Count != _context.Formation.FirstNodes.Count));

    public SeededRandom Random { get; }

    public SimulatedNetwork Network => _context.Network;

    public IReadOnlyList<ShardHost> Shards => _shards;

    public bool IsRunning { get; private set; } = true;

    public bool IsStopping => _isStopping;

    public int OpenLinks => _links.Count;

    public ulong SettingsDigest => Node.Control.SettingsDigest;

    public Instant Now => _context.Defect == Defect.StoppedWallClock
        ? new Instant(_machine.Clock.Now.MonotonicMicros, ClusterContext.EpochWallMs)
        : _machine.Clock.Now;

    /// <summary>
    /// Creates the process and opens its stores. Returns null if a disk fails or a store is unreadable.
    /// </summary>
    public static NodeHost? TryStart(SimulatedMachine machine, ClusterContext context, NodeIdentity identity, FormationSettings formation)
    {
        var host = new NodeHost(machine, context, identity, formation);
        for (int index = 0; index < identity.ShardCount; index++)
        {
            if (!host.TryOpenShard(index, machine.Disks[index]))
            {
                host.Stop();
                return null;
            }
        }
        return host;
    }

    /// <summary>Starts the peer links, the client listener and the periodic ticks.</summary>
    public void Serve()
    {
        ControlTurn((control, outbox) => control.Start(Now, outbox));
        foreach (ShardHost shard in _shards)
        {
            shard.Turn(target =>
            {
                target.OnViewChanged(Node.View);
                _tampering?.OnStarted(target, _machine.Disks[target.Index]);
            });
        }
        Network.Listen(PeerAddress(Id), _links.Accept);
        Network.Listen(ClientAddress(Id), _listener.Accept);
        _isServing = true;
        _links.SetTargets(Node.Control.Targets);
        After(Random.Between(0, TickMicros), Tick);
    }

    /// <summary>
    /// Begins a graceful shutdown, as the server does: drains the requests that other nodes have forwarded, and then
    /// closes the logs. Does nothing if a shutdown is already in progress.
    /// </summary>
    /// <param name="ended">
    /// Called when all logs are closed or a disk has failed. Not called if the process is killed first.
    /// </param>
    public void BeginStopping(Action ended)
    {
        if (_isStopping)
            return;
        _isStopping = true;
        ControlTurn((control, outbox) => control.BeginStopping(Now, outbox));
        Drain(Now.MonotonicMicros + DrainMicrosMax, 0, ended);
    }

    /// <summary>Terminates the process. Messages that it has already sent are still delivered.</summary>
    public void Stop()
    {
        IsRunning = false;
        foreach (ShardHost shard in _shards)
            shard.Shard.Store.Dispose();
    }

    public int PeerAddress(int node) => ClusterContext.PeerAddress(node);

    public int ClientAddress(int node) => ClusterContext.ClientAddress(node);

    /// <summary>
    /// Creates this node's side of a link handshake. <paramref name="target"/> is null for an inbound connection.
    /// </summary>
    public LinkHandshake MakeHandshake(LinkTarget? target)
    {
        LinkPolicy policy = Node.Control.Policy;
        PeerGreeting own = Node.CreateGreeting(policy, 1, new UInt128(Random.Next(), Random.Next()));
        if (_context.Defect is Defect.WipeUnnoticed or Defect.WrittenMarkBehind)
            // Fake the log position, which would otherwise reveal the loss to the peers.
            own = own with { Runs = new LogRuns(new LogRun(own.Incarnation, long.MaxValue)) };
        return new LinkHandshake(own, _context.Secret, target?.Node, policy, dialsAnyone: target is { Node: null });
    }

    public void After(long delayMicros, Action action) =>
        _context.Queue.After(delayMicros, ClusterContext.Label(Id), () => WhenAwake(action));

    public void AfterDiskWork(DiskWork work, Action action) => After(_machine.DrawDiskMicros(work), action);

    /// <summary>
    /// Runs the action as soon as the machine is not paused and its CPU is free, unless the process has exited by then.
    /// </summary>
    public void WhenAwake(Action action) => WhileRunning(Processor is { } processor ? () => processor.Run(() => RunIfAlive(action)) : action);

    public void WhenRead(ConnectionEnd end, Action action)
    {
        Processor?.OnReadable(end);
        WhenAwake(action);
    }

    public void Write(ConnectionEnd end, ReadOnlySpan<byte> bytes)
    {
        if (Processor is { } processor)
            processor.Write(end, bytes);
        else
            end.Send(bytes);
    }

    /// <summary>Runs disk I/O. If the disk fails fatally, stops the node and returns false.</summary>
    public bool RunOnDisk(Action work)
    {
        try
        {
            work();
            return true;
        }
        catch (UnreadableLogException)
        {
            _machine.Start(); // the process ends before it serves, and a supervisor starts it again
            return false;
        }
        catch (DiskFailedException)
        {
            _machine.StopOnDiskFailure();
            return false;
        }
    }

    public void ControlTurn(Action<ControlPlane, Outbox> input)
    {
        ClusterView before = Node.View;
        Outbox outbox = RentOutbox();
        input(Node.Control, outbox);
        EndControlTurn(before, outbox);
    }

    /// <summary>
    /// Dispatches a frame's messages. From a guest (a non-member), only control messages are accepted.
    /// </summary>
    public void OnFrame(ushort from, byte[] messages, bool isGuest)
    {
        if (_tampering is not null && !isGuest)
            messages = _tampering.Received(from, messages);
        ulong shards = 0;
        var reader = new PeerMessageReader(messages);
        while (reader.TryRead(out PeerMessage message))
        {
            if (message.Partition == PeerFrame.ControlPartition)
                OnControlMessage(from, message);
            else if (!isGuest)
            {
                shards |= 1UL << Node.ShardOf(message.Partition);
                Processor?.ChargeMessage();
            }
            if (CarriedWrite.TryRead(message, out CarriedWrite write))
                _context.Observer.OnWriteArrived(Node.Identity.Self.Id, write.Version.ToNumber(), Node.View.Map?.EpochOf(message.Partition) ?? 0);
        }
        Check.That(!reader.Failed);
        for (int index = 0; index < _shards.Count && IsRunning; index++)
        {
            if ((shards & (1UL << index)) != 0)
                TurnOnFrame(index, from, messages);
        }
    }

    public void Execute(Shard shard, Request request)
    {
        if (_tampering is null)
            shard.Execute(request);
        else
            _tampering.Execute(shard, request);
    }

    /// <summary>
    /// Occasionally evicts a random share of the unmodified tree nodes of paged collections from a shard's cache.
    /// </summary>
    public void DropCleanNodes(NodeCache cache)
    {
        if (cache.Bytes == 0 || !_pages.Chance(_context.Settings.Paging.DropChance))
            return;
        long bytesMax = cache.BytesMax;
        cache.EvictDownTo(_pages.Between(0, cache.Bytes));
        cache.EvictDownTo(bytesMax);
    }

    /// <summary>Records how far a shard's log is written, as the server does in shared memory.</summary>
    public void MarkWritten(Shard shard)
    {
        long offset = _context.Defect == Defect.WrittenMarkBehind ? 0 : shard.Store.WrittenOffset;
        if (_context.Settings.PowerLossLosesData)
            _machine.WrittenMarks[shard.Index] = new WrittenMark(Node.Identity.Incarnation, offset);
    }

    public Outbox RentOutbox() => _freeOutboxes.TryPop(out Outbox? free) ? free : new Outbox();

    public void Return(Outbox outbox)
    {
        outbox.Clear();
        _freeOutboxes.Push(outbox);
    }

    public void SendImmediate(Outbox outbox)
    {
        foreach (ushort node in outbox.ImmediateNodes)
            Send(node, outbox.ImmediateFrames(node));
    }

    /// <summary>
    /// Delivers the replies that need not wait for the log. Call it after the turn's other effects, because a reply can
    /// trigger the next turn.
    /// </summary>
    public void Deliver(ReadOnlySpan<byte> bytes, ReadOnlySpan<SessionReply> ready) => _listener.Deliver(bytes, ready);

    public void SendGatedFrames(Outbox outbox)
    {
        foreach (ushort node in outbox.GatedNodes)
            Send(node, outbox.GatedFrames(node));
    }

    public void SendGatedReplies(Outbox outbox) => _listener.Deliver(outbox.ReplyBytes.Written, CollectionsMarshal.AsSpan(outbox.Replies));

    public void Report(List<NodeEvent> events)
    {
        foreach (NodeEvent nodeEvent in events)
            _context.Observer.OnNodeEvent(Id, nodeEvent);
    }

    private void WhileRunning(Action action) => _machine.WhenAwake(() => RunIfAlive(action));

    private void RunIfAlive(Action action)
    {
        if (IsRunning)
            action();
    }

    private void Drain(long deadlineMicros, int idlePolls, Action ended)
    {
        bool isDrained = Node.Control.PeersKnowOfStop && _shards.TrueForAll(static shard => shard.Shard.ForwardedInProgress == 0);
        idlePolls = isDrained ? idlePolls + 1 : 0;
        if (idlePolls < IdlePollsMin && Now.MonotonicMicros < deadlineMicros)
        {
            After(DrainPollMicros, () => Drain(deadlineMicros, idlePolls, ended));
            return;
        }
        _shards.TrueForAll(static shard => shard.TryCloseClean()); // The process exits even if a disk fails.
        ended();
    }

    private void Send(ushort node, ReadOnlySpan<byte> frames)
    {
        if (Node.Control.QueueOf(node) is not { } queue)
            Transmit(node, frames);
        else if (queue.Send(frames, _transmit))
            AskForLink(node);
    }

    private void AskForLink(ushort node) =>
        After(1, () => ControlTurn((control, outbox) => control.OnLinkNeeded(node, Now, outbox)));

    private void Transmit(ushort node, ReadOnlySpan<byte> frames)
    {
        _tampering?.Sent(frames);
        if (node == Node.View.Self && Node.View.IsFormed)
            SendToOwnShards(frames);
        else
            _links.Send(node, frames);
    }

    private void SendToOwnShards(ReadOnlySpan<byte> frames)
    {
        while (!frames.IsEmpty && PeerFrame.TryReadHeader(frames, out int length, out _))
        {
            _ownFrames.Enqueue(frames.Slice(PeerFrame.HeaderBytes, length).ToArray());
            frames = frames[(PeerFrame.HeaderBytes + length)..];
            After(Random.Between(1, OwnFrameMicrosMax), () => OnFrame(Node.View.Self, _ownFrames.Dequeue(), isGuest: false));
        }
    }

    private long TickMicros => Node.Options.TickIntervalMs * Instant.MicrosPerMs;

    private void Tick()
    {
        After(TickMicros, Tick);
        ControlTurn((control, outbox) => control.Tick(Now, outbox));
        foreach (ShardHost shard in _shards)
        {
            if (_context.Defect == Defect.ExpiryCoversMissedWrites)
                shard.Turn(RestampedExpiries.Run);
            shard.Turn(target => target.Tick());
            BrokenSweeps.OnTick(_context.Defect, shard.Shard, _machine.Disks[shard.Shard.Index]);
            BrokenCleanups.OnTick(_context.Defect, shard.Shard);
            shard.StartMaintenance();
        }
        _collection?.Run();
    }

    private void TurnOnFrame(int index, ushort from, byte[] messages) => _shards[index].Turn(shard =>
    {
        var reader = new PeerMessageReader(messages);
        PeerMessageReader ahead = reader;
        int prefetched = 0;
        for (int message = 0; reader.TryRead(out PeerMessage next); message++)
        {
            if (message == prefetched)
                prefetched += shard.Prefetcher.Prefetch(ref ahead);
            if (!shard.IsFor(next))
                continue;
            if (_tampering is null)
                shard.OnPeerMessage(from, next);
            else
                _tampering.Deliver(shard, from, next);
        }
    });

    private void OnControlMessage(ushort from, in PeerMessage message)
    {
        ClusterView before = Node.View;
        Outbox outbox = RentOutbox();
        Node.Control.OnPeerMessage(from, message, Now, outbox);
        EndControlTurn(before, outbox);
    }

    private void EndControlTurn(ClusterView before, Outbox outbox)
    {
        Report(outbox.Events);
        foreach ((LinkQueue queue, LinkQueueAction action) in outbox.LinkQueueActions)
        {
            if (!queue.TryApply(action, _transmit))
                outbox.LinksToClose.Add(queue.Node);
        }
        foreach (ushort node in outbox.ImmediateNodes)
            Transmit(node, outbox.ImmediateFrames(node));
        ushort[] ending = [.. outbox.LinksToClose];
        if (outbox.MapToPersist is { } map)
            AfterDiskWork(DiskWork.Flush, () => OnMapPersisted(map));
        if (outbox.VoteToPersist is { } vote)
            AfterDiskWork(DiskWork.Flush, () => OnVoteSaved(vote));
        Return(outbox);
        if (_isServing)
            _links.SetTargets(Node.Control.Targets);
        Array.ForEach(ending, node => _links.End(node));
        ClusterView view = Node.View;
        if (view == before)
            return;
        _context.Observer.OnView(Id, view, Now);
        foreach (ShardHost shard in _shards)
        {
            shard.Turn(target => target.OnViewChanged(view));
            if (_context.Defect == Defect.MergeSkipped)
                SkippedMerges.OnViewChanged(shard.Shard);
        }
    }

    private void OnMapPersisted(ClusterMap map)
    {
        _context.Observer.OnMapDurable(Id, Node.Identity, map);
        if (_context.Defect == Defect.RemovedNotFenced && map.IsRemoved(Node.Identity.Self.Id))
            return;
        if (_context.Defect != Defect.LossNotSaved || !map.Failovers.HasLost(_machine.Birth))
            _machine.PersistedMap = map;
        ControlTurn((control, outbox) => control.OnMapPersisted(map, Now, outbox));
    }

    private void OnVoteSaved(Vote vote)
    {
        if (vote.Number > _lastVote)
        {
            _lastVote = vote.Number;
            _machine.SavedVote = vote.State;
            _context.Observer.OnVoteDurable(Id, vote.State);
        }
        ControlTurn((control, outbox) => control.OnVoteSaved(vote, Now, outbox));
    }

    private GateDefect DefectOfGate => _context.Defect switch
    {
        Defect.ReplyBeforeSync or Defect.ReplyBeforeWrite => GateDefect.NothingWaits,
        Defect.AckBeforeSync or Defect.AcceptanceNotLogged => GateDefect.FramesDoNotWait,
        Defect.ReadBeforeSync => GateDefect.ReadsDoNotWait,
        Defect.RevocationNotAwaited => GateDefect.RevocationsDoNotWait,
        _ => GateDefect.None,
    };

    private bool TryOpenShard(int index, CrashableDisk disk)
    {
        StorageOptions options =
            _context.Settings.Storage with { ShardIndex = index, HasOnlyReplica = Node.Identity.HasOnlyReplica };
        disk.IsCached = () => !_pages.Chance(_context.Settings.Paging.MissChance);
        ShardStore? store = null;
        RecoveryReport? report = null;
        OpenOutcome outcome = OpenOutcome.Opened;
        if (!RunOnDisk(() => outcome = ShardStore.Open(disk, options, Now, out store, out report)))
            return false;
        if (outcome == OpenOutcome.Unreadable)
        {
            _machine.Start(); // the process ends, and a supervisor starts it again
            return false;
        }
        if (outcome != OpenOutcome.Opened)
            throw new InvariantException($"node {Id} cannot open shard {index}: {outcome}: {report!.Refusal}");
        if (_context.Defect == Defect.FlushWatermarkForgotten)
            ForgottenWatermarks.Run(store!, disk, Node.PartitionCount);
        if (_context.Defect is Defect.PromiseNotLogged or Defect.TimestampReused)
            ForgottenWatermarks.ForgetPromises(store!, disk);
        if (_machine.WrittenMarks.Remove(index, out WrittenMark mark))
            report!.WrittenMark = mark;
        Shard? opened = null;
        if (!RunOnDisk(() => opened = Node.OpenShard(index, store!, report!, disk, options)))
        {
            store!.Dispose();
            return false;
        }
        var shard = new ShardHost(this, opened!, disk, DurabilityGate.ModeFor(options), DefectOfGate);
        shard.Shard.Eviction.BytesMax = _context.Settings.Cache.ShardBytes;
        _shards.Add(shard);
        return shard.FlushAtStart();
    }
}
