using Torc.Core.Rows;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// The read that precedes a read-modify-write. A replica that answers it promises to reject any write of the key that
/// is older than the coming write. The format is <c>stamp 16 | node u16 | number u64 | read message</c>, where node and
/// number are the request ID. It contains a <see cref="ReadMessage"/>, and the answer is a <see cref="ReadReply"/>.
/// </summary>
public readonly ref struct PromiseMessage
{
    private const int HeadBytes = 26;

    /// <summary>The version that the update will have.</summary>
    public Version Stamp { get; private init; }

    public RequestId RequestId { get; private init; }

    public ReadMessage Read { get; private init; }

    /// <summary>
    /// Writes the message. Rows record the request IDs of their updates, so that a retry is not applied twice. With
    /// <paramref name="checksFlush"/>, the replica reports whether a FLUSHDB may have erased an earlier attempt's ID.
    /// The watermarks say up to which timestamp the sender has collected tombstones.
    /// </summary>
    public static void Write(
        PeerBuffer to, ushort partition, ulong operation, byte keyspace, bool wantsData, ReadOnlySpan<byte> key,
        Version stamp, RequestId requestId, bool checksFlush, RequesterWatermarks? watermarks = null,
        bool isRetry = false, Version outcomeSince = default, bool isStarving = false, bool asksToVouch = false)
    {
        ByteWriter body = to.Begin(PeerMessageKind.Promise, partition);
        body.WriteVersion(stamp);
        body.WriteUInt16(requestId.Node);
        body.WriteUInt64(requestId.Number);
        ReadMessage.WriteBody(
            body, operation, keyspace, wantsData, key, watermarks, checksFlush, isRetry, outcomeSince, isStarving,
            asksToVouch);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out PromiseMessage message)
    {
        message = default;
        if (body.Length < HeadBytes || !ReadMessage.TryRead(body[HeadBytes..], out ReadMessage read))
            return false;
        var reader = new ByteReader(body);
        message = new PromiseMessage
        {
            Stamp = reader.ReadVersion(),
            RequestId = new RequestId(reader.ReadUInt16(), reader.ReadUInt64()),
            Read = read
        };
        return message.Stamp.IsValid;
    }
}

/// <summary>
/// An update that follows the sender's own last write of the key, and so skips the read: <c>base version 16 | write
/// message</c>. A replica accepts the <see cref="WriteMessage"/> only if it has neither stored nor promised anything
/// newer than that last write. The answer is a <see cref="WriteReply"/>.
/// </summary>
public readonly ref struct FollowMessage
{
    private const int BaseVersionBytes = 16;

    /// <summary>The version of the last write, on which this write is based.</summary>
    public Version BaseVersion { get; private init; }

    public WriteMessage Write { get; private init; }

    /// <summary>Returns the embedded write message.</summary>
    public static ReadOnlySpan<byte> WriteBodyOf(ReadOnlySpan<byte> body) =>
        body.Length < BaseVersionBytes ? default : body[BaseVersionBytes..];

    public static void WriteTo(
        PeerBuffer to, ushort partition, ulong operation, byte keyspace, ReadOnlySpan<byte> key, Version version,
        ReadOnlySpan<byte> row, Version last)
    {
        ByteWriter body = to.Begin(PeerMessageKind.Follow, partition);
        body.WriteVersion(last);
        WriteMessage.WriteBody(body, operation, keyspace, key, version, row);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out FollowMessage message)
    {
        message = default;
        if (body.Length < BaseVersionBytes || !WriteMessage.TryRead(body[BaseVersionBytes..], out WriteMessage write))
            return false;
        var reader = new ByteReader(body);
        message = new FollowMessage { BaseVersion = reader.ReadVersion(), Write = write };
        return message.BaseVersion.IsValid && message.BaseVersion < write.Delta.MaxVersion;
    }
}
