using System.Buffers.Binary;
using Torc.Core.Rows;

namespace Torc.Node.Cluster.Messages;

/// <summary>The outcome of a write at a replica.</summary>
public enum WriteStatus : byte
{
    /// <summary>The merged row holds the delta.</summary>
    Applied = 0,

    /// <summary>The replica already has a newer write. The reply contains its version.</summary>
    Superseded = 1,

    /// <summary>Not applied: disk full, too large, or the replica is not serving this partition.</summary>
    Refused = 2,

    /// <summary>
    /// Not applied: in Paxos phase 1 of a read-modify-write, the replica has promised to reject older writes of the
    /// key. The reply contains the promised version. From cluster level (feature version) 4 on.
    /// </summary>
    Promised = 3,

    /// <summary>
    /// Not applied: the replica lacks the row on which an <see cref="EditMessage"/> is based, and needs the whole row.
    /// </summary>
    NeedsFullRow = 4,

    /// <summary>
    /// Like <see cref="Superseded"/>, but the newer write is a read-modify-write that did not see this write. The
    /// coordinator cannot treat this write as applied and then overwritten, because that read would have returned it.
    /// From cluster level 7 on.
    /// </summary>
    MissedByLaterUpdate = 5,
}

/// <summary>
/// Sends a write to one replica, as a partial row (a delta) that the replica merges into its own: <c>operation u64 |
/// keyspace u8 | version 16 | key blob | row blob</c>. The answer is a <see cref="WriteReply"/>.
/// </summary>
/// <remarks>
/// Most messages between nodes are writes, so the fields are accessed at fixed offsets instead of through a sequential
/// reader.
/// </remarks>
public readonly ref struct WriteMessage
{
    private const int KeyspaceOffset = 8;
    private const int StampOffset = 9;
    private const int ActorOffset = 17; // a version is a timestamp (stamp) and the writer's ID (actor)
    private const int KeyOffset = 25; // the key starts with its length
    private const int LengthBytes = 4;

    public ulong Operation { get; private init; }

    public byte Keyspace { get; private init; }

    public ReadOnlySpan<byte> Key { get; private init; }

    public RowView Delta { get; private init; }

    public static void Write(
        PeerBuffer to, ushort partition, ulong operation, byte keyspace, ReadOnlySpan<byte> key, Version version,
        ReadOnlySpan<byte> row)
    {
        WriteBody(to.Begin(PeerMessageKind.Write, partition), operation, keyspace, key, version, row);
        to.End();
    }

    /// <summary>Writes only the body, for sending to several replicas or embedding in another message.</summary>
    public static void WriteBody(
        ByteWriter body, ulong operation, byte keyspace, ReadOnlySpan<byte> key, Version version,
        ReadOnlySpan<byte> row)
    {
        int rowOffset = KeyOffset + LengthBytes + key.Length;
        int length = checked(rowOffset + LengthBytes + row.Length);
        Span<byte> to = body.GetSpan(length);
        BinaryPrimitives.WriteUInt64LittleEndian(to, operation);
        to[KeyspaceOffset] = keyspace;
        BinaryPrimitives.WriteUInt64LittleEndian(to[StampOffset..], version.Stamp);
        BinaryPrimitives.WriteUInt64LittleEndian(to[ActorOffset..], version.ActorValue);
        BinaryPrimitives.WriteInt32LittleEndian(to[KeyOffset..], key.Length);
        key.CopyTo(to[(KeyOffset + LengthBytes)..]);
        BinaryPrimitives.WriteInt32LittleEndian(to[rowOffset..], row.Length);
        row.CopyTo(to[(rowOffset + LengthBytes)..]);
        body.Advance(length);
    }

    /// <summary>Reads only the keyspace and the key, without decoding the row.</summary>
    public static bool TryReadKey(ReadOnlySpan<byte> body, out byte keyspace, out ReadOnlySpan<byte> key)
    {
        keyspace = 0;
        key = default;
        if (body.Length < KeyOffset + LengthBytes)
            return false;
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(body[KeyOffset..]);
        if (length > (uint)(body.Length - KeyOffset - LengthBytes))
            return false;
        keyspace = body[KeyspaceOffset];
        key = body.Slice(KeyOffset + LengthBytes, (int)length);
        return true;
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out WriteMessage message)
    {
        message = default;
        if (!TryReadKey(body, out byte keyspace, out ReadOnlySpan<byte> key))
            return false;
        ReadOnlySpan<byte> rest = body[(KeyOffset + LengthBytes + key.Length)..];
        if (rest.Length < LengthBytes || BinaryPrimitives.ReadUInt32LittleEndian(rest) != (uint)(rest.Length - LengthBytes))
            return false;
        var version = new Version(
            BinaryPrimitives.ReadUInt64LittleEndian(body[StampOffset..]),
            BinaryPrimitives.ReadUInt64LittleEndian(body[ActorOffset..]));
        if (!RowView.TryDecode(version, rest[LengthBytes..], out RowView delta) || delta.IsAbsent)
            return false;
        message = new WriteMessage
        {
            Operation = BinaryPrimitives.ReadUInt64LittleEndian(body),
            Keyspace = keyspace,
            Key = key,
            Delta = delta
        };
        return true;
    }
}

/// <summary>A replica's reply to a write: <c>operation u64 | status u8 | in sync u8 | winning version 16</c>.</summary>
public readonly record struct WriteReply(ulong Operation, WriteStatus Status, bool IsInSync, Version Winner)
{
    private const int StatusOffset = 8;
    private const int SyncOffset = 9;
    private const int StampOffset = 10;
    private const int ActorOffset = 18;
    private const int Bytes = 26;
    private const int PromiseExpiredFlag = 0x80; // in the status byte, from cluster level 10 on

    public bool IsLocallyInSync { get; init; } // the replica is in sync only within its data center

    /// <summary>The status is Promised, but the promise has expired, so waiting for its write does not help.</summary>
    public bool IsPromiseExpired { get; init; }

    public void Write(PeerBuffer to, ushort partition)
    {
        ByteWriter body = to.Begin(PeerMessageKind.WriteReply, partition);
        Span<byte> bytes = body.GetSpan(Bytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Operation);
        bytes[StatusOffset] = (byte)((int)Status | (IsPromiseExpired ? PromiseExpiredFlag : 0));
        bytes[SyncOffset] = SyncByte.Of(IsInSync, IsLocallyInSync);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[StampOffset..], Winner.Stamp);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[ActorOffset..], Winner.ActorValue);
        body.Advance(Bytes);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out WriteReply message)
    {
        message = default;
        if (body.Length != Bytes)
            return false;
        bool isPromiseExpired = body[StatusOffset] == ((int)WriteStatus.Promised | PromiseExpiredFlag);
        WriteStatus status = isPromiseExpired ? WriteStatus.Promised : (WriteStatus)body[StatusOffset];
        if (status > WriteStatus.MissedByLaterUpdate)
            return false;
        var winner = new Version(
            BinaryPrimitives.ReadUInt64LittleEndian(body[StampOffset..]),
            BinaryPrimitives.ReadUInt64LittleEndian(body[ActorOffset..]));
        ulong operation = BinaryPrimitives.ReadUInt64LittleEndian(body);
        byte sync = body[SyncOffset];
        message = new WriteReply(operation, status, sync == SyncByte.InSync, winner)
        {
            IsLocallyInSync = sync == SyncByte.LocallyInSync,
            IsPromiseExpired = isPromiseExpired,
        };
        return true;
    }
}
