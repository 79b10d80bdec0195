namespace Torc.Node.Cluster.Messages;

/// <summary>
/// Announces how many pub/sub subscribers a node has for some topics (channels or patterns): <c>sequence number u64 |
/// is reset u8 | { kind u8 | subscribers u32 | name blob } ...</c>. The receiver acknowledges a nonzero number with
/// <see cref="InterestAck"/>. A reset replaces all of the sender's earlier announcements.
/// </summary>
public ref struct InterestMessage
{
    /// <summary>The number of a message that needs no acknowledgment, because more messages follow.</summary>
    public const ulong NoAckNeeded = 0;

    /// <summary>The encoded size of a topic, excluding its name.</summary>
    public const int TopicBytes = 9;

    private ByteReader _topics;
    private bool _isUnknown; // the last topic that was read has an unknown kind

    public ulong Number { get; private init; }

    public bool IsReset { get; private init; }

    /// <summary>Starts a message; add topics with <see cref="Add"/>, then call <see cref="PeerBuffer.End"/>.</summary>
    public static ByteWriter Begin(PeerBuffer to, ulong number, bool isReset)
    {
        ByteWriter body = to.Begin(PeerMessageKind.Interest, PeerFrame.BrokerPartition);
        body.WriteUInt64(number);
        body.WriteByte(isReset ? (byte)1 : (byte)0);
        return body;
    }

    public static void Add(ByteWriter body, TopicKind kind, ReadOnlySpan<byte> name, int subscribers)
    {
        body.WriteByte((byte)kind);
        body.WriteUInt32((uint)subscribers);
        body.WriteBlob(name);
    }

    public static InterestMessage Read(ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        return new InterestMessage { Number = reader.ReadUInt64(), IsReset = reader.ReadByte() != 0, _topics = reader };
    }

    /// <summary>
    /// Reads the next topic. Returns false at the end or if the message is malformed. In the latter case,
    /// <see cref="IsComplete"/> is false too.
    /// </summary>
    public bool TryNext(out TopicKind kind, out ReadOnlySpan<byte> name, out int subscribers)
    {
        kind = default;
        name = default;
        subscribers = 0;
        if (_topics.IsFullyRead)
            return false;
        kind = (TopicKind)_topics.ReadByte();
        uint count = _topics.ReadUInt32();
        name = _topics.ReadBlob();
        subscribers = (int)Math.Min(count, int.MaxValue);
        _isUnknown = kind > TopicKind.KeyEvents;
        return !_topics.Failed && !_isUnknown;
    }

    public readonly bool IsComplete => _topics.IsFullyRead && !_isUnknown;
}

/// <summary>Acknowledges all subscription announcements up to a number: <c>number u64</c>.</summary>
public readonly record struct InterestAck(ulong Number)
{
    public void Write(PeerBuffer to)
    {
        to.Begin(PeerMessageKind.InterestAck, PeerFrame.BrokerPartition).WriteUInt64(Number);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out InterestAck message)
    {
        var reader = new ByteReader(body);
        message = new InterestAck(reader.ReadUInt64());
        return reader.IsFullyRead;
    }
}
