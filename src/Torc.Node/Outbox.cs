using Torc.Core.Consensus;
using Torc.Core.Maps;
using Torc.Node.Clients.PubSub;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Links;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Storage;

namespace Torc.Node;

/// <summary>A reply for a session, stored as a range of <see cref="Outbox.ReplyBytes"/>.</summary>
public readonly record struct SessionReply(Request Request, int Start, int Length)
{
    public static SessionReply Of(Request request, Range range) =>
        new(request, range.Start.Value, range.End.Value - range.Start.Value);

    /// <summary>Counts the leading replies that belong to the same session.</summary>
    public static int CountSameSession(ReadOnlySpan<SessionReply> replies)
    {
        int count = 1;
        while (count < replies.Length && replies[count].Request.Session == replies[0].Request.Session)
            count++;
        return count;
    }
}

/// <summary>
/// The broker's output for a session: the reply to a request, or a message for a subscriber. It consists of two ranges
/// of <see cref="Outbox.ReplyBytes"/>, so that a published payload is stored once however many patterns match it. A
/// tracking message (<see cref="IsInvalidation"/>) may be addressed to a session instead of a subscriber.
/// </summary>
public readonly record struct Delivery(
    Session Session, Request? ReplyTo, Subscriber? To, Range Head, Range Rest, bool IsInvalidation = false);

/// <summary>
/// This node's Paxos state as a voter on the cluster map, and the number that the host reports back when the state is
/// durable.
/// </summary>
public sealed record Vote(AcceptorState State, ulong Number);

/// <summary>
/// Collects the effects of one turn (the handling of one batch of inputs) of a shard, the broker or the control plane.
/// The host performs them after it has released the lock, so the state machines never do I/O.
/// </summary>
/// <remarks>
/// The host sends <see cref="Immediate"/> frames and <see cref="ReadyReplies"/> at once. <see cref="WhenDurable"/> frames and
/// <see cref="Replies"/> wait until the shard's log is durable past <see cref="RequiredLogOffset"/> (or only written past it, if
/// durability is not <c>always</c>), because a reply must not reveal a record that a power failure or a crash could
/// still lose. Frames to one peer keep their order within each of the two kinds.
/// <para>
/// An outbox has one owner at a time, and the host reuses it after <see cref="Clear"/>. Replies continue at
/// <see cref="Session.Deliver"/>.
/// </para>
/// </remarks>
public sealed class Outbox
{
    private const int RetainedEventBytesMax = 64 * 1024;
    private const int RetainedDeliveriesMax = 16 * 1024;
    private readonly List<ushort> _immediateNodes = [];
    private readonly List<ushort> _gatedNodes = [];
    private PeerBuffer?[] _immediate = [];
    private PeerBuffer?[] _gated = [];

    /// <summary>The log offset after all records that this turn appended or read, or 0 if there were none.</summary>
    public long RequiredLogOffset { get; private set; }

    /// <summary>
    /// Like <see cref="RequiredLogOffset"/>, but only for the request or peer message that is being handled. Between
    /// two such inputs, it covers the whole turn.
    /// </summary>
    internal long InputLogOffset { get; private set; }

    public ByteWriter ReplyBytes { get; } = new(1024);

    public List<SessionReply> Replies { get; } = [];

    /// <summary>
    /// Replies that other nodes coordinated, or whose rows are durable already. They are sent at once whatever else the
    /// turn did.
    /// </summary>
    public List<SessionReply> ReadyReplies { get; } = [];

    /// <summary>The output of a broker turn. It is sent at once, and each session receives it in this order.</summary>
    public List<Delivery> Deliveries { get; } = [];

    /// <summary>
    /// The turn's keyspace notifications for the broker, encoded as <see cref="KeyEventRecord"/>s. They wait for the
    /// log together with <see cref="Replies"/>.
    /// </summary>
    public ByteWriter KeyEvents { get; } = new(16);

    /// <summary>
    /// If set, the shard wants another turn at this monotonic time, which is before its next tick. A missed wake-up
    /// affects only latency, not correctness.
    /// </summary>
    public long? WakeMicros { get; set; }

    /// <summary>The disk reads and background work that the host must start.</summary>
    public List<ColdRead> ColdReads { get; } = [];

    /// <summary>Events for metrics, logs and the simulator's checkers.</summary>
    public List<NodeEvent> Events { get; } = [];

    /// <summary>Nodes with frames in <see cref="Immediate"/>, in order of first use.</summary>
    public IReadOnlyList<ushort> ImmediateNodes => _immediateNodes;

    public IReadOnlyList<ushort> GatedNodes => _gatedNodes; // nodes with frames that wait for the log

    /// <summary>
    /// The cluster map that the shard uses in this turn, or null for the control plane. A message about a partition
    /// carries the epoch at which this map last changed the partition.
    /// </summary>
    public ClusterMap? Map { get; set; }

    /// <summary>If set, the host must make this map durable and then call <c>ControlPlane.OnMapPersisted</c>.</summary>
    public ClusterMap? MapToPersist { get; set; }

    /// <summary>
    /// If set, the host must make this vote durable, after all earlier votes, and then call
    /// <c>ControlPlane.OnVoteSaved</c>.
    /// </summary>
    public Vote? VoteToPersist { get; set; }

    /// <summary>
    /// Links that the host must close, because they are idle, or the peer is no longer a member or knows this node by
    /// a different ID.
    /// </summary>
    public List<ushort> LinksToClose { get; } = [];

    /// <summary>The host must apply these in order, before it sends the turn's frames.</summary>
    public List<(LinkQueue Queue, LinkQueueAction Action)> LinkQueueActions { get; } = [];

    /// <summary>The size of the replies and peer frames so far. The host ends a turn that grows too large.</summary>
    public long Bytes => ReplyBytes.Length + PeerBytes;

    /// <summary>The size of the peer frames, which their buffers add up here.</summary>
    internal long PeerBytes { get; set; }

    public bool HasGated => _gatedNodes.Count > 0 || Replies.Count > 0 || KeyEvents.Length > 0;

    /// <summary>Returns the buffer for messages to a node that are sent at once.</summary>
    public PeerBuffer Immediate(ushort node) => Buffer(ref _immediate, _immediateNodes, node);

    /// <summary>
    /// Returns the buffer for messages to a node that are gated, which means that they wait for the log.
    /// </summary>
    public PeerBuffer WhenDurable(ushort node) => Buffer(ref _gated, _gatedNodes, node);

    public ReadOnlySpan<byte> ImmediateFrames(ushort node) => _immediate[GuestLinks.IndexOf(node)]!.Seal();

    public ReadOnlySpan<byte> GatedFrames(ushort node) => _gated[GuestLinks.IndexOf(node)]!.Seal();

    /// <summary>Makes the replies and gated frames wait until the log is durable up to this offset.</summary>
    public void RequireDurable(long logOffset)
    {
        RequiredLogOffset = Math.Max(RequiredLogOffset, logOffset);
        InputLogOffset = Math.Max(InputLogOffset, logOffset);
    }

    /// <summary>
    /// Starts a new <see cref="InputLogOffset"/>. Pass the result to <see cref="RequireDurable"/> after the input.
    /// </summary>
    internal long BeginInput()
    {
        long outer = InputLogOffset;
        InputLogOffset = 0;
        return outer;
    }

    /// <summary>Appends everything in a later outbox that waits for the log.</summary>
    internal void AddGated(Outbox later)
    {
        RequireDurable(later.RequiredLogOffset);
        KeyEvents.Write(later.KeyEvents.Written);
        foreach (ushort node in later.GatedNodes)
        {
            WhenDurable(node).AddFrames(later.GatedFrames(node));
            WhenDurable(node).ShrinkAfterUse();
        }
        foreach (SessionReply reply in later.Replies)
        {
            Replies.Add(reply with { Start = ReplyBytes.Length });
            ReplyBytes.Write(later.ReplyBytes.Written.Slice(reply.Start, reply.Length));
        }
    }

    internal void WakeBy(long micros) => WakeMicros = Math.Min(micros, WakeMicros ?? micros);

    public void Clear()
    {
        foreach (ushort node in _immediateNodes)
            _immediate[GuestLinks.IndexOf(node)]!.Clear();
        foreach (ushort node in _gatedNodes)
            _gated[GuestLinks.IndexOf(node)]!.Clear();
        _immediateNodes.Clear();
        _gatedNodes.Clear();
        RequiredLogOffset = 0;
        InputLogOffset = 0;
        WakeMicros = null;
        PeerBytes = 0;
        ReplyBytes.Clear();
        Replies.Clear();
        ReadyReplies.Clear();
        Deliveries.Clear();
        if (Deliveries.Capacity > RetainedDeliveriesMax)
            Deliveries.Capacity = 0;
        KeyEvents.ClearAndTrim(RetainedEventBytesMax);
        ColdReads.Clear();
        Events.Clear();
        Map = null;
        MapToPersist = null;
        LinksToClose.Clear();
        LinkQueueActions.Clear();
        VoteToPersist = null;
    }

    private PeerBuffer Buffer(ref PeerBuffer?[] buffers, List<ushort> nodes, ushort node)
    {
        int index = GuestLinks.IndexOf(node); // also covers guests, the linked nodes that are not members
        if (index >= buffers.Length)
            Array.Resize(ref buffers, index + 1);
        PeerBuffer buffer = buffers[index] ??= new PeerBuffer(this);
        // An earlier caller may have left the buffer empty, and a node that is listed twice gets its frames twice.
        if (buffer.IsEmpty && !nodes.Contains(node))
            nodes.Add(node);
        return buffer;
    }
}
