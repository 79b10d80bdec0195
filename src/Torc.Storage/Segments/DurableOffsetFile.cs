using System.Buffers.Binary;
using Torc.Base;
using Torc.Storage.Disk;

namespace Torc.Storage.Segments;

/// <summary>
/// Records how far the log has been durable, so that recovery detects a truncated or overwritten tail. The marker
/// records in the log cannot do that: they cover only earlier flush groups, and are lost along with the tail. The file
/// has 32 bytes, little-endian:
/// <code>
///   0          8        12       16       24               32
///   +----------+--------+--------+--------+----------------+
///   | TORCRCHD | format | CRC32C | log id | durable offset |
///   |          |  u32   |  u32   |  u64   |      i64       |
///   +----------+--------+--------+--------+----------------+
/// </code>
/// The checksum covers all other fields. The file is overwritten after each log sync, before that sync is acknowledged,
/// but is never synced itself. After a process crash it therefore covers every acknowledged write, and after a power
/// failure it has an earlier offset or is invalid. A shared sync leaves it alone, because the journal restores those
/// writes. Invariant: it is never ahead of the durable offset.
/// <para>
/// Syncing or atomically replacing the file would double the cost of a flush, and would help only if two faults
/// coincide. A file that is missing, torn, unreadable or from another log is ignored. Logs from older versions have no
/// such file.
/// </para>
/// </summary>
internal sealed class DurableOffsetFile : IDisposable
{
    public const string FileName = "reached.torc";
    public const int Bytes = 32;
    public const uint Format = 1;
    private const ulong Magic = 0x4448_4352_4352_4F54; // "TORCRCHD"

    private readonly IDiskFile _file;
    private readonly ulong _logId;

    private DurableOffsetFile(IDiskFile file, ulong logId)
    {
        _file = file;
        _logId = logId;
    }

    /// <summary>
    /// Opens or creates the file, or returns null if the disk is full. A new file becomes durable with the next
    /// directory sync. An existing file keeps its content until the first <see cref="Write"/>.
    /// </summary>
    public static DurableOffsetFile? Open(IDisk disk, ulong logId)
    {
        if (Exists(disk))
            return new DurableOffsetFile(disk.Open(FileName), logId);
        return disk.Create(FileName, Bytes, out IDiskFile? file) == DiskOutcome.Done ? new DurableOffsetFile(file!, logId) : null;
    }

    /// <summary>
    /// Returns a lower bound of the log's durable offset, or 0 if there is no valid file for this log.
    /// </summary>
    public static long Read(IDisk disk, ulong logId) => TryRead(disk, out ulong storedLogId, out long offset) && storedLogId == logId ? offset : 0;

    public static bool TryRead(IDisk disk, out ulong logId, out long offset)
    {
        logId = 0;
        offset = 0;
        if (!Exists(disk))
            return false;
        using IDiskFile file = disk.Open(FileName);
        Span<byte> bytes = stackalloc byte[Bytes];
        return file.Length >= Bytes && file.Read(0, bytes) == DiskOutcome.Done && TryDecode(bytes, out logId, out offset);
    }

    public static void Encode(Span<byte> to, ulong logId, long offset)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(to, Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(to[8..], Format);
        BinaryPrimitives.WriteUInt64LittleEndian(to[16..], logId);
        BinaryPrimitives.WriteInt64LittleEndian(to[24..], offset);
        BinaryPrimitives.WriteUInt32LittleEndian(to[12..], Checksum(to));
    }

    public static bool TryDecode(ReadOnlySpan<byte> from, out ulong logId, out long offset)
    {
        logId = BinaryPrimitives.ReadUInt64LittleEndian(from[16..]);
        offset = BinaryPrimitives.ReadInt64LittleEndian(from[24..]);
        return BinaryPrimitives.ReadUInt64LittleEndian(from) == Magic && BinaryPrimitives.ReadUInt32LittleEndian(from[8..]) == Format
            && BinaryPrimitives.ReadUInt32LittleEndian(from[12..]) == Checksum(from) && offset > 0;
    }

    /// <summary>
    /// Records that everything below the offset is durable. If the disk is full, the file keeps an older offset or is
    /// invalid, which is safe.
    /// </summary>
    public void Write(long offset)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        Encode(bytes, _logId, offset);
        _file.Write(0, bytes);
    }

    public void Dispose() => _file.Dispose();

    private static bool Exists(IDisk disk) => disk.List().Any(static file => file.Name == FileName);

    private static uint Checksum(ReadOnlySpan<byte> bytes) => Crc32C.Compute(bytes[16..Bytes], Crc32C.Compute(bytes[..12]));
}
