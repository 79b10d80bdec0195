using Torc.Core.Rows;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// What a scan may take from the start of a record on disk, which no checksum verifies. Otherwise the replica reads the
/// entire record of a key that it lists. The numbers are sent.
/// </summary>
public enum StartUse : byte
{
    /// <summary>Only the name, to skip a key that does not match.</summary>
    Name = 0,

    /// <summary>Also that the key exists, unless that depends on its expiry time or its version.</summary>
    Existence = 1,

    /// <summary>The versions, the type and the expiry time, which the coordinator compares between replicas.</summary>
    Metadata = 2,
}

/// <summary>
/// Asks a replica for a range of one database's rows in one partition, in hash order and without values: <c>operation
/// u64 | keyspace u8 | from u64 | budget u32</c>. The budget is the approximate number of rows to examine. The
/// <see cref="ScanReply"/> covers all key hashes in [from, end). From cluster level 10 on, the sender's
/// <see cref="RequesterWatermarks"/> follow: <c>GC watermark u64 | proven watermark u64</c>, and a
/// <see cref="StartUse"/> u8. The rest of the message is then a glob pattern, if the sender wants only the keys that
/// match it.
/// </summary>
public readonly record struct ScanMessage(
    ulong Operation, byte Keyspace, ulong From, int Budget, RequesterWatermarks? Watermarks = null,
    byte[]? Pattern = null, StartUse StartUse = StartUse.Name)
{
    public const int BudgetMax = 10_000;

    /// <summary>A longer glob pattern is not sent, because every request would have to copy and parse it.</summary>
    public const int PatternBytesMax = 4 << 10;

    public void Write(PeerBuffer to, ushort partition)
    {
        ByteWriter body = to.Begin(PeerMessageKind.Scan, partition);
        body.WriteUInt64(Operation);
        body.WriteByte(Keyspace);
        body.WriteUInt64(From);
        body.WriteUInt32((uint)Budget);
        if (Watermarks is { } watermarks)
        {
            body.WriteUInt64(watermarks.Watermark);
            body.WriteUInt64(watermarks.Proven);
            body.WriteByte((byte)StartUse);
            body.Write(Pattern);
        }
        to.End();
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ScanMessage message)
    {
        var reader = new ByteReader(body);
        message = new ScanMessage(reader.ReadUInt64(), reader.ReadByte(), reader.ReadUInt64(), (int)reader.ReadUInt32());
        if (reader.Remaining > 0)
        {
            var watermarks = new RequesterWatermarks(reader.ReadUInt64(), reader.ReadUInt64());
            message = message with { Watermarks = watermarks, StartUse = (StartUse)reader.ReadByte() };
        }
        if (reader.Remaining is > 0 and <= PatternBytesMax)
            message = message with { Pattern = reader.TakeRest().ToArray() };
        return reader.IsFullyRead && message.Budget is > 0 and <= BudgetMax && message.StartUse <= StartUse.Metadata;
    }
}

/// <summary>
/// A range of rows: <c>operation u64 | status u8 | in sync u8 | end u64 | flush version 16 | count u32 | entries</c>.
/// Each entry is <c>hash u64 | version 16 | key blob | row without values blob</c>, sorted by hash and key. An end of 0
/// marks the last range. The highest bit of the count says that some entries come from the starts of records, which
/// happens only if the request's <see cref="StartUse"/> allows it.
/// </summary>
public static class ScanReply
{
    internal const uint UsesStartsBit = 1u << 31;

    public static void Write(
        PeerBuffer to, ushort partition, ulong operation, ReadStatus status, bool isInSync, ulong end, Version flushVersion,
        int count, ReadOnlySpan<byte> entries, bool isLocallyInSync = false, bool usesStarts = false)
    {
        ByteWriter body = to.Begin(PeerMessageKind.ScanReply, partition);
        body.WriteUInt64(operation);
        body.WriteByte((byte)status);
        body.WriteByte(SyncByte.Of(isInSync, isLocallyInSync));
        body.WriteUInt64(end);
        body.WriteVersion(flushVersion);
        body.WriteUInt32((uint)count | (usesStarts ? UsesStartsBit : 0));
        body.Write(entries);
        to.End();
    }

    public static void WriteEntry(ByteWriter to, ulong hash, ReadOnlySpan<byte> key, in RowView row)
    {
        to.WriteUInt64(hash);
        to.WriteVersion(row.MaxVersion);
        to.WriteBlob(key);
        int lengthAt = to.Length;
        to.WriteUInt32(0);
        RowWriter.CopyWithoutValues(to, row);
        System.Buffers.Binary.BinaryPrimitives.WriteInt32LittleEndian(to.Patch(lengthAt, 4), to.Length - lengthAt - 4);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ScanReplyView view)
    {
        var reader = new ByteReader(body);
        view = new ScanReplyView
        {
            Operation = reader.ReadUInt64(),
            Status = (ReadStatus)reader.ReadByte(),
            Sync = reader.ReadByte(),
            End = reader.ReadUInt64(),
            FlushVersion = reader.ReadVersion(),
            CountAndFlag = reader.ReadUInt32(),
            Entries = reader.TakeRest(),
        };
        return !reader.Failed && view.Status <= ReadStatus.Refused;
    }
}

public readonly ref struct ScanReplyView
{
    public ulong Operation { get; init; }

    public ReadStatus Status { get; init; }

    public bool IsInSync => Sync == SyncByte.InSync; // the replica is not catching up, so it counts toward quorums

    public bool IsLocallyInSync => Sync == SyncByte.LocallyInSync; // in sync only within its data center

    internal byte Sync { get; init; }

    public ulong End { get; init; }

    /// <summary>
    /// The version of the sender's last FLUSHDB. Rows at or below it are deleted, although another replica may still
    /// list them.
    /// </summary>
    public Version FlushVersion { get; init; }

    public int Count => (int)(CountAndFlag & ~ScanReply.UsesStartsBit);

    public bool UsesStarts => (CountAndFlag & ScanReply.UsesStartsBit) != 0;

    internal uint CountAndFlag { get; init; }

    public ReadOnlySpan<byte> Entries { get; init; }
}

/// <summary>One row of a scan, without its values.</summary>
public readonly ref struct ScanEntry
{
    public ulong Hash { get; private init; }

    public ReadOnlySpan<byte> Key { get; private init; }

    public RowView Row { get; private init; }

    public static bool TryRead(ref ByteReader reader, out ScanEntry entry)
    {
        ulong hash = reader.ReadUInt64();
        Version version = reader.ReadVersion();
        ReadOnlySpan<byte> key = reader.ReadBlob();
        ReadOnlySpan<byte> bytes = reader.ReadBlob();
        entry = default;
        if (reader.Failed || !RowView.TryDecode(version, bytes, out RowView row))
            return false;
        entry = new ScanEntry { Hash = hash, Key = key, Row = row };
        return true;
    }
}
