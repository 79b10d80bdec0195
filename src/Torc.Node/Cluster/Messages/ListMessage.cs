namespace Torc.Node.Cluster.Messages;

/// <summary>
/// Asks a replica to list its rows in a hash range, for anti-entropy repair: <c>operation u64 | keyspace u8 | from u64
/// | to u64 | budget u32</c>. The bound <c>to</c> is exclusive, and 0 means no upper bound. The budget is the
/// approximate number of rows to list. The answer is a <see cref="ListReply"/>.
/// </summary>
public readonly record struct ListMessage(ulong Operation, byte Keyspace, ulong From, ulong To, int Budget)
{
    public void Write(PeerBuffer to, ushort partition)
    {
        ByteWriter body = to.Begin(PeerMessageKind.List, partition);
        body.WriteUInt64(Operation);
        body.WriteByte(Keyspace);
        body.WriteUInt64(From);
        body.WriteUInt64(To);
        body.WriteUInt32((uint)Budget);
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ListMessage message)
    {
        var reader = new ByteReader(body);
        message = new ListMessage(
            reader.ReadUInt64(), reader.ReadByte(), reader.ReadUInt64(), reader.ReadUInt64(), (int)reader.ReadUInt32());
        return reader.IsFullyRead && Torc.Core.Repair.HashRange.IsNonEmpty(message.From, message.To)
            && message.Budget is > 0 and <= ScanMessage.BudgetMax;
    }
}

/// <summary>
/// Lists the rows in the hash range [from, end): <c>operation u64 | status u8 | in sync u8 | end u64 |
/// RangeListing</c>.
/// </summary>
public readonly ref struct ListReply
{
    public ulong Operation { get; private init; }

    public ReadStatus Status { get; private init; }

    public bool IsInSync => Sync == SyncByte.InSync; // the replica is not catching up, so it counts toward quorums

    public bool IsLocallyInSync => Sync == SyncByte.LocallyInSync; // in sync only within its data center

    private byte Sync { get; init; }

    public ulong End { get; private init; }

    public ReadOnlySpan<byte> Listing { get; private init; }

    public static ByteWriter Begin(
        PeerBuffer to, ushort partition, ulong operation, ReadStatus status, bool isInSync, ulong end,
        bool isLocallyInSync = false)
    {
        ByteWriter body = to.Begin(PeerMessageKind.ListReply, partition);
        body.WriteUInt64(operation);
        body.WriteByte((byte)status);
        body.WriteByte(SyncByte.Of(isInSync, isLocallyInSync));
        body.WriteUInt64(end);
        return body;
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ListReply message)
    {
        var reader = new ByteReader(body);
        message = new ListReply
        {
            Operation = reader.ReadUInt64(),
            Status = (ReadStatus)reader.ReadByte(),
            Sync = reader.ReadByte(),
            End = reader.ReadUInt64(),
            Listing = reader.TakeRest(),
        };
        return !reader.Failed && message.Status <= ReadStatus.Refused;
    }
}
