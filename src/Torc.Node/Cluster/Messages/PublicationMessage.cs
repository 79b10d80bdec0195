namespace Torc.Node.Cluster.Messages;

/// <summary>
/// A published message for the receiving node's subscribers: <c>kind u8 | channel blob | payload blob</c>. It has no
/// answer.
/// </summary>
/// <remarks>
/// With <see cref="TopicKind.KeyEvents"/> it is a cache invalidation for CLIENT TRACKING: the channel is a key that was
/// written. From cluster level 10 on, the payload is <c>change ID u64 | author u64</c>, where the author is the ID of a
/// client of the receiver, or 0. Below that level it is empty. Any other payload means that any key may have changed.
/// </remarks>
public readonly ref struct PublicationMessage
{
    public TopicKind Kind { get; private init; }

    public ReadOnlySpan<byte> Channel { get; private init; }

    public ReadOnlySpan<byte> Payload { get; private init; }

    public static void Write(PeerBuffer to, TopicKind kind, ReadOnlySpan<byte> channel, ReadOnlySpan<byte> payload)
    {
        ByteWriter body = to.Begin(PeerMessageKind.Publication, PeerFrame.BrokerPartition);
        body.WriteByte((byte)kind);
        body.WriteBlob(channel);
        body.WriteBlob(payload);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out PublicationMessage message)
    {
        var reader = new ByteReader(body);
        message = new PublicationMessage
        {
            Kind = (TopicKind)reader.ReadByte(),
            Channel = reader.ReadBlob(),
            Payload = reader.ReadBlob()
        };
        return reader.IsFullyRead && message.Kind is TopicKind.Channel or TopicKind.ShardChannel or TopicKind.KeyEvents;
    }
}
