using System.Globalization;
using System.Text;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Notifications;

namespace Torc.Node.Clients.PubSub;

/// <summary>
/// Publishes keyspace notifications as Redis does. A write may run on any node, so setting
/// <c>notify-keyspace-events</c> on one node enables the notifications on all. To spread its setting, the node
/// subscribes to an internal <see cref="Topic"/> (channel) named after the setting's value, because subscriptions are
/// announced to all nodes.
/// </summary>
internal sealed class KeyNotifications(TorcNode node, Topics topics, Announcements announcements)
{
    private readonly ByteWriter _channel = new();
    private Topic? _settingTopic; // announces this node's setting; null while the setting is empty
    private KeyEventKinds _announcedKinds;
    private int _remoteKinds;

    /// <summary>The kinds of events that are enabled on any node. Thread-safe.</summary>
    public KeyEventKinds Wanted => node.Options.KeyEvents | (KeyEventKinds)Volatile.Read(ref _remoteKinds);

    /// <summary>Returns the database that a notification's channel names, or null for any other channel.</summary>
    public static int? DatabaseOf(ReadOnlySpan<byte> channel)
    {
        if (!channel.StartsWith("__keyspace@"u8) && !channel.StartsWith("__keyevent@"u8))
            return null;
        ReadOnlySpan<byte> rest = channel[(channel.IndexOf((byte)'@') + 1)..];
        int end = rest.IndexOf("__:"u8);
        return end > 0 && int.TryParse(rest[..end], CultureInfo.InvariantCulture, out int database) ? database : null;
    }

    /// <summary>Announces the setting if it has changed. The broker calls this before each batch of inputs.</summary>
    public void Refresh()
    {
        if (node.Options.KeyEvents == _announcedKinds)
            return;
        _announcedKinds = node.Options.KeyEvents;
        if (_settingTopic is not null)
        {
            _settingTopic.PendingCount--;
            announcements.MarkChanged(_settingTopic);
        }
        _settingTopic = null;
        if (_announcedKinds == KeyEventKinds.None)
            return;
        _settingTopic = topics.Of(TopicKind.KeyEvents)
            .FindOrAdd(Encoding.ASCII.GetBytes(((int)_announcedKinds).ToString(CultureInfo.InvariantCulture)));
        // The setting counts as one pending subscriber, so that the topic is announced.
        _settingTopic.PendingCount++;
        announcements.MarkChanged(_settingTopic);
    }

    /// <summary>
    /// Recomputes the kinds of events that other nodes have enabled, after their announcements changed.
    /// </summary>
    public void OnRemoteTopicsChanged()
    {
        int wanted = 0;
        foreach (Topic topic in topics.Of(TopicKind.KeyEvents).All)
        {
            if (topic.RemoteSubscribers.Count > 0 && int.TryParse(topic.Name, CultureInfo.InvariantCulture, out int kinds))
                wanted |= kinds;
        }
        Volatile.Write(ref _remoteKinds, wanted);
    }

    /// <summary>
    /// Builds the channel name and payload of an event's keyspace or keyevent notification. Returns false if that form
    /// of notification is disabled.
    /// </summary>
    public bool TryFormat(
        in KeyEventRecord keyEvent, KeyEventKinds channel, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> payload)
    {
        bool isByKey = channel == KeyEventKinds.KeyspaceChannel;
        ReadOnlySpan<byte> eventName = KeyEvents.NameOf(keyEvent.EventCode);
        _channel.Clear();
        _channel.Write(isByKey ? "__keyspace@"u8 : "__keyevent@"u8);
        Span<byte> digits = stackalloc byte[3];
        keyEvent.Keyspace.TryFormat(digits, out int length, default, CultureInfo.InvariantCulture);
        _channel.Write(digits[..length]);
        _channel.Write("__:"u8);
        _channel.Write(isByKey ? keyEvent.Key : eventName);
        name = _channel.Written;
        payload = isByKey ? eventName : keyEvent.Key;
        return (Wanted & channel) != 0;
    }
}
