namespace Torc.Node.Clients.PubSub;

/// <summary>
/// Buffers the messages that arrive while a SUBSCRIBE waits for all nodes to acknowledge it, and delivers them after
/// its reply. They cannot be dropped, because <c>PUBLISH</c> and <c>PUBSUB NUMSUB</c> on the sending node already count
/// the subscriber, and a publisher may expect a response from every receiver that was counted.
/// </summary>
internal sealed class EarlyMessages
{
    /// <summary>
    /// If the buffered messages exceed this size, the subscription is confirmed without waiting for the remaining
    /// nodes.
    /// </summary>
    private const long BytesMax = 1 << 20;

    private const int OverheadBytes = 64;
    private readonly List<(Topic Topic, byte[] Channel, byte[] Payload)> _messages = [];
    private long _bytes;

    public bool AreTooMany => _bytes > BytesMax;

    public void Add(Topic topic, byte[] channel, byte[] payload)
    {
        _messages.Add((topic, channel, payload));
        _bytes += channel.Length + payload.Length + OverheadBytes;
    }

    public void Push(Broker broker, Subscriber subscriber)
    {
        ByteWriter bytes = broker.Outbox.ReplyBytes;
        foreach ((Topic topic, byte[] channel, byte[] payload)
            in _messages.Where(message => message.Topic.Subscribers.Contains(subscriber)
                && broker.Revocations.MayReceive(subscriber, message.Topic, message.Channel)))
        {
            int start = bytes.Length;
            Confirmations.BeginMessage(bytes, topic);
            Confirmations.EndMessage(bytes, channel, payload);
            broker.Push(subscriber, start..bytes.Length);
        }
    }
}
