// The framing of a link between two nodes. All integers are little-endian.
//
//   frame   | length u32 | crc32c u32 | message ... message |            length = bytes after the crc
//   message | kind u8 | partition u16 | epoch u64 | length u32 | body |
//
// The kind is a PeerMessageKind. The partition selects the shard that receives the message, except that 0xFFFF selects
// the control plane (cluster membership) and 0xFFFE the pub/sub broker.
//
// The epoch is the version of the cluster map in which the partition last changed, as the sender knows it (0 for the
// control plane, for the broker, or without a map). It is in the header so that no request can omit it, because a
// replica acts on a request only if both nodes agree on that epoch.
//
// A link starts with a PeerGreeting in each direction, followed by frames. The checksum covers the messages. A frame
// that is too long, fails its checksum or cannot be parsed closes the link. TCP delivered the frame, so the fault is in
// some node's memory or code, and guessing where the next frame starts would be worse.

using System.Buffers.Binary;

namespace Torc.Node.Cluster.Messages;

/// <summary>Sizes and checks of a frame's header.</summary>
public static class PeerFrame
{
    public const int HeaderBytes = 8;
    public const int MessageHeaderBytes = 15;
    internal const int PartitionOffset = 1; // in a message's header
    internal const int EpochOffset = 3;
    internal const int LengthOffset = 11;
    public const ushort ControlPartition = ushort.MaxValue;

    /// <summary>The partition number of pub/sub messages, which go to the node's broker.</summary>
    public const ushort BrokerPartition = ushort.MaxValue - 1;

    /// <summary>Larger than the largest log record (half of a 64 MiB log segment) with its key and headers.</summary>
    public const int LengthMax = 72 * 1024 * 1024;

    /// <summary>
    /// The maximum size of a forwarded command or reply. It leaves room for earlier messages in the same frame.
    /// </summary>
    public const int PayloadBytesMax = LengthMax - (2 * LengthTarget);

    /// <summary>A frame is sealed when it exceeds this size, so that the receiver can start processing early.</summary>
    public const int LengthTarget = 1024 * 1024;

    /// <summary>Whether the number is a real partition, whose messages go to a shard.</summary>
    public static bool IsForShard(ushort partition) => partition < BrokerPartition;

    /// <summary>Whether a shard that sends this kind of message can expect a prompt answer.</summary>
    internal static bool IsRequest(PeerMessageKind kind) => kind is not (
        PeerMessageKind.ReadReply or PeerMessageKind.ForwardReply or PeerMessageKind.WriteReply
        or PeerMessageKind.ScanReply or PeerMessageKind.ProposalRefusal or PeerMessageKind.FetchReply
        or PeerMessageKind.EnvelopeReply or PeerMessageKind.RecordReply or PeerMessageKind.Vote
        or PeerMessageKind.BallotReply or PeerMessageKind.Resolve or PeerMessageKind.Resolved or PeerMessageKind.Claim
        or PeerMessageKind.Routes or PeerMessageKind.UntaggedKeys or PeerMessageKind.PauseEnded
        or PeerMessageKind.Grant or PeerMessageKind.DigestsReply);

    /// <summary>Reads a frame header. Returns false if the length is out of range.</summary>
    public static bool TryReadHeader(ReadOnlySpan<byte> header, out int length, out uint checksum)
    {
        uint value = BinaryPrimitives.ReadUInt32LittleEndian(header);
        checksum = BinaryPrimitives.ReadUInt32LittleEndian(header[4..]);
        length = (int)value;
        return value is > 0 and <= LengthMax;
    }

    internal static void WriteHeader(Span<byte> header, ReadOnlySpan<byte> messages)
    {
        BinaryPrimitives.WriteInt32LittleEndian(header, messages.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(header[4..], Crc32C.Compute(messages));
    }

    public static bool Verify(ReadOnlySpan<byte> messages, uint checksum) => Crc32C.Compute(messages) == checksum;
}

/// <summary>One message inside a frame: a view into the frame's bytes.</summary>
public readonly ref struct PeerMessage(PeerMessageKind kind, ushort partition, ulong epoch, ReadOnlySpan<byte> body)
{
    public PeerMessageKind Kind { get; } = kind;

    public ushort Partition { get; } = partition;

    /// <summary>The epoch at which the partition last changed, as the sender knows it.</summary>
    public ulong Epoch { get; } = epoch;

    public ReadOnlySpan<byte> Body { get; } = body;
}

/// <summary>
/// Iterates over the messages of a verified frame, and sets <see cref="Failed"/> if the last message is truncated.
/// </summary>
public ref struct PeerMessageReader(ReadOnlySpan<byte> messages)
{
    private ReadOnlySpan<byte> _rest = messages;

    public bool Failed { readonly get; private set; }

    public bool TryRead(out PeerMessage message)
    {
        ReadOnlySpan<byte> rest = _rest;
        message = default;
        if (rest.IsEmpty)
            return false;
        uint length = rest.Length < PeerFrame.MessageHeaderBytes
            ? 0
            : BinaryPrimitives.ReadUInt32LittleEndian(rest[PeerFrame.LengthOffset..]);
        if (rest.Length < PeerFrame.MessageHeaderBytes || length > (uint)(rest.Length - PeerFrame.MessageHeaderBytes))
        {
            Failed = true;
            _rest = default;
            return false;
        }
        message = new PeerMessage(
            (PeerMessageKind)rest[0], BinaryPrimitives.ReadUInt16LittleEndian(rest[PeerFrame.PartitionOffset..]),
            BinaryPrimitives.ReadUInt64LittleEndian(rest[PeerFrame.EpochOffset..]),
            rest.Slice(PeerFrame.MessageHeaderBytes, (int)length));
        _rest = rest[(PeerFrame.MessageHeaderBytes + (int)length)..];
        return true;
    }
}

/// <summary>
/// Buffers the outgoing frames for one peer. Messages are appended, and frames are sealed as they fill. Not
/// thread-safe.
/// </summary>
public sealed class PeerBuffer(Outbox? owner = null)
{
    private const int ShrunkBytesMax = 4 << 10;

    /// <summary>Hundreds of outboxes are pooled, each with two buffers for every peer.</summary>
    private const int RetainedBytesMax = 256 << 10;

    private readonly ByteWriter _bytes = new();
    private int _frameStart = -1;
    private int _messageStart;
    private bool _isInMessage;
    private bool _shrinks;

    public bool IsEmpty => _bytes.Length == 0;

    /// <summary>Bytes of all frames so far.</summary>
    public int Length => _bytes.Length;

    /// <summary>Whether the buffer has a message that the peer will answer without delay.</summary>
    internal bool HasRequest { get; private set; }

    internal int Capacity => _bytes.Capacity;

    /// <summary>The newest message with its header, for <see cref="Add"/>. Valid until this buffer changes.</summary>
    public ReadOnlySpan<byte> LastMessage => _bytes.Written[_messageStart..];

    /// <summary>Starts a message; write its body into the result, then call <see cref="End"/>.</summary>
    public ByteWriter Begin(PeerMessageKind kind, ushort partition)
    {
        BeginMessage(kind);
        ulong epoch = owner?.Map is { } map && PeerFrame.IsForShard(partition) ? map.EpochOf(partition) : 0;
        Span<byte> header = _bytes.GetSpan(PeerFrame.MessageHeaderBytes)[..PeerFrame.MessageHeaderBytes];
        header[0] = (byte)kind;
        BinaryPrimitives.WriteUInt16LittleEndian(header[PeerFrame.PartitionOffset..], partition);
        BinaryPrimitives.WriteUInt64LittleEndian(header[PeerFrame.EpochOffset..], epoch);
        _bytes.Advance(PeerFrame.MessageHeaderBytes);
        return _bytes;
    }

    public void End()
    {
        int length = _bytes.Length - _messageStart - PeerFrame.MessageHeaderBytes;
        Span<byte> lengthField = _bytes.Patch(_messageStart + PeerFrame.LengthOffset, sizeof(int));
        BinaryPrimitives.WriteInt32LittleEndian(lengthField, length);
        EndMessage();
    }

    /// <summary>Appends a message that was already encoded for another peer.</summary>
    public void Add(ReadOnlySpan<byte> message)
    {
        BeginMessage((PeerMessageKind)message[0]);
        _bytes.Write(message);
        EndMessage();
    }

    /// <summary>Appends the frames of another buffer.</summary>
    public void AddFrames(ReadOnlySpan<byte> frames)
    {
        SealFrame();
        _bytes.Write(frames);
        owner?.PeerBytes += frames.Length;
    }

    /// <summary>Seals the open frame and returns all frames, which stay valid until <see cref="Clear"/>.</summary>
    public ReadOnlySpan<byte> Seal()
    {
        SealFrame();
        return _bytes.Written;
    }

    /// <summary>Call this after a rare, large message, so that the buffer of every peer does not stay large.</summary>
    public void ShrinkAfterUse() => _shrinks = true;

    public void Clear()
    {
        Check.That(!_isInMessage);
        _bytes.ClearAndTrim(_shrinks ? ShrunkBytesMax : RetainedBytesMax);
        _shrinks = HasRequest = false;
        _frameStart = -1;
    }

    private void BeginMessage(PeerMessageKind kind)
    {
        Check.That(!_isInMessage);
        _isInMessage = true;
        HasRequest |= PeerFrame.IsRequest(kind);
        if (_frameStart < 0)
        {
            _frameStart = _bytes.Length;
            _bytes.WriteUInt64(0);
            owner?.PeerBytes += PeerFrame.HeaderBytes;
        }
        _messageStart = _bytes.Length;
    }

    private void EndMessage()
    {
        Check.That(_isInMessage);
        _isInMessage = false;
        owner?.PeerBytes += _bytes.Length - _messageStart;
        if (_bytes.Length - _frameStart > PeerFrame.LengthTarget)
            SealFrame();
    }

    private void SealFrame()
    {
        Check.That(!_isInMessage);
        if (_frameStart < 0)
            return;
        int length = _bytes.Length - _frameStart - PeerFrame.HeaderBytes;
        Span<byte> messages = _bytes.Patch(_frameStart + PeerFrame.HeaderBytes, length);
        PeerFrame.WriteHeader(_bytes.Patch(_frameStart, PeerFrame.HeaderBytes), messages);
        _frameStart = -1;
    }
}
