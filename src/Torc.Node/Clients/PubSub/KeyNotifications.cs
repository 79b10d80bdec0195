using System.Globalization;
using System.Text;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Notifications;

namespace Torc.Node.Clients.PubSub;

/// <summary>
/// Publishes keyspace notifications as Redis does. Any node may coordinate a key, and users should not need to know
/// which, so setting <c>notify-keyspace-events</c> on one node enables the notifications on all. The node announces its
/// setting to the others as a <see cref="Topic"/>.
/// </summary>
internal sealed class KeyNotifications(TorcNode node, Topics topics, Announcements announcements)
{
    private readonly ByteWriter _channel = new();
    private Topic? _own; // announces this node's setting; null while the setting is empty
    private KeyEventKinds _asked;
    private int _elsewhere;

    /// <summary>The kinds of events that are enabled on any node. Thread-safe.</summary>
    public KeyEventKinds Wanted => node.Options.KeyEvents | (KeyEventKinds)Volatile.Read(ref _elsewhere);

    /// <summary>Announces the setting if it has changed. The broker calls this before each batch of inputs.</summary>
    public void Refresh()
    {
        if (node.Options.KeyEvents == _asked)
            return;
        _asked = node.Options.KeyEvents;
        if (_own is not null)
        {
            _own.PendingCount--;
            announcements.Note(_own);
        }
        _own = null;
        if (_asked == KeyEventKinds.None)
            return;
        _own = topics.Of(TopicKind.KeyEvents).FindOrAdd(Encoding.ASCII.GetBytes(((int)_asked).ToString(CultureInfo.InvariantCulture)));
        _own.PendingCount++;
        announcements.Note(_own);
    }

    /// <summary>
    /// Recomputes the kinds of events that other nodes have enabled, after their announcements changed.
    /// </summary>
    public void OnInterest()
    {
        int wanted = 0;
        foreach (Topic topic in topics.Of(TopicKind.KeyEvents).All)
        {
            if (topic.RemoteSubscribers.Count > 0 && int.TryParse(topic.Name, CultureInfo.InvariantCulture, out int kinds))
                wanted |= kinds;
        }
        Volatile.Write(ref _elsewhere, wanted);
    }

    /// <summary>
    /// Builds the channel name and payload of an event's keyspace or keyevent notification. Returns false if that form
    /// of notification is disabled.
    /// </summary>
    public bool TryName(in KeyEventRecord happened, KeyEventKinds channel, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> payload)
    {
        bool isByKey = channel == KeyEventKinds.ToKeys;
        ReadOnlySpan<byte> said = KeyEvents.NameOf(happened.Number);
        _channel.Clear();
        _channel.Write(isByKey ? "__keyspace@"u8 : "__keyevent@"u8);
        Span<byte> digits = stackalloc byte[3];
        happened.Keyspace.TryFormat(digits, out int length, default, CultureInfo.InvariantCulture);
        _channel.Write(digits[..length]);
        _channel.Write("__:"u8);
        _channel.Write(isByKey ? happened.Key : said);
        name = _channel.Written;
        payload = isByKey ? said : happened.Key;
        return (Wanted & channel) != 0;
    }
}
