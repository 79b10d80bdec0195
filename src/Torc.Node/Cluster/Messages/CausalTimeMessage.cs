using System.Buffers.Binary;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// The sender's causal time, <c>Unix milliseconds i64</c>. Like a Lamport clock, it advances with received messages, so
/// a backup that ends every node's log at the same causal time is consistent. The time applies to everything that
/// follows on the link. It is sent in a frame of its own whenever it changes, so other frames need no field for it.
/// </summary>
public static class CausalTimeMessage
{
    public const int FrameBytes = PeerFrame.HeaderBytes + PeerFrame.MessageHeaderBytes + sizeof(long);

    public static void WriteFrame(Span<byte> frame, long timeMs)
    {
        Span<byte> message = frame[PeerFrame.HeaderBytes..FrameBytes];
        message[0] = (byte)PeerMessageKind.CausalTime;
        BinaryPrimitives.WriteUInt16LittleEndian(message[PeerFrame.PartitionOffset..], PeerFrame.ControlPartition);
        BinaryPrimitives.WriteUInt64LittleEndian(message[PeerFrame.EpochOffset..], 0);
        BinaryPrimitives.WriteInt32LittleEndian(message[PeerFrame.LengthOffset..], sizeof(long));
        BinaryPrimitives.WriteInt64LittleEndian(message[PeerFrame.MessageHeaderBytes..], timeMs);
        PeerFrame.WriteHeader(frame, message);
    }

    /// <summary>Reads the time. Returns false unless the frame consists of exactly one causal time message.</summary>
    public static bool TryRead(ReadOnlySpan<byte> messages, out long timeMs)
    {
        bool isTime = messages is [(byte)PeerMessageKind.CausalTime, ..]
            && messages.Length == FrameBytes - PeerFrame.HeaderBytes;
        timeMs = isTime ? BinaryPrimitives.ReadInt64LittleEndian(messages[PeerFrame.MessageHeaderBytes..]) : 0;
        return isTime;
    }
}
