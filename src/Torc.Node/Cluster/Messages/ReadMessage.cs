using Torc.Core.Replication;
using Torc.Core.Rows;

namespace Torc.Node.Cluster.Messages;

/// <summary>The outcome of a read at a replica. A damaged record is never reported as a missing key.</summary>
public enum ReadStatus : byte
{
    Answered = 0,
    Damaged = 1,
    Refused = 2,

    /// <summary>
    /// The replica refuses the Paxos promise, because it has promised or stored a newer version. The reply contains
    /// that version.
    /// </summary>
    Preempted = 3,

    /// <summary>
    /// Another attempt has already applied the update, and the row has been replaced since. The message contains the
    /// recorded client reply, which is empty if the outcome is unknown.
    /// </summary>
    AlreadyApplied = 4,
}

/// <summary>
/// The progress of tombstone garbage collection on the replica that requests a read. See
/// <see cref="Torc.Core.Repair.ReplicaWatermark"/>.
/// </summary>
/// <param name="Watermark">The timestamp up to which tombstones may have been collected.</param>
/// <param name="Proven">
/// The timestamp up to which the replica's rows are known not to be stale: none of them was deleted by a tombstone that
/// this replica missed and another has since collected.
/// </param>
public readonly record struct RequesterWatermarks(ulong Watermark, ulong Proven);

/// <summary>
/// Asks one replica for a row or its digest: <c>operation u64 | keyspace u8 | flags u8 | key blob | GC watermark u64 |
/// proven watermark u64 | outcome since 16</c>. The answer is a <see cref="ReadReply"/>.
/// </summary>
/// <remarks>
/// Flag 1 asks for the row. From cluster level 5 on, flag 2 says that the sender reports its tombstone GC watermarks,
/// and flag 4 that they follow the key; otherwise they are 0. Flag 8 (<see cref="ChecksFlush"/>) and, from level 9 on,
/// flag 16 (<see cref="IsRetry"/>) occur only within a <see cref="PromiseMessage"/>. So do, from level 10 on, flag 32,
/// without which <see cref="OutcomeSince"/> is omitted, flag 64 (<see cref="IsStarving"/>) and flag 128
/// (<see cref="AsksToVouch"/>).
/// </remarks>
public readonly ref struct ReadMessage
{
    private const byte WantsDataFlag = 1, ReportsWatermarksFlag = 2, HasWatermarksFlag = 4, ChecksFlushFlag = 8,
        IsRetryFlag = 16, ChecksOutcomeFlag = 32, IsStarvingFlag = 64, AsksToVouchFlag = 128;

    public ulong Operation { get; private init; }

    public byte Keyspace { get; private init; }

    public bool WantsData { get; private init; }

    public ReadOnlySpan<byte> Key { get; private init; }

    /// <summary>The requester's GC watermarks, or null if the read is not for a client.</summary>
    public RequesterWatermarks? Watermarks { get; private init; }

    /// <summary>
    /// Set if this read precedes an update that another attempt may already have applied. The request ID stored in the
    /// row would show that, but FLUSHDB erases it, so a replica that was flushed since then must reply that the outcome
    /// is unknown.
    /// </summary>
    public bool ChecksFlush { get; private init; }

    /// <summary>Set if this read precedes an update whose first attempt may have been applied.</summary>
    public bool IsRetry { get; private init; }

    /// <summary>Set if the update has been preempted so often that the replica should pause its plain writes.</summary>
    public bool IsStarving { get; private init; }

    /// <summary>Set if the sender counts the replica's attempt toward a quorum that it is not part of itself.</summary>
    public bool AsksToVouch { get; private init; }

    /// <summary>
    /// Set if the sender wants to know whether the replica has ever had an attempt of the request. It is the version of
    /// a plain write, and otherwise lies before the request's start.
    /// </summary>
    public Version OutcomeSince { get; private init; }

    public static void Write(
        PeerBuffer to, ushort partition, ulong operation, byte keyspace, bool wantsData, ReadOnlySpan<byte> key,
        RequesterWatermarks? watermarks = null)
    {
        WriteBody(to.Begin(PeerMessageKind.Read, partition), operation, keyspace, wantsData, key, watermarks);
        to.End();
    }

    /// <summary>Writes only the body, for embedding in another message.</summary>
    public static void WriteBody(
        ByteWriter body, ulong operation, byte keyspace, bool wantsData, ReadOnlySpan<byte> key,
        RequesterWatermarks? watermarks = null, bool checksFlush = false, bool isRetry = false,
        Version outcomeSince = default, bool isStarving = false, bool asksToVouch = false)
    {
        body.WriteUInt64(operation);
        body.WriteByte(keyspace);
        body.WriteByte((byte)((wantsData ? WantsDataFlag : 0) | (watermarks is null ? 0 : ReportsWatermarksFlag)
            | (watermarks?.Proven > 0 ? HasWatermarksFlag : 0) | (checksFlush ? ChecksFlushFlag : 0)
            | (isRetry ? IsRetryFlag : 0) | (outcomeSince.IsNone ? 0 : ChecksOutcomeFlag)
            | (isStarving ? IsStarvingFlag : 0) | (asksToVouch ? AsksToVouchFlag : 0)));
        body.WriteBlob(key);
        if (watermarks is { Proven: > 0 } reported)
        {
            body.WriteUInt64(reported.Watermark);
            body.WriteUInt64(reported.Proven);
        }
        if (!outcomeSince.IsNone)
            body.WriteVersion(outcomeSince);
    }

    /// <summary>Reads only the keyspace and the key. Returns false if the message is malformed.</summary>
    public static bool TryReadKey(ReadOnlySpan<byte> body, out byte keyspace, out ReadOnlySpan<byte> key)
    {
        bool isValid = TryRead(body, out ReadMessage message);
        keyspace = message.Keyspace;
        key = message.Key;
        return isValid;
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
            ChecksFlush = (flags & ChecksFlushFlag) != 0,
            IsRetry = (flags & IsRetryFlag) != 0,
            IsStarving = (flags & IsStarvingFlag) != 0,
            AsksToVouch = (flags & AsksToVouchFlag) != 0,
            Key = reader.ReadBlob(),
            Watermarks = (flags & HasWatermarksFlag) != 0
                ? new RequesterWatermarks(reader.ReadUInt64(), reader.ReadUInt64())
                : (flags & ReportsWatermarksFlag) != 0 ? default(RequesterWatermarks) : null,
            OutcomeSince = (flags & ChecksOutcomeFlag) != 0 ? reader.ReadVersion() : Version.None,
        };
        return reader.IsFullyRead;
    }
}

/// <summary>
/// A replica's reply to a read: <c>operation u64 | status u8 | in sync u8 | has data u8 | digest u64 | version 16 | row
/// blob</c>. An absent row has digest 0 and no version. The reply to a <see cref="ReadMessage.OutcomeSince"/> has
/// <see cref="AbsentReplicas"/> in the low 16 bits of the digest, <see cref="HasSuccessor"/> in the next,
/// <see cref="WaivedReplicas"/> from bit 32 on, and a version only if <see cref="IsInRow"/>.
/// </summary>
public readonly ref struct ReadReply
{
    private const ulong SuccessorFlag = 1 << 16;
    private const int WaivedShift = 32;

    public ulong Operation { get; private init; }

    public ReadStatus Status { get; private init; }

    public bool IsInSync => Sync == SyncByte.InSync; // the replica is not catching up, so it counts toward quorums

    public bool IsLocallyInSync => Sync == SyncByte.LocallyInSync; // in sync only within its data center

    private byte Sync { get; init; }

    public bool HasData { get; private init; }

    public ulong Digest { get; private init; }

    public Version MaxVersion { get; private init; }

    /// <summary>
    /// With <see cref="ReadStatus.AlreadyApplied"/>, the client reply of the earlier attempt, encoded as a
    /// <see cref="RecordedReply"/>.
    /// </summary>
    public ReadOnlySpan<byte> Answer { get; private init; }

    /// <summary>The replicas that are down or stalled, and were silent since the request began.</summary>
    public ReplicaSet AbsentReplicas => new(Status == ReadStatus.AlreadyApplied ? (ushort)Digest : default);

    /// <summary>The replicas that the sender has reported as absent to earlier checks of the attempt.</summary>
    public ReplicaSet WaivedReplicas =>
        new(Status == ReadStatus.AlreadyApplied ? (ushort)(Digest >> WaivedShift) : default);

    /// <summary>Whether the sender has had another request that was built on the attempt.</summary>
    public bool HasSuccessor => Status == ReadStatus.AlreadyApplied && (Digest & SuccessorFlag) != 0;

    /// <summary>Whether the sender's current row still includes the attempt.</summary>
    public bool IsInRow => Status == ReadStatus.AlreadyApplied && !MaxVersion.IsNone;

    /// <summary>The row when <see cref="HasData"/>; absent otherwise.</summary>
    public RowView Row { get; private init; }

    public static void Write(
        PeerBuffer to, ushort partition, ulong operation, bool isInSync, bool withData, in RowView row,
        bool isLocallyInSync = false)
    {
        ByteWriter body = Header(to, partition, operation, ReadStatus.Answered, isInSync, withData, isLocallyInSync);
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

    public static void WriteFailure(
        PeerBuffer to, ushort partition, ulong operation, ReadStatus status, bool isInSync, Version newer = default)
    {
        ByteWriter body = Header(to, partition, operation, status, isInSync, withData: false);
        body.WriteUInt64(0);
        body.WriteVersion(newer);
        body.WriteUInt32(0);
        to.End();
    }

    public static void WriteAlreadyApplied(
        PeerBuffer to, ushort partition, ulong operation, ReadOnlySpan<byte> answer, ReplicaSet absent = default,
        Version includingRow = default, bool hasSuccessor = false, ReplicaSet waived = default)
    {
        ByteWriter body = Header(to, partition, operation, ReadStatus.AlreadyApplied, isInSync: true, withData: false);
        body.WriteUInt64(absent.Bits | (hasSuccessor ? SuccessorFlag : 0) | ((ulong)waived.Bits << WaivedShift));
        body.WriteVersion(includingRow);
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
        bool valid = reader.IsFullyRead && status <= ReadStatus.AlreadyApplied;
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
            Answer = status == ReadStatus.AlreadyApplied ? bytes : default,
        };
        return valid;
    }

    private static ByteWriter Header(
        PeerBuffer to, ushort partition, ulong operation, ReadStatus status, bool isInSync, bool withData,
        bool isLocallyInSync = false)
    {
        ByteWriter body = to.Begin(PeerMessageKind.ReadReply, partition);
        body.WriteUInt64(operation);
        body.WriteByte((byte)status);
        body.WriteByte(SyncByte.Of(isInSync, isLocallyInSync));
        body.WriteByte(withData ? (byte)1 : (byte)0);
        return body;
    }
}
