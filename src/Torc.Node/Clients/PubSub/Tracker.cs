// Cluster-wide CLIENT TRACKING: notifies a client when a key that it has cached may have changed.
//
//   a client reads a key       WasRead -> this broker records the read when the reply is sent (TrackedReads)
//   a replica stores the key   Stored  -> that node's broker -> a Publication to each node with tracking clients
//                                      -> "invalidate" to the clients that have read the key
//
// Every node reports every row that it stores, whether it comes from a client's write, late replication or a repair.
// Whichever replicas answered a read, each of them therefore reports when it stores something newer, and no client
// keeps a stale value forever. Reporting each write only once, when it is acknowledged, would miss the writes that
// reach a replica later, such as one that timed out or whose coordinator died.
//
// The first report of a change removes the key's readers from the table, so they are notified once. BCAST and NOLOOP
// clients stay registered, so the reports are combined for them first (ReplicaReports).
//
// A key may change between a read and its reply. The node therefore numbers all changes (ChangeNumbers). Each read
// carries the latest number from before its command started, and the client is notified at once if the key has changed
// since.
//
// Clients must invalidate their whole cache after FLUSHDB, and whenever messages between nodes may have been lost: when
// a link breaks, when a node learns late that it has to report, or when a node has fallen behind.

using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Torc.Core.Maps;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.PubSub;

/// <summary>The part of the broker that serves tracking clients.</summary>
internal sealed class Tracker
{
    /// <summary>In place of a read's change number, makes the reader empty its cache.</summary>
    public const long AnyKeyIsOutdated = long.MinValue;

    private const int ReportBytes = sizeof(ulong) + sizeof(long);

    /// <summary>
    /// A FLUSHDB arrives as many events. Clients are notified once the events stop, or after this many ticks.
    /// </summary>
    private const int FlushTicksMax = 10;

    /// <summary>
    /// The name of an internal pub/sub channel. A node announces a subscription to it to make the other nodes report
    /// their writes, and they acknowledge the announcement by its sequence number.
    /// </summary>
    private static readonly byte[] TopicName =
        Encoding.ASCII.GetBytes(((int)KeyEventKinds.Stored).ToString(CultureInfo.InvariantCulture));

    private readonly TorcNode _node;
    private readonly Broker _broker;
    private readonly Announcements _announcements;
    // Indexed by client ID. It includes clients whose tracking is not confirmed yet.
    private readonly Dictionary<long, Subscriber> _clients = [];
    private readonly TrackingTable _table;
    private readonly TrackedPrefixes _prefixes;
    private readonly List<long> _readers = [];
    private readonly HashSet<long> _noLoopClients = [];
    private readonly ReplicaReports _reports;
    private readonly LastChanges _reported = new(), _combined = new();
    private Topic? _topic; // null while there are no tracking clients
    private long _flushed; // the change number of the last full invalidation
    // _hasFlushed: a local flush has yet to be reported to other nodes. _mayFlushMore: a full invalidation was
    // requested since the last tick, so more may follow.
    private bool _mustAnnounce, _hasFlushed, _mustInvalidateAll, _mayFlushMore;
    private int _flushTicks;
    private ulong _trackingAnnouncementNumber; // the announcement that asked other nodes to report writes
    private int _wanted;
    private TrackingCounts _counts = TrackingCounts.None;

    public Tracker(TorcNode node, Broker broker, Announcements announcements)
    {
        (_node, _broker, _announcements) = (node, broker, announcements);
        // The incarnation is new at each start of the node, and serves as a hash seed.
        _table = new TrackingTable(node.Identity.Incarnation, _clients.ContainsKey);
        _prefixes = new TrackedPrefixes(node.Identity.Incarnation);
        _reports = new ReplicaReports(node, OnCombined);
    }

    /// <summary>Which readers of a key to notify.</summary>
    private enum Readers
    {
        All,
        WithoutNoLoop,
        WithNoLoop,
    }

    public ChangeNumbers Numbers { get; } = new();

    /// <summary>The events that this node's shards must report for its own tracking clients. Thread-safe.</summary>
    public KeyEventKinds WantedEvents => (KeyEventKinds)Volatile.Read(ref _wanted);

    /// <summary>The current statistics. Thread-safe.</summary>
    public TrackingCounts Counts => Volatile.Read(ref _counts);

    /// <summary>Starts CLIENT TRACKING ON by asking the other nodes to report their writes.</summary>
    public void Begin(Subscriber client)
    {
        _clients[client.Session.Id] = client;
        if (_topic is not null)
            return;
        _topic = _broker.Topics.Of(TopicKind.KeyEvents).FindOrAdd(TopicName);
        // Tracking counts as one pending subscriber, so that the topic is announced.
        _topic.PendingCount++;
        _announcements.MarkChanged(_topic);
        _mustAnnounce = true;
        Volatile.Write(ref _wanted, (int)KeyEventKinds.Stored);
    }

    /// <summary>
    /// Completes CLIENT TRACKING ON after the other nodes have acknowledged. From now on, the client may cache the keys
    /// that it reads.
    /// </summary>
    public void Confirm(Subscriber client, Tracking tracking)
    {
        foreach (byte[] prefix in tracking.Prefixes)
            _prefixes.Add(client, prefix);
        if (tracking.NoLoop)
        {
            _noLoopClients.Add(client.Session.Id);
        }
        else if (_noLoopClients.Contains(client.Session.Id))
        {
            _reports.PassOnAll(); // the client would no longer be among those who wait for them
            _noLoopClients.Remove(client.Session.Id);
        }
        client.Tracking = tracking with { StartChangeNumber = client.Tracking?.StartChangeNumber ?? Numbers.Next() };
    }

    /// <summary>Stops tracking for a client, after CLIENT TRACKING OFF or a disconnect.</summary>
    public void End(Subscriber client)
    {
        client.Tracking = null;
        if (!_clients.Remove(client.Session.Id))
            return;
        _prefixes.Remove(client);
        _noLoopClients.Remove(client.Session.Id);
        if (_clients.Count > 0)
            return;
        _table.Clear();
        _reports.Clear();
        _topic!.PendingCount--;
        _announcements.MarkChanged(_topic);
        _topic = null;
        Volatile.Write(ref _wanted, 0);
    }

    /// <summary>Returns the clients that track prefixes.</summary>
    public Subscriber[] BroadcastClients() =>
        [.. _clients.Values.Where(static client => client.Tracking is { IsBroadcast: true })];

    /// <summary>Handles a read, write or flush on this node.</summary>
    public void Handle(in KeyEventRecord keyEvent)
    {
        switch (keyEvent.EventCode)
        {
            case KeyEventRecord.WasRead:
                OnRead(keyEvent);
                break;
            case KeyEventRecord.Stored:
                OnStoredHere(keyEvent);
                break;
            default:
                _hasFlushed = true;
                InvalidateAll();
                break;
        }
    }

    /// <summary>Handles a write or flush that another node has reported.</summary>
    public void Handle(ushort from, in PublicationMessage stored)
    {
        if (stored.Payload.Length is not (0 or ReportBytes))
        {
            InvalidateAll();
            return;
        }
        var report = new ByteReader(stored.Payload);
        (ulong changeId, long author) = stored.Payload.IsEmpty ? default : (report.ReadUInt64(), report.ReadInt64());
        OnReported(from, stored.Channel, changeId, author, Numbers.Next());
    }

    /// <summary>
    /// Schedules the invalidation of every client's entire cache, after a flush or when reports from another node may
    /// have been lost.
    /// </summary>
    public void InvalidateAll()
    {
        if (_topic is null)
            return;
        _table.Clear();
        _reports.Clear();
        _flushed = Numbers.Next();
        _mustInvalidateAll = _mayFlushMore = true;
    }

    /// <summary>Makes a lagging node, for which reports were dropped, invalidate all its clients' caches.</summary>
    public void OnMessagesDropped(ushort node)
    {
        if (NodesToNotify.Any(remote => remote.Node == node))
            WriteFlush(node);
    }

    /// <summary>
    /// Called when a node's last acknowledged announcement number advances. If the node has only now learned that it
    /// must report writes, its earlier writes went unreported, so all caches are invalidated.
    /// </summary>
    public void OnAcknowledged(ulong before, ulong now)
    {
        if (_topic is not null && !_mustAnnounce && before < _trackingAnnouncementNumber && now >= _trackingAnnouncementNumber)
            InvalidateAll();
    }

    public void Tick()
    {
        _reports.Tick(_broker.Now);
        if (_mustInvalidateAll && (!_mayFlushMore || ++_flushTicks >= FlushTicksMax))
        {
            _mustInvalidateAll = false;
            _flushTicks = 0;
            Range allKeys = WriteNull();
            foreach (Subscriber client in _clients.Values)
            {
                if (client.Tracking?.StartChangeNumber < _flushed)
                    Invalidate(client, allKeys);
            }
        }
        _mayFlushMore = false;
    }

    /// <summary>
    /// Sends the batched invalidations and enforces the key limit. The broker calls this after each batch of inputs,
    /// following <see cref="Announcements.Send"/>.
    /// </summary>
    public void EndTurn()
    {
        if (_mustAnnounce)
            _trackingAnnouncementNumber = _announcements.Number;
        _mustAnnounce = false;
        if (_hasFlushed)
        {
            foreach ((ushort node, _) in NodesToNotify)
                WriteFlush(node);
        }
        _hasFlushed = false;
        _prefixes.Drain(InvalidatePrefix);
        int keysMax = _node.Options.TrackedKeysMax;
        while (keysMax > 0 && _table.Keys > keysMax)
            InvalidateReaders(_table.PickKeyToEvict(), Readers.All, author: 0);
        var counts = new TrackingCounts(_clients.Count, _table.Keys, _table.Items, _prefixes.Count);
        if (counts != _counts)
            Volatile.Write(ref _counts, counts);
    }

    private IReadOnlyList<(ushort Node, int Subscribers)> NodesToNotify =>
        _broker.Topics.Of(TopicKind.KeyEvents).Find(TopicName)?.RemoteSubscribers ?? [];

    private void WriteFlush(ushort node) =>
        PublicationMessage.Write(_broker.Outbox.WhenDurable(node), TopicKind.KeyEvents, default, "*"u8);

    private void OnRead(in KeyEventRecord read)
    {
        if (!_clients.TryGetValue(read.Client, out Subscriber? client) || client.Tracking is not { } tracking)
            return;
        if (read.ChangeNumber == AnyKeyIsOutdated)
        {
            Invalidate(client, WriteNull());
            return;
        }
        long lastChange = (tracking.AwaitsAllReplicas ? _combined : _reported)
            .Of(read.Key, without: tracking.NoLoop ? read.Client : 0);
        if (Math.Max(lastChange, _flushed) > read.ChangeNumber)
        {
            if (!tracking.IsBroadcast || MatchesPrefix(tracking, read.Key))
                Invalidate(client, WriteKey(read.Key));
        }
        else if (!tracking.IsBroadcast)
        {
            _table.Add(read.Key, read.Client);
        }
    }

    private static bool MatchesPrefix(Tracking tracking, ReadOnlySpan<byte> key)
    {
        foreach (byte[] prefix in tracking.Prefixes)
        {
            if (key.StartsWith(prefix))
                return true;
        }
        return false;
    }

    private void OnStoredHere(in KeyEventRecord stored)
    {
        ushort self = _node.View.Self;
        Span<byte> report = stackalloc byte[ReportBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(report, stored.ChangeId);
        bool hasReport = _node.View.Map?.Level >= ClusterLevel.ChangeAuthors;
        long writer = stored.Client > 0 && _reports.ReachesMajorityOf(stored.Key) ? stored.Client : 0;
        foreach ((ushort node, _) in NodesToNotify)
        {
            long author = Writers.ClientAt(node, writer, self);
            BinaryPrimitives.WriteInt64LittleEndian(report[sizeof(ulong)..], author);
            PublicationMessage.Write(
                _broker.Outbox.WhenDurable(node), TopicKind.KeyEvents, stored.Key, hasReport ? report : default);
        }
        OnReported(self, stored.Key, stored.ChangeId, Writers.ClientAt(self, writer, self), stored.ChangeNumber);
    }

    private void OnReported(ushort from, ReadOnlySpan<byte> key, ulong changeId, long author, long number)
    {
        if (_topic is null)
            return;
        _reported.Add(key, number, author: 0);
        InvalidateReaders(key, Readers.WithoutNoLoop, author: 0);
        if (_noLoopClients.Count > 0 || _prefixes.Covers(key))
            _reports.Add(from, key, changeId, author, number, _broker.Now);
        else
            _combined.Add(key, number, author: 0); // a transaction that has read the key may yet turn on either mode
    }

    private void OnCombined(ReadOnlySpan<byte> key, long author, long number)
    {
        if (_clients.GetValueOrDefault(author) is { MayMissOwnWrites: true })
            author = 0;
        _combined.Add(key, number, author);
        _prefixes.OnChanged(key, author);
        if (_noLoopClients.Count > 0)
            InvalidateReaders(key, Readers.WithNoLoop, author);
    }

    /// <summary>
    /// Invalidates a key for the clients that have read it. A NOLOOP client that wrote the key is not notified, but
    /// stays registered for the next change, because it may have cached the value that it wrote.
    /// </summary>
    private void InvalidateReaders(ReadOnlySpan<byte> key, Readers which, long author)
    {
        _readers.Clear();
        _readers.AddRange(_table.Take(key));
        if (_readers.Count == 0)
            return;
        Range written = WriteKey(key);
        foreach (long reader in _readers)
        {
            if (!_clients.TryGetValue(reader, out Subscriber? client) || client.Tracking is not { IsBroadcast: false } tracking)
                continue;
            if (which == (tracking.NoLoop ? Readers.WithoutNoLoop : Readers.WithNoLoop)
                || (tracking.NoLoop && reader == author))
                _table.Add(key, reader);
            else
                Invalidate(client, written);
        }
    }

    private void InvalidatePrefix(IReadOnlyCollection<Subscriber> clients, Dictionary<byte[], long> changed)
    {
        Range all = WriteKeys(changed, without: 0);
        foreach (Subscriber client in clients)
        {
            bool omitsOwnWrites = client.Tracking!.NoLoop && changed.ContainsValue(client.Session.Id);
            Range keys = omitsOwnWrites ? WriteKeys(changed, client.Session.Id) : all;
            if (!keys.Start.Equals(keys.End))
                Invalidate(client, keys);
        }
    }

    private void Invalidate(Subscriber client, Range keys)
    {
        if (client.Tracking is not { } tracking)
            return;
        if (tracking.Redirect == 0)
        {
            Send(client.Session, client, "invalidate"u8, keys);
        }
        else if (_node.Host.FindSession(tracking.Redirect) is { } other)
        {
            Send(other, null, "invalidate"u8, keys);
        }
        else
        {
            client.Tracking = tracking with { IsRedirectBroken = true };
            int start = _broker.Outbox.ReplyBytes.Length;
            _broker.Outbox.ReplyBytes.Integer(tracking.Redirect);
            Send(client.Session, client, "tracking-redir-broken"u8, start.._broker.Outbox.ReplyBytes.Length);
        }
    }

    private void Send(Session to, Subscriber? subscriber, ReadOnlySpan<byte> kind, Range rest)
    {
        ByteWriter bytes = _broker.Outbox.ReplyBytes;
        int start = bytes.Length;
        bytes.PushHeader(2, RespProtocol.Resp3);
        bytes.Bulk(kind);
        _broker.Outbox.Deliveries.Add(new Delivery(to, null, subscriber, start..bytes.Length, rest, IsInvalidation: true));
    }

    private Range WriteNull()
    {
        int start = _broker.Outbox.ReplyBytes.Length;
        _broker.Outbox.ReplyBytes.Null(RespProtocol.Resp3);
        return start.._broker.Outbox.ReplyBytes.Length;
    }

    private Range WriteKey(ReadOnlySpan<byte> key)
    {
        ByteWriter bytes = _broker.Outbox.ReplyBytes;
        int start = bytes.Length;
        bytes.ArrayHeader(1);
        bytes.Bulk(key);
        return start..bytes.Length;
    }

    /// <summary>
    /// Writes the changed keys, except those written by the client <paramref name="without"/>. Returns an empty range
    /// if no keys remain.
    /// </summary>
    private Range WriteKeys(Dictionary<byte[], long> changed, long without)
    {
        ByteWriter bytes = _broker.Outbox.ReplyBytes;
        int start = bytes.Length;
        int count = without == 0 ? changed.Count : changed.Count(change => change.Value != without);
        if (count == 0)
            return start..start;
        bytes.ArrayHeader(count);
        foreach ((byte[] key, long author) in changed)
        {
            if (without == 0 || author != without)
                bytes.Bulk(key);
        }
        return start..bytes.Length;
    }
}
