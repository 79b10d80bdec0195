using System.Runtime.InteropServices;
using Torc.Core.Cells.Large;
using Torc.Core.Cells.Trees;

namespace Torc.Core.Cells.Chunks;

/// <summary>
/// Lists the chunks of a value that is too large for one log record. The value consists of a checkpoint (its content at
/// some point in time) and a journal of the later changes. Both are stored in chunks, except for the journal's tail,
/// which is inline. A row with such a value is stored and sent as an encoded manifest:
/// <code>
///  manifest  7 | summary blob | content length u32 | checkpoint header blob | checkpoint chunk IDs blob |
///            skipped u32 | journal chunk IDs blob | tail
///  paged     the same, with 0xFFFFFFFF | content length i64 | main root | side root in place of the first u32
///  root      height u8 | ID (20 bytes) | length i64 | elements i32 | checksum u64
///  journal   skipped bytes, which the checkpoint already includes | a ValuePatch blob for each change
/// </code>
/// The summary is the encoded row without its content. No other row encoding starts with 7. A manifest has the version
/// and the digest of its row, but replicas may have different manifests for the same row.
/// </summary>
public sealed class ChunkManifest
{
    internal const byte StubMark = 7;

    private const int FixedBytes = 1 + (6 * sizeof(int));
    private const uint PagedMark = uint.MaxValue;

    private readonly List<ChunkId> _journal = [];
    private readonly List<long> _journalEnds = [];
    private readonly List<byte> _tail = [];
    private int _tailStart;
    private long _sealedBytes;

    /// <summary>The value's header at the time of the checkpoint.</summary>
    public byte[] Header { get; private init; } = [];

    public IReadOnlyList<ChunkId> Checkpoint { get; private init; } = [];

    /// <summary>The checkpoint of a paged value, which then has no <see cref="Checkpoint"/> chunks.</summary>
    public TreeRoots? Trees { get; private set; }

    public long CheckpointBytes { get; private init; }

    public IReadOnlyList<ChunkId> Journal => _journal;

    public IEnumerable<ChunkId> All => Checkpoint.Concat(_journal);

    /// <summary>The number of leading journal bytes to skip, because the checkpoint already includes them.</summary>
    public int Skipped { get; private init; }

    /// <summary>The length of the journal, including the skipped bytes.</summary>
    public long JournalBytes => _sealedBytes + Tail.Length;

    public ReadOnlySpan<byte> Tail => CollectionsMarshal.AsSpan(_tail)[_tailStart..];

    /// <summary>The size of the encoded manifest, excluding the summary.</summary>
    public int StubBytes => FixedBytes + Header.Length + ((Checkpoint.Count + _journal.Count) * ChunkId.Bytes) + Tail.Length
        + (Trees is null ? 0 : sizeof(long) + (2 * TreeRoot.Bytes));

    public static bool IsStub(ReadOnlySpan<byte> row) => row is [StubMark, ..];

    /// <summary>Replaces the first bytes of the journal's tail with the chunk that now stores them.</summary>
    public void Seal(ChunkId part)
    {
        _journal.Add(part);
        _sealedBytes += part.Length;
        _journalEnds.Add(_sealedBytes);
        _tailStart += part.Length;
        if (_tailStart < _tail.Count / 2)
            return;
        _tail.RemoveRange(0, _tailStart);
        _tailStart = 0;
        _tail.Capacity = Math.Min(_tail.Capacity, 8 * (_tail.Count + part.Length));
    }

    /// <summary>Returns a manifest of the same value with a newer checkpoint.</summary>
    /// <param name="header">The value's header at the checkpoint.</param>
    /// <param name="checkpoint">The chunks that hold the content at the checkpoint.</param>
    /// <param name="journalBytes">The length of the journal at the checkpoint.</param>
    public ChunkManifest With(byte[] header, IReadOnlyList<ChunkId> checkpoint, long journalBytes)
    {
        int first = 0;
        for (; first < _journal.Count && journalBytes >= _journal[first].Length; first++)
            journalBytes -= _journal[first].Length;
        return first < _journal.Count
            ? Of(header, checkpoint, (int)journalBytes, _journal[first..], Tail)
            : Of(header, checkpoint, 0, [], Tail[(int)journalBytes..]);
    }

    /// <summary>Returns a manifest of the same value with paged trees as its checkpoint.</summary>
    public ChunkManifest With(byte[] header, TreeRoots trees, long journalBytes)
    {
        ChunkManifest paged = With(header, [], journalBytes);
        paged.Trees = trees;
        return paged;
    }

    /// <summary>
    /// Returns the chunk that holds a journal position and the offset within it, or null if the position is in the
    /// tail.
    /// </summary>
    public (ChunkId Chunk, int Offset)? Locate(long position)
    {
        if (position >= _sealedBytes)
            return null;
        int found = _journalEnds.BinarySearch(position), index = found < 0 ? ~found : found + 1;
        return (_journal[index], (int)(position - _journalEnds[index] + _journal[index].Length));
    }

    public void WriteStub(ByteWriter to, ReadOnlySpan<byte> summary, long contentBytes)
    {
        to.WriteByte(StubMark);
        to.WriteBlob(summary);
        to.WriteUInt32(Trees is null ? checked((uint)contentBytes) : PagedMark);
        if (Trees is not null)
        {
            to.WriteInt64(contentBytes);
            Trees.Main.Write(to);
            Trees.Side.Write(to);
        }
        to.WriteBlob(Header);
        Write(to, Checkpoint);
        to.WriteUInt32((uint)Skipped);
        Write(to, _journal);
        to.Write(Tail);
    }

    /// <summary>Copies an encoded manifest, replacing its summary.</summary>
    public static void Rewrite(ByteWriter to, ReadOnlySpan<byte> stub, ReadOnlySpan<byte> summary)
    {
        to.WriteByte(StubMark);
        to.WriteBlob(summary);
        to.Write(stub[(1 + sizeof(int) + SummaryOf(stub).Length)..]);
    }

    /// <summary>Copies an encoded manifest with a new version and expiry time, and without request IDs.</summary>
    public static Version Renew(ByteWriter to, ReadOnlySpan<byte> stub, Version version, RowKind kind, long deadlineMs)
    {
        using var summary = new ByteWriter();
        RowWriter.Value(summary, version, kind, LargeRow.HeaderIn(SummaryOf(stub)), deadlineMs);
        Rewrite(to, stub, summary.Written);
        return version;
    }

    /// <summary>
    /// Writes the manifest of a string after a write far beyond its end. The zeros in the gap take no space.
    /// </summary>
    public static void WriteExtended(ByteWriter to, in RowView row, Version version, int offset, ReadOnlySpan<byte> added)
    {
        using ByteWriter summary = new(), patch = new();
        RowWriter.BeginValue(summary, version, RowKind.String, row.DeadlineMs);
        ChunkManifest? parts = (row.Large as LargeRow)?.Parts;
        var splices = new PatchWriter(patch);
        if (parts is null)
            splices.Splice(0, 0).Write(row.Value);
        splices.Splice(parts is null ? offset - row.ValueLength : offset, 0).Write(added);
        splices.Header();
        (parts ?? new ChunkManifest()).WriteStub(to, summary.Written, offset + added.Length);
        to.WriteBlob(patch.Written);
    }

    /// <summary>Decodes a manifest, or returns null if the bytes are malformed.</summary>
    internal static ChunkManifest? Read(ReadOnlySpan<byte> stub, out ReadOnlySpan<byte> summary, out long contentBytes)
    {
        var reader = new ByteReader(stub[1..]);
        summary = reader.ReadBlob();
        contentBytes = (int)reader.ReadUInt32();
        TreeRoots? trees = null;
        if ((uint)contentBytes == PagedMark)
        {
            contentBytes = reader.ReadInt64();
            trees = new TreeRoots(TreeRoot.Read(ref reader), TreeRoot.Read(ref reader));
        }
        byte[] header = reader.ReadBlob().ToArray();
        List<ChunkId>? checkpoint = ReadIds(reader.ReadBlob());
        int skipped = (int)reader.ReadUInt32();
        List<ChunkId>? journal = ReadIds(reader.ReadBlob());
        if (reader.Failed || contentBytes < 0 || skipped < 0 || checkpoint is null || journal is null)
            return null;
        ChunkManifest manifest = Of(header, checkpoint, skipped, journal, reader.TakeRest());
        manifest.Trees = trees;
        return manifest;
    }

    /// <summary>Adds bytes to the journal.</summary>
    internal void Append(ReadOnlySpan<byte> entry) => _tail.AddRange(entry);

    private static ReadOnlySpan<byte> SummaryOf(ReadOnlySpan<byte> stub) => new ByteReader(stub[1..]).ReadBlob();

    private static ChunkManifest Of(byte[] header, IReadOnlyList<ChunkId> checkpoint, int skipped, List<ChunkId> journal, ReadOnlySpan<byte> tail)
    {
        var parts = new ChunkManifest { Header = header, Checkpoint = checkpoint, CheckpointBytes = BytesOf(checkpoint), Skipped = skipped };
        parts._journal.AddRange(journal);
        foreach (ChunkId part in journal)
            parts._journalEnds.Add(parts._sealedBytes += part.Length);
        parts.Append(tail);
        return parts;
    }

    private static long BytesOf(IEnumerable<ChunkId> parts) => parts.Sum(static part => (long)part.Length);

    private static void Write(ByteWriter to, IReadOnlyList<ChunkId> parts)
    {
        to.WriteUInt32((uint)(parts.Count * ChunkId.Bytes));
        foreach (ChunkId part in parts)
            part.Write(to);
    }

    private static List<ChunkId>? ReadIds(ReadOnlySpan<byte> bytes)
    {
        var parts = new List<ChunkId>(bytes.Length / ChunkId.Bytes);
        for (; bytes.Length >= ChunkId.Bytes; bytes = bytes[ChunkId.Bytes..])
            parts.Add(ChunkId.Read(bytes));
        return bytes.IsEmpty && parts.TrueForAll(static part => part.Length > 0) ? parts : null;
    }
}
