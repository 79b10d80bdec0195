namespace Torc.Core.Rows.Streams;

/// <summary>
/// A run of consecutive stream entries, in the format that <see cref="StreamView"/> documents. A search by ID skips
/// entire blocks.
/// </summary>
internal readonly ref struct StreamBlock
{
    /// <summary>
    /// The limits on a block's entries (including deleted ones) and bytes. They match Redis, because approximate
    /// trimming with <c>~</c> removes entire blocks.
    /// </summary>
    public const int EntriesMax = 100, BytesMax = 4096;

    /// <param name="bytes">Bytes that start with the block.</param>
    /// <param name="start">The block's offset from the start of the first block.</param>
    public StreamBlock(ReadOnlySpan<byte> bytes, long start)
    {
        Start = start;
        Bytes = bytes[..(sizeof(uint) + new PackedParts(bytes).ReadUInt32Prefixed().Length)];
        var parts = new PackedParts(Bytes, sizeof(uint));
        Count = parts.ReadCount();
        DeletedCount = (int)Math.Min(parts.ReadNumber(), int.MaxValue / 2);
        CountsEnd = start + parts.Position;
        FirstId = parts.ReadId();
        Names = parts.ReadBytes();
        EntriesStart = start + parts.Position;
    }

    public ReadOnlySpan<byte> Bytes { get; }

    /// <summary>The block's offset from the start of the first block.</summary>
    public long Start { get; }

    public long End => Start + Bytes.Length;

    /// <summary>The number of live entries.</summary>
    public int Count { get; }

    /// <summary>The number of entries that were deleted from the block.</summary>
    public int DeletedCount { get; }

    /// <summary>
    /// The offset just after the block's length and entry counts, which every edit of the block rewrites.
    /// </summary>
    public long CountsEnd { get; }

    /// <summary>The ID of the block's original first entry, which is a lower bound for all its IDs.</summary>
    public StreamId FirstId { get; }

    /// <summary>The packed field names that the block's entries share.</summary>
    public ReadOnlySpan<byte> Names { get; }

    public long EntriesStart { get; }

    /// <summary>Whether a new entry fits in this block. If not, it starts a new block.</summary>
    public bool CanAppend(NewStreamFields fields, int entriesMax) =>
        (entriesMax == 0 || Count + DeletedCount < entriesMax)
        && End - Start + fields.Names.Length + fields.Values.Length < BytesMax;
}
