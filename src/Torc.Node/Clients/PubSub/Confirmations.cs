using Torc.Node.Cluster.Messages;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.PubSub;

/// <summary>
/// Writes the RESP that subscribers receive: the replies to SUBSCRIBE and related commands, and published messages.
/// </summary>
internal static class Confirmations
{
    public static void Subscribed(ByteWriter to, TopicKind kind, ReadOnlySpan<byte> name, int count, RespProtocol protocol)
    {
        to.PushHeader(3, protocol);
        to.Bulk(kind switch { TopicKind.Channel => "subscribe"u8, TopicKind.Pattern => "psubscribe"u8, _ => "ssubscribe"u8 });
        to.Bulk(name);
        to.Integer(count);
    }

    public static void Unsubscribed(ByteWriter to, TopicKind kind, ReadOnlySpan<byte> name, int count, RespProtocol protocol)
    {
        BeginUnsubscribed(to, kind, protocol);
        to.Bulk(name);
        to.Integer(count);
    }

    /// <summary>Writes the UNSUBSCRIBE reply for a client that had no subscriptions of this kind.</summary>
    public static void NotSubscribed(ByteWriter to, TopicKind kind, int count, RespProtocol protocol)
    {
        BeginUnsubscribed(to, kind, protocol);
        to.Null(protocol);
        to.Integer(count);
    }

    /// <summary>
    /// Writes the start of a message as a RESP3 push. This part depends on the channel or pattern that the client
    /// subscribed to.
    /// </summary>
    public static void BeginMessage(ByteWriter to, Topic topic)
    {
        to.PushHeader(topic.Kind == TopicKind.Pattern ? 4 : 3, RespProtocol.Resp3);
        to.Bulk(topic.Kind switch { TopicKind.Channel => "message"u8, TopicKind.Pattern => "pmessage"u8, _ => "smessage"u8 });
        if (topic.Kind == TopicKind.Pattern)
            to.Bulk(topic.Name);
    }

    /// <summary>Writes the rest of a message, which is the same for all subscribers.</summary>
    public static void EndMessage(ByteWriter to, ReadOnlySpan<byte> channel, ReadOnlySpan<byte> payload)
    {
        to.Bulk(channel);
        to.Bulk(payload);
    }

    private static void BeginUnsubscribed(ByteWriter to, TopicKind kind, RespProtocol protocol)
    {
        to.PushHeader(3, protocol);
        to.Bulk(kind switch
        {
            TopicKind.Channel => "unsubscribe"u8,
            TopicKind.Pattern => "punsubscribe"u8,
            _ => "sunsubscribe"u8
        });
    }
}
