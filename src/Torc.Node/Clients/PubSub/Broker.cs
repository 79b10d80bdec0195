// Cluster-wide publish and subscribe. The broker is a state machine that runs in turns, each of which handles a batch
// of inputs: requests from client sessions, and messages from other nodes' brokers. It writes its replies and its
// messages for subscribers and peers to an Outbox, which is sent after the turn.
//
//   PUBLISH at node 1 -> the subscribers at node 1
//                     -> a Publication to each node that has announced subscribers (Announcements) -> its subscribers
//
// Each node has a single broker, and each pair of nodes a single link, so every subscriber receives one connection's
// publications in the order in which they were published.
//
// A publication is sent once and never stored. As in Redis, a subscriber misses it if it is disconnected or a link
// breaks.

using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.PubSub;

public sealed class Broker
{
    /// <summary>A subscription is confirmed after this time even if a live node has not acknowledged it.</summary>
    private const int ConfirmWithinMs = 1_000;

    /// <summary>
    /// The maximum total size of the channel names and patterns that one connection may subscribe to.
    /// </summary>
    internal const long NameBytesMax = 64 << 20;

    /// <summary>
    /// A SUBSCRIBE or CLIENT TRACKING ON that is waiting for other nodes to acknowledge the announcement with the given
    /// Number. Its topics (channels or patterns) already count it, but it receives no messages yet.
    /// </summary>
    private readonly record struct Entry(
        Request Request, Subscriber Subscriber, Topic[] Topics,
        ulong Number = 0, long DeadlineMicros = 0, Tracking? Tracking = null)
    {
        public EarlyMessages Early { get; } = new(); // messages that arrive before the confirmation
    }

    private readonly TorcNode _node;
    private readonly Topics _topics;
    private readonly Announcements _announcements;
    private readonly ShardChannelMoves _moves; // unsubscribes cluster clients when a channel's slot moves
    private readonly KeyNotifications _notifications;
    private readonly Tracker _tracker;
    private readonly Revocations _revocations; // disconnects clients that have lost ACL permissions
    private readonly SubscriptionMemory _memory = new();
    private readonly Queue<Entry> _entries = new();
    private readonly List<Entry> _newEntries = []; // added in this turn
    private readonly List<Topic> _matches = [];
    private readonly List<ushort> _nodes = [];
    private readonly int[] _localTopicCounts = new int[3]; // topics with subscribers of this node, by kind
    private int _replyStart;
    private bool _isEarlyBufferFull;

    internal Broker(TorcNode node)
    {
        _node = node;
        _topics = new Topics(node.Identity.Incarnation); // a hash seed that is new at each start
        _announcements = new Announcements(_topics);
        _moves = new ShardChannelMoves(node, this);
        _notifications = new KeyNotifications(node, _topics, _announcements);
        Monitors = new Monitors(this);
        _tracker = new Tracker(node, this, _announcements);
        _revocations = new Revocations(node, this, _tracker);
    }

    internal Topics Topics => _topics;

    internal Revocations Revocations => _revocations;

    /// <summary>
    /// Whether this node has announced any subscribers, so that other nodes need a link to it. Thread-safe.
    /// </summary>
    internal bool HasAnnouncedTopics => _announcements.HasTopics;

    internal Monitors Monitors { get; }

    internal Instant Now { get; private set; }

    internal Outbox Outbox { get; private set; } = null!;

    /// <summary>Returns the number of topics of a kind that have local subscribers. Thread-safe.</summary>
    public int CountOf(TopicKind kind) => Volatile.Read(ref _localTopicCounts[(int)kind]);

    /// <summary>The kinds of key events that shards must report. Thread-safe.</summary>
    internal KeyEventKinds WantedEvents => _notifications.Wanted | _tracker.WantedEvents;

    /// <summary>The sequence numbers of key changes, for CLIENT TRACKING. Thread-safe.</summary>
    internal ChangeNumbers Changes => _tracker.Numbers;

    /// <summary>The CLIENT TRACKING statistics. Thread-safe.</summary>
    public TrackingCounts TrackingStatistics => _tracker.Counts;

    public void BeginTurn(Instant now, Outbox outbox)
    {
        Now = now;
        Outbox = outbox;
        _notifications.Refresh();
        _revocations.Refresh();
    }

    /// <summary>
    /// Announces subscription changes to other nodes, and confirms the subscriptions that they have acknowledged.
    /// </summary>
    public void EndTurn()
    {
        ulong announced = _announcements.Number;
        _announcements.Send(_node.View, Outbox);
        if (_announcements.Number != announced)
            // starts timing the acknowledgments, to detect unresponsive peers
            _node.Control.Stalls.OnTurnEnded(Outbox, Now);
        _tracker.EndTurn();
        foreach (Entry entry in _newEntries)
            _entries.Enqueue(entry with
            {
                Number = _announcements.Number,
                DeadlineMicros = Now.MonotonicMicros + ConfirmWithinMs * Instant.MicrosPerMs
            });
        _newEntries.Clear();
        while (_entries.TryPeek(out Entry first) && (Now.MonotonicMicros >= first.DeadlineMicros || _isEarlyBufferFull
            || _announcements.IsAcknowledged(first.Number, _node.View, _node.Control.ClosingLinks)))
            Confirm(_entries.Dequeue());
        _isEarlyBufferFull = false;
        _topics.Receivers.EndTurn(_topics.Of(TopicKind.Pattern));
    }

    /// <summary>Runs a request from a client of this node.</summary>
    public void Execute(Request request) => request.Spec.OnBroker!(this, request);

    /// <summary>
    /// Removes a subscriber whose connection was closed or reset. Its earlier requests have already run.
    /// </summary>
    public void Leave(Subscriber subscriber)
    {
        subscriber.HasLeft = true;
        Monitors.Leave(subscriber);
        _tracker.End(subscriber);
        foreach (Topic topic in subscriber.Topics.ToArray())
            RemoveSubscription(subscriber, topic);
    }

    /// <summary>
    /// Processes the <see cref="KeyEventRecord"/>s that this node's shards and sessions have reported.
    /// </summary>
    public void OnKeyEvents(ReadOnlySpan<byte> records)
    {
        for (var reader = new ByteReader(records); reader.Remaining > 0;)
        {
            var keyEvent = KeyEventRecord.Read(ref reader);
            if (keyEvent.IsTrackingEvent)
            {
                _tracker.Handle(keyEvent);
                continue;
            }
            if (keyEvent.EventCode == KeyEventRecord.ForMonitors)
            {
                Monitors.Show(keyEvent.Keyspace, keyEvent.Key);
                continue;
            }
            PublishKeyEvent(keyEvent, KeyEventKinds.KeyspaceChannel);
            PublishKeyEvent(keyEvent, KeyEventKinds.KeyeventChannel);
        }
    }

    public void OnLinkUp(ushort node)
    {
        Forget(node);
        _announcements.LinkUp(node);
    }

    public void OnLinkDown(ushort node)
    {
        Forget(node);
        _announcements.LinkDown(node);
        _tracker.InvalidateAll();
    }

    /// <summary>Called when a lagging node, for which publications were dropped, accepts messages again.</summary>
    public void OnMessagesDropped(ushort node) => _tracker.OnMessagesDropped(node);

    public void OnPeerMessage(ushort from, in PeerMessage message)
    {
        if (_node.View.IsFenced(from)) // the sender was removed from the cluster
            return;
        bool isValid = message.Kind switch
        {
            PeerMessageKind.Interest => TryInterest(from, message),
            PeerMessageKind.InterestAck => TryAcknowledgment(from, message),
            PeerMessageKind.Publication => TryPublication(from, message),
            _ => false,
        };
        if (!isValid)
            Outbox.Events.Add(new NodeEvent(
                NodeEventKind.PeerRefused, Node: from,
                Detail: $"malformed message {(byte)message.Kind} for the broker"));
    }

    /// <summary>To be called every <see cref="NodeOptions.TickIntervalMs"/>.</summary>
    public void Tick()
    {
        _node.MasterChanges.Tick(Now);
        _moves.Tick();
        _tracker.Tick();
    }

    /// <summary>
    /// Handles SUBSCRIBE and its variants. <see cref="EndTurn"/> confirms the subscription once the other nodes have
    /// acknowledged it.
    /// </summary>
    internal void Subscribe(Request request, TopicKind kind)
    {
        if (SubscriberOf(request) is not { } subscriber)
            return;
        var added = new List<Topic>();
        long bytes = subscriber.NameBytes;
        for (int i = 1; i < request.Arguments.Count; i++)
            bytes += request.Arguments[i].Length;
        if (bytes > NameBytesMax)
        {
            BeginReply().Error(
                $"ERR this connection's channel names and patterns would total {bytes} bytes, "
                + $"and the limit is {NameBytesMax}; unsubscribe from some, or use another connection");
            EndReply(request);
            return;
        }
        if (!_memory.Fits(BytesOfNewNames(request, kind, subscriber), _node.Options.MaxMemoryBytes))
        {
            BeginReply().Error(CommandErrors.MemoryFull);
            EndReply(request);
            return;
        }
        for (int i = 1; i < request.Arguments.Count; i++)
        {
            Topic topic = _topics.Of(kind).FindOrAdd(request.Arguments[i]);
            if (topic.Subscribers.Contains(subscriber))
                continue;
            _memory.Add(topic);
            topic.PendingCount++;
            added.Add(topic);
            _announcements.MarkChanged(topic);
        }
        _newEntries.Add(new Entry(request, subscriber, [.. added]));
    }

    private long BytesOfNewNames(Request request, TopicKind kind, Subscriber subscriber)
    {
        long bytes = 0;
        for (int i = 1; i < request.Arguments.Count; i++)
        {
            if (_topics.Of(kind).Find(request.Arguments[i])?.Subscribers.Contains(subscriber) != true)
                bytes += SubscriptionMemory.BytesOf(request.Arguments[i]);
        }
        return bytes;
    }

    /// <summary>
    /// Handles CLIENT TRACKING, whose options are already validated. Like a subscription, ON is confirmed once the
    /// other nodes have acknowledged it.
    /// </summary>
    /// <param name="request">The command.</param>
    /// <param name="tracking">The new options, or null to turn tracking off.</param>
    internal void Track(Request request, Tracking? tracking)
    {
        if (SubscriberOf(request) is not { } subscriber)
            return;
        if (tracking is not null)
        {
            _tracker.Begin(subscriber);
            _newEntries.Add(new Entry(request, subscriber, [], Tracking: tracking));
            return;
        }
        _tracker.End(subscriber);
        BeginReply().Ok();
        EndReply(request);
    }

    /// <summary>
    /// Handles UNSUBSCRIBE and its variants. Without arguments, it ends all subscriptions of the given kind.
    /// </summary>
    internal void Unsubscribe(Request request, TopicKind kind)
    {
        if (SubscriberOf(request) is not { } subscriber)
            return;
        ByteWriter reply = BeginReply();
        for (int i = 1; i < request.Arguments.Count; i++)
        {
            if (_topics.Of(kind).Find(request.Arguments[i]) is { } topic)
                RemoveSubscription(subscriber, topic);
            Confirmations.Unsubscribed(reply, kind, request.Arguments[i], subscriber.CountFor(kind), request.Protocol);
        }
        if (request.Arguments.Count == 1)
        {
            foreach (Topic topic in subscriber.TopicsOf(kind).ToArray())
            {
                RemoveSubscription(subscriber, topic);
                Confirmations.Unsubscribed(reply, kind, topic.Name, subscriber.CountFor(kind), request.Protocol);
            }
            if (reply.Length == _replyStart)
                Confirmations.NotSubscribed(reply, kind, subscriber.CountFor(kind), request.Protocol);
        }
        EndReply(request);
    }

    /// <summary>Handles PUBLISH and SPUBLISH. The reply is the number of receivers that this node knows of.</summary>
    internal void Publish(Request request, TopicKind kind)
    {
        ReadOnlySpan<byte> channel = request.Arguments[1], payload = request.Arguments[2];
        _topics.Match(kind, channel, _matches);
        int receivers = 0;
        foreach (Topic topic in _matches)
            receivers += topic.ReceiverCount;
        BeginReply().Integer(receivers);
        EndReply(request);
        FanOut(kind, channel, payload);
    }

    /// <summary>Returns the buffer for the reply to a request. <see cref="EndReply"/> sends the reply.</summary>
    internal ByteWriter BeginReply()
    {
        _replyStart = Outbox.ReplyBytes.Length;
        return Outbox.ReplyBytes;
    }

    internal void EndReply(Request request) =>
        Outbox.Deliveries.Add(new Delivery(request.Session!, request, null, _replyStart..Outbox.ReplyBytes.Length, default));

    /// <summary>Ends one subscription of a connection, if there is one.</summary>
    internal void RemoveSubscription(Subscriber subscriber, Topic topic)
    {
        if (!topic.Subscribers.Remove(subscriber))
            return;
        subscriber.Remove(topic);
        _memory.Remove(topic);
        _topics.Receivers.OnChanged(topic);
        if (topic.Subscribers.Count == 0)
            _localTopicCounts[(int)topic.Kind]--;
        _announcements.MarkChanged(topic);
    }

    /// <summary>
    /// Queues a message that a subscriber receives between its replies. It is encoded as a RESP3 push, which the
    /// session converts for RESP2 clients.
    /// </summary>
    internal void Push(Subscriber to, Range head, Range rest = default) =>
        Outbox.Deliveries.Add(new Delivery(to.Session, null, to, head, rest));

    /// <summary>
    /// Returns the subscriber that sent a request, or null if its connection has closed and needs no reply.
    /// </summary>
    internal static Subscriber? SubscriberOf(Request request) => request.Session!.Broker.Subscriber;

    private void Forget(ushort node)
    {
        _topics.Forget(node);
        _notifications.OnRemoteTopicsChanged();
    }

    private void Confirm(in Entry entry)
    {
        (Request request, Subscriber subscriber) = (entry.Request, entry.Subscriber);
        foreach (Topic topic in entry.Topics)
        {
            topic.PendingCount--;
            _memory.Remove(topic);
            _announcements.MarkChanged(topic);
        }
        if (subscriber.HasLeft)
            return;
        if (entry.Tracking is { } tracking)
        {
            _tracker.Confirm(subscriber, tracking);
            BeginReply().Ok();
            EndReply(request);
            return;
        }
        TopicKind kind = request.Spec.Channels!.Value.Kind;
        ByteWriter reply = BeginReply();
        for (int i = 1; i < request.Arguments.Count; i++)
        {
            Topic topic = _topics.Of(kind).FindOrAdd(request.Arguments[i]);
            if (topic.Subscribers.Add(subscriber))
            {
                _localTopicCounts[(int)kind] += topic.Subscribers.Count == 1 ? 1 : 0;
                subscriber.Add(topic);
                _memory.Add(topic);
                _topics.Receivers.OnChanged(topic);
            }
            Confirmations.Subscribed(reply, kind, request.Arguments[i], subscriber.CountFor(kind), request.Protocol);
        }
        EndReply(request);
        _revocations.CloseIfUnauthorized(subscriber, entry.Topics);
        entry.Early.Push(this, subscriber);
    }

    private void PublishKeyEvent(in KeyEventRecord keyEvent, KeyEventKinds channel)
    {
        if (!_notifications.TryFormat(keyEvent, channel, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> payload))
            return;
        _topics.Match(TopicKind.Channel, name, _matches);
        FanOut(TopicKind.Channel, name, payload);
    }

    /// <summary>Sends a publication to the local and remote subscribers of <see cref="_matches"/>.</summary>
    private void FanOut(TopicKind kind, ReadOnlySpan<byte> channel, ReadOnlySpan<byte> payload)
    {
        Deliver(channel, payload);
        _nodes.Clear();
        foreach (Topic topic in _matches)
        {
            foreach ((ushort node, _) in topic.RemoteSubscribers)
            {
                if (_nodes.Contains(node))
                    continue;
                _nodes.Add(node);
                PublicationMessage.Write(Outbox.WhenDurable(node), kind, channel, payload);
            }
        }
    }

    private void Deliver(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> payload)
    {
        Range rest = default;
        foreach (Topic topic in _matches)
        {
            if (topic.Subscribers.Count == 0)
                continue;
            int start = Outbox.ReplyBytes.Length;
            if (rest.Equals(default))
            {
                Confirmations.EndMessage(Outbox.ReplyBytes, channel, payload);
                rest = start..Outbox.ReplyBytes.Length;
                start = Outbox.ReplyBytes.Length;
            }
            Confirmations.BeginMessage(Outbox.ReplyBytes, topic);
            Range head = start..Outbox.ReplyBytes.Length;
            foreach (Subscriber subscriber in topic.Subscribers)
            {
                if (_revocations.MayReceive(subscriber, topic, channel))
                    Push(subscriber, head, rest);
            }
        }
    }

    private bool TryPublication(ushort from, in PeerMessage message)
    {
        if (!PublicationMessage.TryRead(message.Body, out PublicationMessage publication))
            return false;
        if (publication.Kind == TopicKind.KeyEvents)
        {
            _tracker.Handle(from, publication);
            return true;
        }
        _topics.Match(publication.Kind, publication.Channel, _matches);
        Deliver(publication.Channel, publication.Payload);
        foreach (Topic topic in _matches)
        {
            if (topic.PendingCount > 0)
                BufferEarly(from, topic, publication.Channel.ToArray(), publication.Payload.ToArray());
        }
        return true;
    }

    /// <summary>
    /// Buffers a message for the unconfirmed subscriptions that the sending node already counts as receivers.
    /// </summary>
    private void BufferEarly(ushort from, Topic topic, byte[] channel, byte[] payload)
    {
        foreach (Entry entry in _entries.Where(entry =>
            entry.Number <= _announcements.AcknowledgedBy(from) && entry.Topics.Contains(topic)))
        {
            entry.Early.Add(topic, channel, payload);
            _isEarlyBufferFull |= entry.Early.AreTooMany;
        }
    }

    /// <summary>Applies a peer's announcement of its subscriber counts. Returns false if it is malformed.</summary>
    private bool TryInterest(ushort from, in PeerMessage message)
    {
        var interest = InterestMessage.Read(message.Body);
        if (interest.IsReset)
            _topics.Forget(from);
        while (interest.TryNext(out TopicKind kind, out ReadOnlySpan<byte> name, out int subscribers))
        {
            Topic topic = _topics.Of(kind).FindOrAdd(name);
            topic.SetRemoteCount(from, subscribers);
            _topics.Receivers.OnChanged(topic);
            _topics.RemoveIfUnused(topic);
        }
        _notifications.OnRemoteTopicsChanged();
        if (interest.IsComplete && interest.Number != InterestMessage.NoAckNeeded)
            new InterestAck(interest.Number).Write(Outbox.Immediate(from));
        return interest.IsComplete;
    }

    private bool TryAcknowledgment(ushort from, in PeerMessage message)
    {
        if (!InterestAck.TryRead(message.Body, out InterestAck heard))
            return false;
        _tracker.OnAcknowledged(_announcements.AcknowledgedBy(from), heard.Number);
        _announcements.OnAcknowledged(from, heard.Number);
        _node.Control.Stalls.OnAnswered(from, Now);
        return true;
    }
}
