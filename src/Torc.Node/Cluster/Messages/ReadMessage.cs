using Torc.Core.Cells;

namespace Torc.Node.Cluster.Messages;

/// <summary>The outcome of a read at a replica. A damaged record is never reported as a missing key.</summary>
public enum ReadStatus : byte
{
    Answered = 0,
    Damaged = 1,
    Refused = 2,

    /// <summary>The promise that was asked for is not given: a newer one was, or something newer is there. The reply names it.</summary>
    Preempted = 3,

    /// <summary>The change was made by another run, and its row was replaced since. The reply has its answer.</summary>
    Made = 4,
}

/// <summary>
/// The tombstone GC watermarks of the replica whose row the answer will be merged with. See <see
/// cref="Torc.Core.Repair.ReplicaWatermark"/>.
/// </summary>
public readonly record struct RequesterWatermarks(ulong Watermark, ulong Proven);

/// <summary>
/// Asks one replica for a row or its digest: <c>operation u64 | keyspace u8 | flags u8 | key blob | floor u64 | proven
/// u64</c>. The answer is a <see cref="ReadReply"/>.
/// </summary>
/// <remarks>
/// Flag 1 asks for the row. From cluster level 5 on, flag 2 says that the sender reports its tombstone GC watermarks,
/// and flag 4 that they follow the key; otherwise they are 0. Flag 8 (<see cref="MindsFlush"/>) occurs only within a
/// promise.
/// </remarks>
public readonly ref struct ReadMessage
{
    private const byte WantsDataFlag = 1, ReportsWatermarksFlag = 2, HasWatermarksFlag = 4, MindsFlushFlag = 8;

    public ulong Operation { get; private init; }

    public byte Keyspace { get; private init; }

    public bool WantsData { get; private init; }

    public ReadOnlySpan<byte> Key { get; private init; }

    /// <summary>Null: the answer is not for a client's read.</summary>
    public RequesterWatermarks? Watermarks { get; private init; }

    /// <summary>Another run may have made the change that it is for. A copy that was flushed since, and so has forgotten, says that it cannot tell.</summary>
    public bool MindsFlush { get; private init; }

    public static void Write(PeerBuffer to, ushort partition, ulong operation, byte keyspace, bool wantsData, ReadOnlySpan<byte> key, RequesterWatermarks? floors = null)
    {
        WriteBody(to.Begin(PeerMessageKind.Read, partition), operation, keyspace, wantsData, key, floors);
        to.End();
    }

    /// <summary>The body alone, within another message.</summary>
    public static void WriteBody(ByteWriter body, ulong operation, byte keyspace, bool wantsData, ReadOnlySpan<byte> key, RequesterWatermarks? floors = null, bool mindsFlush = false)
    {
        body.WriteUInt64(operation);
        body.WriteByte(keyspace);
        body.WriteByte((byte)((wantsData ? WantsDataFlag : 0) | (floors is null ? 0 : ReportsWatermarksFlag) | (floors?.Proven > 0 ? HasWatermarksFlag : 0) | (mindsFlush ? MindsFlushFlag : 0)));
        body.WriteBlob(key);
        if (floors is not { Proven: > 0 } told)
            return;
        body.WriteUInt64(told.Watermark);
        body.WriteUInt64(told.Proven);
    }

    /// <summary>Only the key.</summary>
    public static bool TryReadKey(ReadOnlySpan<byte> body, out byte keyspace, out ReadOnlySpan<byte> key)
    {
        bool complete = TryRead(body, out ReadMessage message);
        keyspace = message.Keyspace;
        key = message.Key;
        return complete;
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ReadMessage message)
    {
        var reader = new ByteReader(body);
        ulong operation = reader.ReadUInt64();
        byte keyspace = reader.ReadByte(), flags = reader.ReadByte();
        message = new ReadMessage
        {
            Operation = operation,
            Keyspace = keyspace,
            WantsData = (flags & WantsDataFlag) != 0,
            MindsFlush = (flags & MindsFlushFlag) != 0,
            Key = reader.ReadBlob(),
            Watermarks = (flags & HasWatermarksFlag) != 0 ? new RequesterWatermarks(reader.ReadUInt64(), reader.ReadUInt64()) : (flags & ReportsWatermarksFlag) != 0 ? default(RequesterWatermarks) : null,
        };
        return reader.Complete;
    }
}

/// <summary>
/// A replica's answer: <c>operation u64 | status u8 | complete u8 | has data u8 | digest u64 | version 16 | row blob</c>.
/// An absent row has digest 0 and no version.
/// </summary>
public readonly ref struct ReadReply
{
    public ulong Operation { get; private init; }

    public ReadStatus Status { get; private init; }

    public bool Complete => Sync == SyncByte.InSync;

    public bool IsLocallyInSync => Sync == SyncByte.LocallyInSync;

    private byte Sync { get; init; }

    public bool HasData { get; private init; }

    public ulong Digest { get; private init; }

    public Version MaxVersion { get; private init; }

    /// <summary>With <see cref="ReadStatus.Made"/>: the <see cref="RecordedReply"/>, which may have a tag.</summary>
    public ReadOnlySpan<byte> Answer { get; private init; }

    /// <summary>The row when <see cref="HasData"/>; absent otherwise.</summary>
    public RowView Row { get; private init; }

    public static void Write(
        PeerBuffer to, ushort partition, ulong operation, bool complete, bool withData, in RowView row,
        bool isLocallyInSync = false)
    {
        ByteWriter body = Header(to, partition, operation, ReadStatus.Answered, complete, withData, isLocallyInSync);
        body.WriteUInt64(row.Digest);
        body.WriteVersion(row.MaxVersion);
        int lengthAt = body.Length;
        body.WriteUInt32(0);
        if (withData && !row.IsAbsent)
        {
            RowWriter.Copy(body, row);
            System.Buffers.Binary.BinaryPrimitives.WriteInt32LittleEndian(body.Patch(lengthAt, 4), body.Length - lengthAt - 4);
        }
        to.End();
    }

    public static void WriteFailure(PeerBuffer to, ushort partition, ulong operation, ReadStatus status, bool complete, Version newer = default)
    {
        ByteWriter body = Header(to, partition, operation, status, complete, withData: false);
        body.WriteUInt64(0);
        body.WriteVersion(newer);
        body.WriteUInt32(0);
        to.End();
    }

    public static void WriteMade(PeerBuffer to, ushort partition, ulong operation, ReadOnlySpan<byte> answer)
    {
        ByteWriter body = Header(to, partition, operation, ReadStatus.Made, complete: true, withData: false);
        body.WriteUInt64(0);
        body.WriteVersion(Version.None);
        body.WriteBlob(answer);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ReadReply message)
    {
        var reader = new ByteReader(body);
        ulong operation = reader.ReadUInt64();
        var status = (ReadStatus)reader.ReadByte();
        byte sync = reader.ReadByte();
        bool hasData = reader.ReadByte() != 0;
        ulong digest = reader.ReadUInt64();
        Version version = reader.ReadVersion();
        ReadOnlySpan<byte> bytes = reader.ReadBlob();
        RowView row = RowView.Absent;
        bool valid = reader.Complete && status <= ReadStatus.Made;
        if (valid && hasData && version != Version.None)
            valid = RowView.TryDecode(version, bytes, out row);
        message = new ReadReply
        {
            Operation = operation,
            Status = status,
            Sync = sync,
            HasData = hasData,
            Digest = digest,
            MaxVersion = version,
            Row = row,
            Answer = status == ReadStatus.Made ? bytes : default,
        };
        return valid;
    }

    private static ByteWriter Header(
        PeerBuffer to, ushort partition, ulong operation, ReadStatus status, bool complete, bool withData,
        bool isLocallyInSync = false)
    {
        ByteWriter body = to.Begin(PeerMessageKind.ReadReply, partition);
        body.WriteUInt64(operation);
        body.WriteByte((byte)status);
        body.WriteByte(SyncByte.Of(complete, isLocallyInSync));
        body.WriteByte(withData ? (byte)1 : (byte)0);
        return body;
    }
}
