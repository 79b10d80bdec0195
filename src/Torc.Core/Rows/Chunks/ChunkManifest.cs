using System.Runtime.InteropServices;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;

namespace Torc.Core.Rows.Chunks;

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
/// A paged value keeps its checkpoint in trees on disk. The main tree has the elements, and the side tree has a sorted
/// set's members by name or a stream's consumer groups. The summary is the encoded row without its content. No other
/// row encoding starts with 7. A manifest has the version and the digest of its row, but replicas may have different
/// manifests for the same row.
/// </summary>
public sealed class ChunkManifest
{
    internal const byte ManifestMark = 7;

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

    public IEnumerable<ChunkId> AllChunks => Checkpoint.Concat(_journal);

    /// <summary>The number of leading journal bytes to skip, because the checkpoint already includes them.</summary>
    public int SkippedJournalBytes { get; private init; }

    /// <summary>The length of the journal, including the skipped bytes.</summary>
    public long JournalBytes => _sealedBytes + Tail.Length;

    public ReadOnlySpan<byte> Tail => CollectionsMarshal.AsSpan(_tail)[_tailStart..];

    /// <summary>The size of the encoded manifest, excluding the summary.</summary>
    public int EncodedBytes => FixedBytes + Header.Length + ((Checkpoint.Count + _journal.Count) * ChunkId.Bytes) + Tail.Length
        + (Trees is null ? 0 : sizeof(long) + (2 * TreeRoot.Bytes));

    public static bool IsManifest(ReadOnlySpan<byte> row) => row is [ManifestMark, ..];

    /// <summary>Replaces the first bytes of the journal's tail with the chunk that now stores them.</summary>
    public void Seal(ChunkId chunk)
    {
        _journal.Add(chunk);
        _sealedBytes += chunk.Length;
        _journalEnds.Add(_sealedBytes);
        _tailStart += chunk.Length;
        if (_tailStart < _tail.Count / 2)
            return;
        _tail.RemoveRange(0, _tailStart);
        _tailStart = 0;
        _tail.Capacity = Math.Min(_tail.Capacity, 8 * (_tail.Count + chunk.Length));
    }

    /// <summary>Returns a manifest of the same value with a newer checkpoint.</summary>
    /// <param name="header">The value's header at the checkpoint.</param>
    /// <param name="checkpoint">The chunks that hold the content at the checkpoint.</param>
    /// <param name="journalBytes">The length of the journal at the checkpoint.</param>
    public ChunkManifest WithCheckpoint(byte[] header, IReadOnlyList<ChunkId> checkpoint, long journalBytes)
    {
        int first = 0;
        for (; first < _journal.Count && journalBytes >= _journal[first].Length; first++)
            journalBytes -= _journal[first].Length;
        return first < _journal.Count
            ? Of(header, checkpoint, (int)journalBytes, _journal[first..], Tail)
            : Of(header, checkpoint, 0, [], Tail[(int)journalBytes..]);
    }

    /// <summary>Returns a manifest of the same value with paged trees as its checkpoint.</summary>
    public ChunkManifest WithCheckpoint(byte[] header, TreeRoots trees, long journalBytes)
    {
        ChunkManifest paged = WithCheckpoint(header, [], journalBytes);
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

    public void WriteManifest(ByteWriter to, ReadOnlySpan<byte> summary, long contentBytes)
    {
        to.WriteByte(ManifestMark);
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
        to.WriteUInt32((uint)SkippedJournalBytes);
        Write(to, _journal);
        to.Write(Tail);
    }

    /// <summary>Copies an encoded manifest, replacing its summary.</summary>
    public static void Rewrite(ByteWriter to, ReadOnlySpan<byte> encoded, ReadOnlySpan<byte> summary)
    {
        to.WriteByte(ManifestMark);
        to.WriteBlob(summary);
        to.Write(encoded[(1 + sizeof(int) + SummaryOf(encoded).Length)..]);
    }

    /// <summary>
    /// Copies an encoded manifest with a new version and expiry time, and without the request IDs by which the row
    /// detects retries.
    /// </summary>
    public static Version CopyWithNewVersion(ByteWriter to, ReadOnlySpan<byte> encoded, Version version, RowKind kind, long expiryMs)
    {
        using var summary = new ByteWriter();
        RowWriter.Value(summary, version, kind, LargeRow.HeaderIn(SummaryOf(encoded)), expiryMs);
        Rewrite(to, encoded, summary.Written);
        return version;
    }

    /// <summary>
    /// Writes the manifest of a string after a write far beyond its end. The zeros in the gap take no space.
    /// </summary>
    public static void WriteExtended(ByteWriter to, in RowView row, Version version, int offset, ReadOnlySpan<byte> added)
    {
        using ByteWriter summary = new(), patch = new();
        RowWriter.BeginValue(summary, version, RowKind.String, row.ExpiryMs);
        ChunkManifest? manifest = (row.Large as LargeRow)?.Manifest;
        var splices = new PatchWriter(patch);
        if (manifest is null)
            splices.Splice(0, 0).Write(row.Value);
        splices.Splice(manifest is null ? offset - row.ValueLength : offset, 0).Write(added);
        splices.Header();
        (manifest ?? new ChunkManifest()).WriteManifest(to, summary.Written, offset + added.Length);
        to.WriteBlob(patch.Written);
    }

    /// <summary>Decodes a manifest, or returns null if the bytes are malformed.</summary>
    internal static ChunkManifest? Read(ReadOnlySpan<byte> encoded, out ReadOnlySpan<byte> summary, out long contentBytes)
    {
        var reader = new ByteReader(encoded[1..]);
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

    private static ReadOnlySpan<byte> SummaryOf(ReadOnlySpan<byte> encoded) => new ByteReader(encoded[1..]).ReadBlob();

    private static ChunkManifest Of(byte[] header, IReadOnlyList<ChunkId> checkpoint, int skipped, List<ChunkId> journal, ReadOnlySpan<byte> tail)
    {
        var manifest = new ChunkManifest { Header = header, Checkpoint = checkpoint, CheckpointBytes = BytesOf(checkpoint), SkippedJournalBytes = skipped };
        manifest._journal.AddRange(journal);
        foreach (ChunkId chunk in journal)
            manifest._journalEnds.Add(manifest._sealedBytes += chunk.Length);
        manifest.Append(tail);
        return manifest;
    }

    private static long BytesOf(IEnumerable<ChunkId> chunks) => chunks.Sum(static chunk => (long)chunk.Length);

    private static void Write(ByteWriter to, IReadOnlyList<ChunkId> chunks)
    {
        to.WriteUInt32((uint)(chunks.Count * ChunkId.Bytes));
        foreach (ChunkId chunk in chunks)
            chunk.Write(to);
    }

    private static List<ChunkId>? ReadIds(ReadOnlySpan<byte> bytes)
    {
        var chunks = new List<ChunkId>(bytes.Length / ChunkId.Bytes);
        for (; bytes.Length >= ChunkId.Bytes; bytes = bytes[ChunkId.Bytes..])
            chunks.Add(ChunkId.Read(bytes));
        return bytes.IsEmpty && chunks.TrueForAll(static chunk => chunk.Length > 0) ? chunks : null;
    }
}
