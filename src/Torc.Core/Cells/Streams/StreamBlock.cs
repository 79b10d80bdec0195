namespace Torc.Core.Cells.Streams;

/// <summary>Some entries that lie side by side (<see cref="StreamView"/> draws them). Whoever looks for an id passes over whole blocks.</summary>
internal readonly ref struct StreamBlock
{
    /// <summary>A block takes no more entries, removed ones included, and no more bytes: the limits of Redis, whose <c>~</c> trims by whole blocks.</summary>
    public const int EntriesMax = 100, BytesMax = 4096;

    /// <param name="bytes">Begin with the block.</param>
    /// <param name="start">Where it lies among the blocks.</param>
    public StreamBlock(ReadOnlySpan<byte> bytes, long start)
    {
        Start = start;
        Bytes = bytes[..(sizeof(uint) + new PackedParts(bytes).LongBytes().Length)];
        var parts = new PackedParts(Bytes, sizeof(uint));
        Count = parts.Count();
        Removed = (int)Math.Min(parts.Number(), int.MaxValue / 2);
        RestStart = start + parts.At;
        FirstId = parts.Id();
        Names = parts.Bytes();
        EntriesStart = start + parts.At;
    }

    public ReadOnlySpan<byte> Bytes { get; }

    /// <summary>Where it lies among the blocks.</summary>
    public long Start { get; }

    public long End => Start + Bytes.Length;

    /// <summary>Entries in it.</summary>
    public int Count { get; }

    /// <summary>Entries that were in it and are gone.</summary>
    public int Removed { get; }

    /// <summary>Behind the numbers that change.</summary>
    public long RestStart { get; }

    /// <summary>Of the entry that began it. No id in it is lower.</summary>
    public StreamId FirstId { get; }

    /// <summary>The names that its entries share.</summary>
    public ReadOnlySpan<byte> Names { get; }

    public long EntriesStart { get; }

    /// <summary>Whether one more entry belongs here, and not into a block of its own.</summary>
    public bool Takes(NewStreamFields fields, int entriesMax) =>
        (entriesMax == 0 || Count + Removed < entriesMax)
        && End - Start + fields.Names.Length + fields.Values.Length < BytesMax;
}
