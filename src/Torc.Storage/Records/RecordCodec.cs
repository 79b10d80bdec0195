using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Storage.Records;

/// <summary>The type of a log record. The values are persisted and frozen by a test.</summary>
internal enum RecordKind : byte
{
    /// <summary>Sets the key's row.</summary>
    Put = 1,

    /// <summary>Cancels the key's records in the <see cref="RemovalRange"/> of the version field.</summary>
    Forget = 2,

    /// <summary>Cancels all records of the (keyspace, partition) before the log offset in the version field.</summary>
    Drop = 3,

    /// <summary>The log is durable up to the log offset in the version field.</summary>
    FlushMark = 4,

    /// <summary>Marks a clean shutdown. Everything before this record is durable.</summary>
    CleanStop = 5,

    /// <summary>The last record of a full segment.</summary>
    Seal = 6,

    /// <summary>
    /// The difference from the key's previous row (see <see cref="Edits.EditCodec"/>). Requires segment format 2.
    /// </summary>
    Edit = 7,
}

/// <summary>The fixed part of a record, decoded.</summary>
internal readonly record struct RecordHeader(
    RecordKind Kind, RecordFlags Flags, byte Keyspace, ushort Partition, Unsigned128 Version, int KeyLength, int RowLength)
{
    /// <summary>Bytes in the log, padding included.</summary>
    public int Size => (int)RecordCodec.SizeOf(KeyLength, RowLength);
}

/// <summary>
/// Encodes log records. They are stored back to back in a segment, aligned to 8 bytes, with little-endian integers:
/// <code>
///   0        4           8          11     12      13         14          16         32
///   +--------+-----------+----------+------+-------+----------+-----------+----------+-----+-----+---------+
///   | CRC32C | row bytes | key bytes| kind | flags | keyspace | partition | version  | key | row | padding |
///   |  u32   |    u32    |   u24    |  u8  |  u8   |    u8    |    u16    | 16 bytes |     |     |         |
///   +--------+-----------+----------+------+-------+----------+-----------+----------+-----+-----+---------+
/// </code>
/// The checksum covers the rest of the record, including the zero padding, and its <see cref="ChecksumSeed"/> depends on the
/// log ID, the segment and the offset. A record is therefore valid only at its own position, which rules out old data
/// in a recycled file, misdirected writes, and values that look like records. Each record's length leads to the next
/// record. After corruption, <see cref="RecordWalker"/> tries every multiple of 8. Marks (FlushMark, CleanStop and
/// Seal) have a log offset in the version field, and no key or row.
/// <para>
/// In memory only, the checksum field is reused as shown below. A store without files always does this. Other stores do
/// so only after the record has been written to its file, and then set the highest bit of the flags.
/// <code>
///   bits 0..1   slack: the unused 8-byte words after a record that overwrote a longer one (only without files)
///   bits 2..31  the key's last access time in seconds, or 0 if unknown, for eviction by age
/// </code>
/// </para>
/// </summary>
internal static class RecordCodec
{
    public const int HeaderBytes = 32;
    public const int AlignmentBytes = 8;
    public const int KeyBytesMax = (1 << 24) - 1;
    private const uint SlackMask = 3;
    private const int AccessTimeShift = 2;
    private const byte AccessTimeFlag = 1 << 7;
    private const byte FlagsMask =
        (byte)(RecordFlags.Tombstone | RecordFlags.HasDeadline | RecordFlags.HasFieldDeadlines);

    public static long SizeOf(long keyLength, long rowLength) =>
        (HeaderBytes + keyLength + rowLength + AlignmentBytes - 1) & -AlignmentBytes;

    /// <summary>Whether the record describes the log itself instead of keys.</summary>
    public static bool IsLogMarker(RecordKind kind) => kind is RecordKind.FlushMark or RecordKind.CleanStop or RecordKind.Seal;

    /// <summary>Returns the initial checksum value for a record at this position.</summary>
    public static uint ChecksumSeed(ulong logId, long sequence, int offset) =>
        Crc32C.Compute((ulong)offset, Crc32C.Compute((ulong)sequence, Crc32C.Compute(logId, seed: 0)));

    /// <summary>
    /// Writes a record, except for its checksum. <paramref name="to"/> must have exactly the record's size.
    /// </summary>
    public static void Write(Span<byte> to, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row) => Write(to, header, key, row, firstWord: 0);

    /// <summary>
    /// Overwrites a record of the same key and at least the same size, in a store without files. A concurrent scan of
    /// the segment always sees valid record boundaries, because the filler for the leftover space is written before the
    /// new length is published.
    /// </summary>
    /// <param name="slot">The old record, including its slack.</param>
    public static void WriteOver(Span<byte> slot, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row)
    {
        int size = header.Size, slack = slot.Length - size;
        if (slack >= HeaderBytes)
        {
            var filler = new RecordHeader(RecordKind.FlushMark, RecordFlags.None, 0, 0, 0, 0, slack - HeaderBytes);
            BinaryPrimitives.WriteUInt64LittleEndian(slot[(size + 8)..], (ulong)filler.Kind << 24);
            BinaryPrimitives.WriteUInt64LittleEndian(slot[size..], (ulong)(uint)filler.RowLength << 32);
            slack = 0;
        }
        Write(slot[..size], header, key, row, (uint)(slack / AlignmentBytes));
    }

    /// <summary>Returns the number of unused bytes after a record, in a store without files.</summary>
    public static int SlackBytes(ReadOnlySpan<byte> record) => (int)(BinaryPrimitives.ReadUInt32LittleEndian(record) & SlackMask) * AlignmentBytes;

    /// <summary>
    /// Returns the distance to the next record, in a store without files. The record may be overwritten concurrently,
    /// so its length and slack are read with one atomic load.
    /// </summary>
    public static int SizeWithSlack(ReadOnlySpan<byte> record)
    {
        ulong firstWord = Volatile.Read(in MemoryMarshal.AsRef<ulong>(record));
        return (int)SizeOf(KeyLength(record), (long)(firstWord >> 32)) + (int)((uint)firstWord & SlackMask) * AlignmentBytes;
    }

    /// <summary>
    /// Resets the slack of a record that has been copied to a new position, in a store without files.
    /// </summary>
    public static void ClearSlack(Span<byte> record) =>
        BinaryPrimitives.WriteUInt32LittleEndian(record, BinaryPrimitives.ReadUInt32LittleEndian(record) & ~SlackMask);

    /// <summary>
    /// Stores the key's access time in an in-memory record. Skips the write if the time is unchanged.
    /// </summary>
    /// <param name="record">The record, which has just been read and is therefore in the CPU cache.</param>
    /// <param name="second">The access time in seconds, which must be positive.</param>
    /// <param name="hasFile">Whether the time replaces a checksum, which remains available in the file.</param>
    public static void WriteAccessTime(Span<byte> record, uint second, bool hasFile)
    {
        uint firstWord = BinaryPrimitives.ReadUInt32LittleEndian(record), accessBits = second << AccessTimeShift;
        if (hasFile && (record[12] & AccessTimeFlag) == 0)
            // Set the flag first, so that a concurrent verifier knows why the checksum does not match.
            Volatile.Write(ref record[12], (byte)(record[12] | AccessTimeFlag));
        else if (hasFile ? firstWord == accessBits : (firstWord & ~SlackMask) == accessBits)
            return;
        Volatile.Write(ref MemoryMarshal.AsRef<uint>(record), hasFile ? accessBits : (firstWord & SlackMask) | accessBits);
    }

    /// <summary>Returns the access time that <see cref="WriteAccessTime"/> stored, or 0 if it is unknown.</summary>
    public static uint AccessTimeOf(ReadOnlySpan<byte> record, bool hasFile) =>
        hasFile && !HasAccessTime(record) ? 0 : BinaryPrimitives.ReadUInt32LittleEndian(record) >> AccessTimeShift;

    /// <summary>Whether an access time has replaced the checksum of an in-memory record.</summary>
    public static bool HasAccessTime(ReadOnlySpan<byte> record) => (Volatile.Read(in record[12]) & AccessTimeFlag) != 0;

    /// <summary>Clears the in-memory flag of a copied record. The caller must then recompute the checksum.</summary>
    public static void ClearAccessFlag(Span<byte> record) => record[12] &= FlagsMask;

    private static void Write(Span<byte> to, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row, uint firstWord)
    {
        // Write four words instead of nine fields, because the checksum's wide loads would stall on narrow stores.
        Span<byte> start = to[..HeaderBytes];
        // The write is volatile so that it is ordered after any filler that an overwrite has written.
        Volatile.Write(ref MemoryMarshal.AsRef<ulong>(start), (ulong)(uint)row.Length << 32 | firstWord);
        BinaryPrimitives.WriteUInt64LittleEndian(start[8..], (uint)key.Length | (ulong)header.Kind << 24 | (ulong)header.Flags << 32
            | (ulong)header.Keyspace << 40 | (ulong)header.Partition << 48);
        BinaryPrimitives.WriteUInt64LittleEndian(start[16..], header.Version.Low);
        BinaryPrimitives.WriteUInt64LittleEndian(start[24..], header.Version.High);
        key.CopyTo(to[HeaderBytes..]);
        row.CopyTo(to[(HeaderBytes + key.Length)..]);
        for (int padding = HeaderBytes + key.Length + row.Length; padding < to.Length; padding++)
            to[padding] = 0;
    }

    /// <summary>Changes the version of a copied record. The caller must then recompute the checksum.</summary>
    public static void WriteVersion(Span<byte> record, Unsigned128 version) => version.WriteLittleEndian(record[16..]);

    /// <summary>Sets the checksum of a record that has been written or copied to a new position.</summary>
    public static void WriteChecksum(Span<byte> record, uint seed) =>
        BinaryPrimitives.WriteUInt32LittleEndian(record, Crc32C.Compute(record[4..], seed));

    /// <summary>
    /// Decodes the header at the start of <paramref name="bytes"/>. Returns false if it is invalid or the record would
    /// exceed <paramref name="roomBytes"/>. The record cannot be trusted until <see cref="IsIntact"/> has verified it.
    /// </summary>
    public static bool TryReadHeader(ReadOnlySpan<byte> bytes, long roomBytes, out RecordHeader header)
    {
        header = default;
        if (bytes.Length < HeaderBytes)
            return false;
        var kind = (RecordKind)bytes[11];
        if (kind is < RecordKind.Put or > RecordKind.Edit || (bytes[12] & ~(FlagsMask | AccessTimeFlag)) != 0)
            return false;
        uint rowLength = BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]);
        int keyLength = KeyLength(bytes);
        if (SizeOf(keyLength, rowLength) > roomBytes)
            return false;
        header = ReadHeader(bytes);
        return true;
    }

    /// <summary>Decodes the header of a record that is known to be valid.</summary>
    public static RecordHeader ReadHeader(ReadOnlySpan<byte> record)
    {
        ReadOnlySpan<byte> bytes = record[..HeaderBytes];
        uint keyAndKind = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        return new RecordHeader((RecordKind)(keyAndKind >> 24), (RecordFlags)(bytes[12] & FlagsMask), bytes[13],
            BinaryPrimitives.ReadUInt16LittleEndian(bytes[14..]),
            Unsigned128.ReadLittleEndian(bytes[16..]), (int)(keyAndKind & KeyBytesMax), BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]));
    }

    public static int KeyLength(ReadOnlySpan<byte> record) =>
        (int)(BinaryPrimitives.ReadUInt32LittleEndian(record.Slice(8, sizeof(uint))) & KeyBytesMax);

    public static int RowLength(ReadOnlySpan<byte> record) =>
        BinaryPrimitives.ReadInt32LittleEndian(record.Slice(4, sizeof(int)));

    public static ReadOnlySpan<byte> Key(ReadOnlySpan<byte> record) => record.Slice(HeaderBytes, KeyLength(record));

    public static Unsigned128 Version(ReadOnlySpan<byte> record) =>
        Unsigned128.ReadLittleEndian(record.Slice(16, 16));

    public static RecordFlags Flags(ReadOnlySpan<byte> record) => (RecordFlags)(record[12] & FlagsMask);

    public static ReadOnlySpan<byte> Row(ReadOnlySpan<byte> record) =>
        record.Slice(HeaderBytes + KeyLength(record), RowLength(record));

    public static ReadOnlySpan<byte> Row(ReadOnlySpan<byte> record, scoped in RecordHeader header) =>
        record.Slice(HeaderBytes + header.KeyLength, header.RowLength);

    /// <summary>Verifies the checksum. <paramref name="record"/> must span exactly one record.</summary>
    public static bool IsIntact(ReadOnlySpan<byte> record, uint seed) =>
        BinaryPrimitives.ReadUInt32LittleEndian(record) == Crc32C.Compute(record[4..], seed);
}
