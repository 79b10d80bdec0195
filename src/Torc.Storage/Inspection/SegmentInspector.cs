using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Memory;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Inspection;

/// <summary>One record of a file, as <see cref="SegmentInspector"/> lists it.</summary>
public readonly ref struct InspectedRecord
{
    internal InspectedRecord(int offset, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row)
    {
        Offset = offset;
        Bytes = header.Size;
        Kind = header.Kind.ToString();
        Flags = header.Flags;
        Keyspace = header.Keyspace;
        Partition = header.Partition;
        Version = header.Kind == RecordKind.Forget ? header.Version.Low : header.Version;
        RowLength = header.RowLength;
        Key = key;
        Row = row;
    }

    public int Offset { get; }

    public int Bytes { get; }

    /// <summary>
    /// The name of the <see cref="RecordKind"/>. In all kinds except Put (a full row) and Edit (a diff), the version
    /// field holds a log offset.
    /// </summary>
    public string Kind { get; }

    public RecordFlags Flags { get; }

    public byte Keyspace { get; }

    public ushort Partition { get; }

    public Unsigned128 Version { get; }

    public int RowLength { get; }

    public ReadOnlySpan<byte> Key { get; }

    /// <summary>The row. It is empty for a hint file (a segment's index), which contains no rows.</summary>
    public ReadOnlySpan<byte> Row { get; }
}

/// <summary>Receives the records of an inspected file, in offset order.</summary>
public interface IInspectionVisitor
{
    void Visit(in InspectedRecord record);
}

/// <summary>The result of inspecting a file: its type, its header and any problems.</summary>
public sealed class FileInspection
{
    private readonly List<Damage> _problems = [];

    /// <summary>
    /// The type of the file: "segment", "hint" (a segment's index), "spare" (a future segment), "segment list",
    /// "durable offset" (how far the log has been synced) or "unknown".
    /// </summary>
    public string Role { get; internal set; } = "unknown";

    /// <summary>The names and values of the header fields, in file order.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Header => HeaderLines;

    public long Records { get; internal set; }

    /// <summary>The end offset of the last valid record.</summary>
    public long End { get; internal set; }

    /// <summary>
    /// Whether the segment ends with a seal record. If not, it is active, or was when the process ended.
    /// </summary>
    public bool IsSealed { get; internal set; }

    /// <summary>
    /// All invalid data in the file. It includes invalid bytes after the last record of an unsealed segment, because
    /// only recovery, which sees the later segments, can distinguish a torn tail from corruption.
    /// </summary>
    public IReadOnlyList<Damage> Problems => _problems;

    internal List<KeyValuePair<string, string>> HeaderLines { get; } = [];

    internal void AddField(string name, object value) =>
        HeaderLines.Add(new KeyValuePair<string, string>(name, string.Format(CultureInfo.InvariantCulture, "{0}", value)));

    internal void Report(string file, long offset, string description) => _problems.Add(new Damage(file, offset, description));
}

/// <summary>
/// Lists and verifies one file of a shard's log, for <c>torc inspect</c>. It changes nothing, and needs neither an open
/// store nor the rest of the log.
/// </summary>
public static class SegmentInspector
{
    private const int KeyPreviewBytes = 40;

    public static FileInspection Inspect(IDisk disk, string name, IInspectionVisitor? visitor = null)
    {
        var inspection = new FileInspection();
        FileRole role = FileNames.Parse(name, out long number);
        using IDiskFile file = disk.Open(name);
        inspection.AddField("file bytes", file.Length);
        switch (role)
        {
            case FileRole.Segment:
                inspection.Role = "segment";
                InspectSegment(disk, file, name, number, inspection, visitor);
                break;
            case FileRole.Hint:
                inspection.Role = "hint";
                InspectHint(file, name, number, inspection, visitor);
                break;
            case FileRole.Spare:
                inspection.Role = "spare";
                break;
            case FileRole.Manifest:
                inspection.Role = "segment list";
                InspectManifest(disk, name, inspection);
                break;
            case FileRole.DurableOffset:
                inspection.Role = "durable offset";
                InspectDurableOffset(disk, name, inspection);
                break;
            default:
                inspection.Report(name, 0, "this is not the name of a Torc log file");
                break;
        }
        return inspection;
    }

    private static void InspectManifest(IDisk disk, string name, FileInspection inspection)
    {
        SegmentManifest? manifest = SegmentManifest.Read(disk, name, logId: null, out string problem);
        if (manifest is null)
        {
            inspection.Report(name, 0, problem);
            return;
        }
        inspection.AddField("log id", manifest.LogId.ToString("x16", CultureInfo.InvariantCulture));
        foreach (long sequence in manifest.Sequences)
            inspection.AddField("segment", FileNames.Segment(sequence));
    }

    private static void InspectDurableOffset(IDisk disk, string name, FileInspection inspection)
    {
        if (!DurableOffsetFile.TryRead(disk, out ulong logId, out long offset))
        {
            inspection.Report(name, 0,
                "the file is torn, damaged or was never written; this is harmless, because recovery ignores it");
            return;
        }
        inspection.AddField("format", DurableOffsetFile.Format);
        inspection.AddField("log id", logId.ToString("x16", CultureInfo.InvariantCulture));
        inspection.AddField("durable offset", offset);
    }

    private static void InspectSegment(IDisk disk, IDiskFile file, string name, long sequence, FileInspection inspection, IInspectionVisitor? visitor)
    {
        byte[] bytes = new byte[(int)Math.Min(file.Length, StorageOptions.SegmentBytesMax)];
        SegmentFile.ReadLeniently(file, bytes);
        SegmentHeaderState state = SegmentHeader.Read(bytes.AsSpan(0, Math.Min(bytes.Length, SegmentHeader.Bytes)), out SegmentHeader header);
        ulong? logId = state == SegmentHeaderState.Valid ? header.LogId : LogIdOfOtherSegments(disk);
        switch (state)
        {
            case SegmentHeaderState.Valid:
                Describe(header, inspection);
                if (header.Sequence != sequence)
                    inspection.Report(name, 0,
                        $"the header belongs to segment {header.Sequence}: "
                            + "the file was being recycled, or was renamed");
                break;
            case SegmentHeaderState.Empty:
                inspection.Report(name, 0, "the header was never written");
                break;
            case SegmentHeaderState.OtherFormat:
                inspection.Report(name, 0,
                    $"format {BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(8))}, but this version of Torc "
                        + $"reads formats up to {SegmentHeader.FormatMax}");
                return;
            default:
                inspection.Report(name, 0, "the header's checksum or magic number is wrong");
                break;
        }
        if (logId == null)
        {
            inspection.Report(name, SegmentHeader.Bytes,
                "records cannot be verified: no valid header contains the log's ID");
            return;
        }
        Walk(bytes, name, logId.Value, sequence, inspection, visitor);
    }

    private static void Walk(byte[] bytes, string name, ulong logId, long sequence, FileInspection inspection, IInspectionVisitor? visitor)
    {
        inspection.End = SegmentHeader.Bytes;
        var walker = new RecordWalker(bytes, SegmentHeader.Bytes, logId, sequence);
        for (WalkStep step = walker.Next(); step != WalkStep.End; step = walker.Next())
        {
            if (step == WalkStep.Bad)
            {
                string? description = Diagnose(bytes.AsSpan(walker.Offset, walker.End - walker.Offset), bytes.Length - walker.Offset,
                    RecordCodec.ChecksumSeed(logId, sequence, walker.Offset), isAtEnd: walker.End == bytes.Length);
                if (description != null)
                    inspection.Report(name, walker.Offset, description);
                continue;
            }
            inspection.Records++;
            inspection.End = walker.End;
            inspection.IsSealed = walker.Header.Kind == RecordKind.Seal;
            visitor?.Visit(new InspectedRecord(walker.Offset, walker.Header, RecordCodec.Key(walker.Record), RecordCodec.Row(walker.Record, walker.Header)));
        }
    }

    /// <summary>Describes why a range is not a valid record. Returns null for unused space at the end.</summary>
    private static string? Diagnose(ReadOnlySpan<byte> bad, int roomBytes, uint seed, bool isAtEnd)
    {
        if (!bad.ContainsAnyExcept((byte)0))
            return isAtEnd ? null : $"{bad.Length} zero bytes between records: a write is missing";
        if (!RecordCodec.TryReadHeader(bad, roomBytes, out RecordHeader header))
            return $"{bad.Length} bytes that do not start with a record header";
        if (header.Size > bad.Length)
            return $"{bad.Length} bytes: a {header.Kind} record claims to have {header.Size} bytes, but a valid record "
                + "starts within that range";
        ReadOnlySpan<byte> record = bad[..header.Size];
        uint stored = BinaryPrimitives.ReadUInt32LittleEndian(record), computed = Base.Crc32C.Compute(record[4..], seed);
        string key = Encoding.Latin1.GetString(RecordCodec.Key(record)[..Math.Min(KeyPreviewBytes, header.KeyLength)]);
        string advice = isAtEnd ? "; this may be old data in a recycled file, a torn write, or corruption" : "";
        return $"{bad.Length} bytes: a {header.Kind} record of {header.Size} bytes, database {header.Keyspace}, "
            + $"partition {header.Partition}, key \"{key}\", "
            + $"whose checksum is {stored:x8} and should be {computed:x8}{advice}";
    }

    private static void Describe(in SegmentHeader header, FileInspection inspection)
    {
        inspection.AddField("format", header.Format);
        inspection.AddField("sequence", header.Sequence);
        inspection.AddField("segment bytes", header.SegmentBytes);
        inspection.AddField("shard index", header.ShardIndex);
        // A run is one lifetime of the process, identified by the sequence number of its first segment.
        inspection.AddField("run", header.Run);
        inspection.AddField("durability", header.Durability);
        inspection.AddField("durable offset", header.DurableOffset);
        inspection.AddField("log id", header.LogId.ToString("x16", CultureInfo.InvariantCulture));
    }

    private static ulong? LogIdOfOtherSegments(IDisk disk)
    {
        Span<byte> bytes = stackalloc byte[SegmentHeader.Bytes];
        foreach (DiskFileInfo other in disk.List())
        {
            if (FileNames.Parse(other.Name, out _) != FileRole.Segment || other.Length < SegmentHeader.Bytes)
                continue;
            using IDiskFile file = disk.Open(other.Name);
            if (file.Read(0, bytes) == DiskOutcome.Done && SegmentHeader.Read(bytes, out SegmentHeader header) == SegmentHeaderState.Valid)
                return header.LogId;
        }
        return null;
    }

    private static void InspectHint(IDiskFile file, string name, long sequence, FileInspection inspection, IInspectionVisitor? visitor)
    {
        using var bytes = new NativeBuffer((int)Math.Min(file.Length, int.MaxValue / 2));
        SegmentFile.ReadLeniently(file, bytes.Span);
        // The log ID is at offset 24 of the header.
        ulong logId = bytes.Length < SegmentIndex.HeaderBytes ? 0 : BinaryPrimitives.ReadUInt64LittleEndian(bytes.Span[24..]);
        SegmentIndex? index = SegmentIndex.TryDecode(bytes, logId, sequence, StorageOptions.SegmentBytesMax);
        if (index == null)
        {
            inspection.Report(name, 0,
                "not a valid hint file for this segment; it will be rebuilt from the segment at the next start");
            return;
        }
        inspection.AddField("format", SegmentIndex.Format);
        inspection.AddField("sequence", sequence);
        inspection.AddField("end of the segment", index.End);
        inspection.AddField("key and partition removals", index.ControlRecords);
        inspection.AddField("known durable offset", index.KnownDurableOffset);
        inspection.Records = index.Count;
        inspection.End = index.End;
        for (int entryIndex = 0; visitor != null && entryIndex < index.Count; entryIndex++)
        {
            IndexEntry entry = index[entryIndex];
            var header = new RecordHeader(entry.Kind, entry.Flags, entry.Keyspace, entry.Partition, entry.Version, entry.KeyLength, entry.RowLength);
            visitor.Visit(new InspectedRecord(entry.Offset, header, index.Key(entry), default));
        }
    }
}
