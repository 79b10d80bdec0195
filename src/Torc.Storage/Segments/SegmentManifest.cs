using Torc.Base;
using Torc.Storage.Disk;

namespace Torc.Storage.Segments;

/// <summary>
/// The file that lists a log's segments, so that recovery detects a missing segment. Gaps in the sequence numbers prove
/// nothing, because compaction also removes segments from the middle of the log.
/// <code>| magic "TORCROST" | format u32 | log id u64 | count u32 | count x sequence i64 | crc32c u32 |</code>
/// The file is replaced atomically after a segment is created and before a segment is deleted. If the disk is full, the
/// old file remains. That is safe: an unlisted segment is harmless, and a missing segment is reported as damage, which
/// is repaired from the other replicas.
/// </summary>
internal sealed class SegmentManifest
{
    public const string FileName = "roster.torc";
    private const uint Format = 1;
    private const int BytesMax = 64 << 20;

    private readonly List<long> _sequences = [];

    public ulong LogId { get; private set; }

    public IReadOnlyList<long> Sequences => _sequences;

    /// <summary>
    /// Reads the manifest. Returns null if the file does not exist, as in logs from older versions. Also returns null,
    /// and sets <paramref name="problem"/>, if the file is damaged or belongs to another log. A null
    /// <paramref name="logId"/> accepts any log.
    /// </summary>
    public static SegmentManifest? Read(IDisk disk, string name, ulong? logId, out string problem)
    {
        if (ReplacedFile.Read(disk, name, BytesMax, out problem) is not { } bytes)
            return null;
        var manifest = new SegmentManifest();
        if (manifest.TryDecode(bytes) && (logId is null || logId == manifest.LogId))
            return manifest;
        problem = "is damaged or belongs to another log";
        return null;
    }

    /// <summary>Durable when it returns <see cref="DiskOutcome.Done"/>; otherwise the old file is still in place.</summary>
    public static DiskOutcome Write(IDisk disk, ulong logId, ReadOnlySpan<long> sequences)
    {
        using var bytes = new ByteWriter();
        bytes.Write("TORCROST"u8);
        bytes.WriteUInt32(Format);
        bytes.WriteUInt64(logId);
        bytes.WriteUInt32((uint)sequences.Length);
        foreach (long sequence in sequences)
            bytes.WriteInt64(sequence);
        bytes.WriteUInt32(Crc32C.Compute(bytes.Written));
        return ReplacedFile.Write(disk, FileName, bytes.Written);
    }

    /// <summary>Returns the sequences that are listed in the manifest but not present.</summary>
    public IEnumerable<long> MissingOf(IEnumerable<long> present) => _sequences.Except(present).Order();

    private bool TryDecode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < sizeof(uint) || new ByteReader(bytes[^sizeof(uint)..]).ReadUInt32() != Crc32C.Compute(bytes[..^sizeof(uint)]))
            return false;
        var reader = new ByteReader(bytes[..^sizeof(uint)]);
        ReadOnlySpan<byte> magic = "TORCROST"u8;
        bool isKnownFormat = reader.Take(magic.Length).SequenceEqual(magic) && reader.ReadUInt32() == Format;
        LogId = reader.ReadUInt64();
        for (uint count = isKnownFormat ? reader.ReadUInt32() : 0; count > 0 && !reader.Failed; count--)
            _sequences.Add(reader.ReadInt64());
        return isKnownFormat && reader.IsFullyRead;
    }
}
