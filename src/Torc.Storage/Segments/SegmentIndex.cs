using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Memory;
using Torc.Storage.Records;

namespace Torc.Storage.Segments;

/// <summary>
/// The metadata that recovery needs for a put, forget (remove key) or drop (remove partition) record.
/// </summary>
internal readonly record struct IndexEntry(
    ulong Hash, Unsigned128 Version, int Offset, int KeyLength, int RowLength, RecordKind Kind, RecordFlags Flags,
    byte Keyspace, ushort Partition, int KeyStart)
{
    public int Size => (int)RecordCodec.SizeOf(KeyLength, RowLength);
}

/// <summary>The fields of a hint file's header that are needed to read its body.</summary>
internal readonly record struct IndexHeader(long End, int Entries, int KeyBytes, uint BodyChecksum);

/// <summary>
/// Lists the records of a segment in offset order, without their rows. It is stored as the segment's hint file,
/// little-endian:
/// <code>
///   0          8        12       16         24       32    36        40          44        48             56         60   64
///   +----------+--------+--------+----------+--------+-----+---------+-----------+---------+--------------+----------+----+---------+------+
///   | TORCHINT | format | CRC32C | sequence | log id | end | entries | key bytes | control |   durable    | body CRC | 0  | entries | keys |
///   |          |  u32   |  u32   |   i64    |  u64   | u32 |   u32   |    u32    |   u32   |     i64      |   u32    | x4 | 44 each |      |
///   +----------+--------+--------+----------+--------+-----+---------+-----------+---------+--------------+----------+----+---------+------+
///   entry:  hash u64 | version 16 bytes | offset / 8 u32 | row bytes u32 | key bytes u24, kind u8 | flags u8 | keyspace u8 | partition u16 | key start u32
/// </code>
/// <c>end</c> is where the segment's records end, <c>control</c> counts forget and drop records, and <c>durable</c> is
/// the highest durable offset in the segment's marker records. A hint file is never synced, because it is rebuilt if it
/// is missing, torn or from another segment. It is trusted only if the whole segment is below the log's durable offset,
/// since the segment itself could otherwise be torn.
/// </summary>
internal sealed unsafe class SegmentIndex : IDisposable
{
    public const int HeaderBytes = 64;
    public const int EntryBytes = 44;
    public const uint Format = 1;
    private const ulong Magic = 0x544E_4948_4352_4F54; // "TORCHINT"

    private readonly NativeBuffer _file;
    private readonly int _keysStart;

    private SegmentIndex(NativeBuffer file)
    {
        _file = file;
        Count = BinaryPrimitives.ReadInt32LittleEndian(file.Span[36..]);
        _keysStart = HeaderBytes + (Count * EntryBytes);
    }

    public int Count { get; private set; }

    public int End => BinaryPrimitives.ReadInt32LittleEndian(_file.Span[32..]);

    public int ControlRecords => BinaryPrimitives.ReadInt32LittleEndian(_file.Span[44..]);

    public long KnownDurableOffset => BinaryPrimitives.ReadInt64LittleEndian(_file.Span[48..]);

    public IndexEntry this[int index]
    {
        get
        {
            ReadOnlySpan<byte> entry = _file.Span.Slice(HeaderBytes + (index * EntryBytes), EntryBytes);
            uint keyAndKind = BinaryPrimitives.ReadUInt32LittleEndian(entry[32..]);
            return new IndexEntry(
                BinaryPrimitives.ReadUInt64LittleEndian(entry), Unsigned128.ReadLittleEndian(entry[8..]), OffsetOf(index),
                (int)(keyAndKind & RecordCodec.KeyBytesMax), BinaryPrimitives.ReadInt32LittleEndian(entry[28..]), (RecordKind)(keyAndKind >> 24),
                (RecordFlags)entry[36], entry[37], BinaryPrimitives.ReadUInt16LittleEndian(entry[38..]), BinaryPrimitives.ReadInt32LittleEndian(entry[40..]));
        }
    }

    /// <summary>
    /// Validates a hint file and takes ownership of its buffer. Returns null if it is not valid for this segment, and
    /// the caller then still owns the buffer.
    /// </summary>
    public static SegmentIndex? TryDecode(NativeBuffer file, ulong logId, long sequence, int segmentBytes)
    {
        ReadOnlySpan<byte> bytes = file.Span;
        bool isValid = ReadHeader(bytes, bytes.Length, logId, sequence) is { } header && header.End <= segmentBytes
            && header.BodyChecksum == Crc32C.Compute(bytes[HeaderBytes..]);
        return isValid ? new SegmentIndex(file) : null;
    }

    /// <summary>Decodes the start of a hint file. Returns null if it is not valid for this segment.</summary>
    public static IndexHeader? ReadHeader(ReadOnlySpan<byte> bytes, long fileBytes, ulong logId, long sequence)
    {
        if (bytes.Length < HeaderBytes || BinaryPrimitives.ReadUInt64LittleEndian(bytes) != Magic
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]) != Format
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]) != HeaderChecksum(bytes)
            || BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]) != sequence
            || BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]) != logId)
            return null;
        long entries = BinaryPrimitives.ReadUInt32LittleEndian(bytes[36..]);
        long keyBytes = BinaryPrimitives.ReadUInt32LittleEndian(bytes[40..]);
        if (fileBytes > int.MaxValue || fileBytes != HeaderBytes + (entries * EntryBytes) + keyBytes)
            return null;
        return new IndexHeader(
            End: BinaryPrimitives.ReadUInt32LittleEndian(bytes[32..]), (int)entries, (int)keyBytes,
            BodyChecksum: BinaryPrimitives.ReadUInt32LittleEndian(bytes[56..]));
    }

    /// <summary>
    /// Computes the checksum of the entries followed by the keys from their separate checksums. A CRC is linear, so a
    /// seed has the same effect on the keys' checksum as on the checksum of an equally long run of zeros.
    /// </summary>
    public static uint BodyChecksum(uint entriesChecksum, uint keysChecksum, int keyBytes)
    {
        const int ZeroBytes = 4096;
        Span<byte> zeros = stackalloc byte[ZeroBytes];
        zeros.Clear();
        uint seeded = entriesChecksum;
        uint unseeded = 0;
        for (int left = keyBytes; left > 0; left -= ZeroBytes)
        {
            seeded = Crc32C.Compute(zeros[..Math.Min(left, ZeroBytes)], seeded);
            unseeded = Crc32C.Compute(zeros[..Math.Min(left, ZeroBytes)], unseeded);
        }
        return keysChecksum ^ seeded ^ unseeded;
    }

    /// <summary>Reads a hint file. Returns null if it is unreadable or invalid.</summary>
    public static SegmentIndex? TryRead(IDisk disk, string name, long length, ulong logId, long sequence, int segmentBytes)
    {
        if (length is < HeaderBytes or > int.MaxValue)
            return null;
        using IDiskFile opened = disk.Open(name);
        var file = new NativeBuffer((int)length);
        SegmentIndex? index = null;
        try
        {
            if (opened.Read(0, file.Span) == DiskOutcome.Done)
                index = TryDecode(file, logId, sequence, segmentBytes);
            return index;
        }
        finally
        {
            if (index == null)
                file.Dispose();
        }
    }

    public ReadOnlySpan<byte> File => _file.Span;

    public void Dispose() => _file.Dispose();

    /// <summary>The entries in their raw layout, for access without decoding or copying.</summary>
    public ReadOnlySpan<IndexRecord> Records => MemoryMarshal.Cast<byte, IndexRecord>(_file.Span.Slice(HeaderBytes, Count * EntryBytes));

    /// <summary>Returns a pointer to an entry's key, which is valid until the index is disposed.</summary>
    public byte* KeyPointer(in IndexRecord record)
    {
        Check.That(record.KeyStart >= 0 && record.KeyStart + (long)record.KeyLength <= _file.Length - _keysStart);
        return _file.Pointer + _keysStart + record.KeyStart;
    }

    public ReadOnlySpan<byte> Key(in IndexEntry entry) => _file.Span.Slice(_keysStart + entry.KeyStart, entry.KeyLength);

    /// <summary>Drops the entries at or after an offset, to remove a torn tail.</summary>
    public void CutAt(int offset)
    {
        while (Count > 0 && OffsetOf(Count - 1) >= offset)
            Count--;
    }

    internal static uint HeaderChecksum(ReadOnlySpan<byte> file) =>
        Crc32C.Compute(file[16..HeaderBytes], Crc32C.Compute(file[..12]));

    internal static void WriteHeader(
        Span<byte> file, ulong logId, long sequence, int end, int entries, int keyBytes, int controlRecords,
        long knownDurableOffset, uint bodyChecksum)
    {
        file[..HeaderBytes].Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(file, Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(file[8..], Format);
        BinaryPrimitives.WriteInt64LittleEndian(file[16..], sequence);
        BinaryPrimitives.WriteUInt64LittleEndian(file[24..], logId);
        BinaryPrimitives.WriteInt32LittleEndian(file[32..], end);
        BinaryPrimitives.WriteInt32LittleEndian(file[36..], entries);
        BinaryPrimitives.WriteInt32LittleEndian(file[40..], keyBytes);
        BinaryPrimitives.WriteInt32LittleEndian(file[44..], controlRecords);
        BinaryPrimitives.WriteInt64LittleEndian(file[48..], knownDurableOffset);
        BinaryPrimitives.WriteUInt32LittleEndian(file[56..], bodyChecksum);
        BinaryPrimitives.WriteUInt32LittleEndian(file[12..], HeaderChecksum(file));
    }

    private int OffsetOf(int index) =>
        BinaryPrimitives.ReadInt32LittleEndian(_file.Span.Slice(HeaderBytes + (index * EntryBytes) + 24)) * RecordCodec.AlignmentBytes;
}
