using System.Text;
using Torc.Node.Clients.PubSub;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sentinel;

/// <summary>
/// A connection to the Sentinel port, with its subscriptions. They are kept apart from the node's broker, because a
/// Sentinel client must not see the applications' messages, and an application must not be able to forge a failover.
/// </summary>
public sealed class SentinelClient : IPortCommands
{
    private const int SubscriptionsMax = 128;
    private const int NameBytesMax = 256;

    private readonly Session _session;
    private readonly List<(TopicKind Kind, byte[] Name)> _subscriptions = [];

    internal SentinelClient(SentinelService service, Session session)
    {
        Service = service;
        _session = session;
    }

    /// <summary>Can be read without the session's lock.</summary>
    public bool IsSubscribed => _subscriptions.Count > 0;

    internal SentinelService Service { get; }

    /// <summary>Returns null for a connection to any other port.</summary>
    public static SentinelClient? Of(Session session) => session.Lookup.PortCommands as SentinelClient;

    CommandSpec? IPortCommands.Resolve(CommandSpec command) => Service.Commands.GetValueOrDefault(command.Name);

    /// <summary>Writes the subscribed events to the session's output. The caller holds the session's lock.</summary>
    public void Publish(IReadOnlyList<SentinelEvent> events)
    {
        ByteWriter output = _session.Output;
        foreach (SentinelEvent published in events)
        {
            byte[] channel = Encoding.ASCII.GetBytes(published.Channel);
            foreach ((TopicKind kind, byte[] name) in _subscriptions)
            {
                bool isPattern = kind == TopicKind.Pattern;
                if (!(isPattern ? new GlobPattern(name).Matches(channel) : name.AsSpan().SequenceEqual(channel)))
                    continue;
                output.PushHeader(isPattern ? 4 : 3, _session.Protocol);
                output.Bulk(isPattern ? "pmessage"u8 : "message"u8);
                if (isPattern)
                    output.Bulk(name);
                output.Bulk(channel);
                output.Bulk(published.Format(_session));
            }
        }
    }

    internal void Subscribe(in SessionContext context, TopicKind kind)
    {
        for (int i = 1; i < context.Arguments.Count; i++)
        {
            ReadOnlySpan<byte> name = context.Arguments[i];
            Remove(kind, name);
            if (name.Length > NameBytesMax || _subscriptions.Count == SubscriptionsMax)
            {
                context.Reply.Error(
                    $"ERR the Sentinel port allows {SubscriptionsMax} subscriptions of up to {NameBytesMax} bytes "
                    + "each; use the client port for your own channels");
                return;
            }
            _subscriptions.Add((kind, name.ToArray()));
            Confirmations.Subscribed(context.Reply, kind, name, _subscriptions.Count, _session.Protocol);
        }
    }

    internal void Unsubscribe(in SessionContext context, TopicKind kind)
    {
        CommandBuffer arguments = context.Arguments;
        byte[][] names = arguments.Count > 1
            ? [.. Enumerable.Range(1, arguments.Count - 1).Select(i => arguments[i].ToArray())]
            : [.. _subscriptions.Where(entry => entry.Kind == kind).Select(static entry => entry.Name)];
        foreach (byte[] name in names)
        {
            Remove(kind, name);
            Confirmations.Unsubscribed(context.Reply, kind, name, _subscriptions.Count, _session.Protocol);
        }
        if (names.Length == 0)
            Confirmations.NotSubscribed(context.Reply, kind, _subscriptions.Count, _session.Protocol);
    }

    private void Remove(TopicKind kind, ReadOnlySpan<byte> name)
    {
        for (int i = _subscriptions.Count - 1; i >= 0; i--)
        {
            if (_subscriptions[i].Kind == kind && name.SequenceEqual(_subscriptions[i].Name))
                _subscriptions.RemoveAt(i);
        }
    }
}
