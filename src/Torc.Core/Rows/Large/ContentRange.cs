using Torc.Core.Rows.Streams;

namespace Torc.Core.Rows.Large;

/// <summary>The part of a large row's content that a <see cref="RangeSnapshot"/> reads, and in which order.</summary>
/// <param name="Start">The offset of the first element or block.</param>
/// <param name="End">The offset after the last element or block.</param>
public readonly record struct ContentRange(long Start, long End)
{
    public long Length => End - Start;

    /// <summary>Whether to read the last page first. The elements within each page keep their order.</summary>
    public bool IsReversed { get; init; }

    /// <summary>
    /// Whether to read the members in <see cref="NameOrder"/>. The range must then be a whole set or sorted set.
    /// </summary>
    public bool IsByName { get; init; }

    /// <summary>The rank of the first element, in a range <see cref="OfRanks"/>.</summary>
    public int FirstRank { get; private init; }

    public static ContentRange OfRanks(LargeRow row, int first, int count) =>
        new(row.OffsetOf(first), row.OffsetOf(first + count)) { FirstRank = first };

    /// <summary>The blocks of a stream that can have entries in an inclusive range of IDs.</summary>
    public static ContentRange OfEntries(in StreamView stream, StreamId from, StreamId to) => stream.Blocks.Length == 0
        ? default
        : new(stream.Blocks.Find(from), stream.Blocks.At(stream.Blocks.Find(to)).End);
}
