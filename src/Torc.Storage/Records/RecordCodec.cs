using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Storage.Records;

/// <summary>What a record says. Persisted; frozen by a test.</summary>
internal enum RecordKind : byte
{
    /// <summary>The key's row from here on.</summary>
    Put = 1,

    /// <summary>The key has no record before the log offset in the version field.</summary>
    Forget = 2,

    /// <summary>The (keyspace, partition) has no record before the log offset in the version field.</summary>
    Drop = 3,

    /// <summary>The log is durable up to the log offset in the version field.</summary>
    FlushMark = 4,

    /// <summary>Everything before this record is durable, and the run ended here.</summary>
    CleanStop = 5,

    /// <summary>The last record of a full segment.</summary>
    Seal = 6,

    /// <summary>How the key's row differs from the one before, as <see cref="Edits.EditCodec"/> draws it. Since segment format 2.</summary>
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
/// A record of the log. Records lie one after the other in a segment, each on a multiple of 8 bytes, all numbers little-endian:
/// <code>
///   0        4           8          11     12      13         14          16         32
///   +--------+-----------+----------+------+-------+----------+-----------+----------+-----+-----+---------+
///   | CRC32C | row bytes | key bytes| kind | flags | keyspace | partition | version  | key | row | 0 to 8n |
///   |  u32   |    u32    |   u24    |  u8  |  u8   |    u8    |    u16    | 16 bytes |     |     |         |
///   +--------+-----------+----------+------+-------+----------+-----------+----------+-----+-----+---------+
/// </code>
/// The checksum covers everything after itself, padding included, and starts from <see cref="Seed"/>: log id, segment sequence and offset.
/// So a record is valid at its own place only: what a recycled file still holds, a misplaced sector, or a value that looks like
/// a record is not one. A record is found by the length before it; after damage, by trying every multiple of 8 (<see cref="RecordWalker"/>).
/// Marks carry a log offset in the version field and have neither key nor row.
/// <para>
/// In memory, and nowhere else, the first field may say something else: always in a store without files, and otherwise when the greatest bit of the flags is set, which it
/// is only after the record was written to its file.
/// <code>
///   bits 0..1   words of 8 bytes that follow the record and belong to no other: it took the place of a longer one (without files)
///   bits 2..31  the second in which the key was last used, 0: not known. What evicts by age finds it here
/// </code>
/// </para>
/// </summary>
internal static class RecordCodec
{
    public const int HeaderBytes = 32;
    public const int AlignmentBytes = 8;
    public const int KeyBytesMax = (1 << 24) - 1;
    private const uint RestMask = 3;
    private const int UseShift = 2;
    private const byte UsedFlag = 1 << 7;
    private const byte FlagsMask =
        (byte)(RecordFlags.Tombstone | RecordFlags.HasDeadline | RecordFlags.HasFieldDeadlines);

    public static long SizeOf(long keyLength, long rowLength) =>
        (HeaderBytes + keyLength + rowLength + AlignmentBytes - 1) & -AlignmentBytes;

    /// <summary>The record is about the log, not about keys.</summary>
    public static bool IsMark(RecordKind kind) => kind is RecordKind.FlushMark or RecordKind.CleanStop or RecordKind.Seal;

    /// <summary>Where a record's checksum starts from.</summary>
    public static uint Seed(ulong logId, long sequence, int offset) =>
        Crc32C.Compute((ulong)offset, Crc32C.Compute((ulong)sequence, Crc32C.Compute(logId, seed: 0)));

    /// <summary>Writes a record over the whole of <paramref name="to"/>, whose length is its size, but for the checksum.</summary>
    public static void Write(Span<byte> to, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row) => Write(to, header, key, row, first: 0);

    /// <summary>
    /// Writes a record that never leaves memory over another of the same key, which is as long or longer. Who walks through the segment meanwhile finds whole records: what fills
    /// the rest is there before the first word says so.
    /// </summary>
    /// <param name="place">The other record, with the words that follow it.</param>
    public static void WriteOver(Span<byte> place, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row)
    {
        int size = header.Size, rest = place.Length - size;
        if (rest >= HeaderBytes)
        {
            var filler = new RecordHeader(RecordKind.FlushMark, RecordFlags.None, 0, 0, 0, 0, rest - HeaderBytes);
            BinaryPrimitives.WriteUInt64LittleEndian(place[(size + 8)..], (ulong)filler.Kind << 24);
            BinaryPrimitives.WriteUInt64LittleEndian(place[size..], (ulong)(uint)filler.RowLength << 32);
            rest = 0;
        }
        Write(place[..size], header, key, row, (uint)(rest / AlignmentBytes));
    }

    /// <summary>Bytes that follow a record that never leaves memory and belong to no other.</summary>
    public static int RestBytes(ReadOnlySpan<byte> record) => (int)(BinaryPrimitives.ReadUInt32LittleEndian(record) & RestMask) * AlignmentBytes;

    /// <summary>
    /// Bytes from the start of a record that never leaves memory to the next one. It may be overwritten meanwhile: its length and the words that follow it come from one load, so that they
    /// belong together.
    /// </summary>
    public static int PlaceBytes(ReadOnlySpan<byte> record)
    {
        ulong first = Volatile.Read(in MemoryMarshal.AsRef<ulong>(record));
        return (int)SizeOf(KeyLength(record), (long)(first >> 32)) + (int)((uint)first & RestMask) * AlignmentBytes;
    }

    /// <summary>A record that never leaves memory was copied to where nothing follows it.</summary>
    public static void ClearRest(Span<byte> record) =>
        BinaryPrimitives.WriteUInt32LittleEndian(record, BinaryPrimitives.ReadUInt32LittleEndian(record) & ~RestMask);

    /// <summary>Remembers in a record in memory when its key was last used. It costs nothing while that is the same second.</summary>
    /// <param name="record">Was looked at just now, so that it is in the processor's cache.</param>
    /// <param name="second">Above 0.</param>
    /// <param name="hasFile">The checksum gives way: the record's own file has it.</param>
    public static void WriteUse(Span<byte> record, uint second, bool hasFile)
    {
        uint first = BinaryPrimitives.ReadUInt32LittleEndian(record), used = second << UseShift;
        if (hasFile && (record[12] & UsedFlag) == 0)
            Volatile.Write(ref record[12], (byte)(record[12] | UsedFlag)); // Before the checksum goes: who verifies the record meanwhile sees why it fails.
        else if (hasFile ? first == used : (first & ~RestMask) == used)
            return;
        Volatile.Write(ref MemoryMarshal.AsRef<uint>(record), hasFile ? used : (first & RestMask) | used);
    }

    /// <summary>When the key was last used, as <see cref="WriteUse"/> was told; 0: not known.</summary>
    public static uint UseOf(ReadOnlySpan<byte> record, bool hasFile) =>
        hasFile && !IsMarkedUsed(record) ? 0 : BinaryPrimitives.ReadUInt32LittleEndian(record) >> UseShift;

    /// <summary>The record in memory has its last use where its checksum was.</summary>
    public static bool IsMarkedUsed(ReadOnlySpan<byte> record) => (Volatile.Read(in record[12]) & UsedFlag) != 0;

    /// <summary>A copy in memory is to be what it is in a file, but for the checksum.</summary>
    public static void ClearUse(Span<byte> record) => record[12] &= FlagsMask;

    private static void Write(Span<byte> to, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row, uint first)
    {
        // Four words at once, not nine fields: short stores that longer loads of the checksum read back would stall it.
        Span<byte> start = to[..HeaderBytes];
        Volatile.Write(ref MemoryMarshal.AsRef<ulong>(start), (ulong)(uint)row.Length << 32 | first); // after what fills the rest of its place
        BinaryPrimitives.WriteUInt64LittleEndian(start[8..], (uint)key.Length | (ulong)header.Kind << 24 | (ulong)header.Flags << 32
            | (ulong)header.Keyspace << 40 | (ulong)header.Partition << 48);
        BinaryPrimitives.WriteUInt64LittleEndian(start[16..], header.Version.Low);
        BinaryPrimitives.WriteUInt64LittleEndian(start[24..], header.Version.High);
        key.CopyTo(to[HeaderBytes..]);
        row.CopyTo(to[(HeaderBytes + key.Length)..]);
        for (int padding = HeaderBytes + key.Length + row.Length; padding < to.Length; padding++)
            to[padding] = 0;
    }

    /// <summary>Checksums a record that was written, or copied to another place.</summary>
    public static void WriteChecksum(Span<byte> record, uint seed) =>
        BinaryPrimitives.WriteUInt32LittleEndian(record, Crc32C.Compute(record[4..], seed));

    /// <summary>
    /// Decodes the fixed part at the start of <paramref name="bytes"/>. False: no record starts here that ends within
    /// <paramref name="roomBytes"/>. True proves nothing before <see cref="IsIntact"/>.
    /// </summary>
    public static bool TryReadHeader(ReadOnlySpan<byte> bytes, long roomBytes, out RecordHeader header)
    {
        header = default;
        if (bytes.Length < HeaderBytes)
            return false;
        var kind = (RecordKind)bytes[11];
        if (kind is < RecordKind.Put or > RecordKind.Edit || (bytes[12] & ~(FlagsMask | UsedFlag)) != 0)
            return false;
        uint rowLength = BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]);
        int keyLength = KeyLength(bytes);
        if (SizeOf(keyLength, rowLength) > roomBytes)
            return false;
        header = ReadHeader(bytes);
        return true;
    }

    /// <summary>Decodes the fixed part of what is known to be a record.</summary>
    public static RecordHeader ReadHeader(ReadOnlySpan<byte> record)
    {
        ReadOnlySpan<byte> bytes = record[..HeaderBytes];
        uint keyAndKind = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        return new RecordHeader((RecordKind)(keyAndKind >> 24), (RecordFlags)(bytes[12] & FlagsMask), bytes[13], BinaryPrimitives.ReadUInt16LittleEndian(bytes[14..]),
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

    /// <summary>Whether the record that fills <paramref name="record"/> is what was written at the seed's place.</summary>
    public static bool IsIntact(ReadOnlySpan<byte> record, uint seed) =>
        BinaryPrimitives.ReadUInt32LittleEndian(record) == Crc32C.Compute(record[4..], seed);
}
