namespace Torc.Core.Cells;

/// <summary>What a row's base says the key holds. Persisted and sent: the numbers are frozen.</summary>
public enum RowKind : byte
{
    /// <summary>Deleted or never written.</summary>
    None = 0,
    String = 1,
    Hash = 2,
    Set = 3,
    SortedSet = 4,
    List = 5,

    /// <summary>Of cells only. As a base this number says that the kind follows: a later one, or a string with <see cref="ItemAttributes"/>.</summary>
    Counter = 6,
    Stream = 7,

    /// <summary>The value is compact JSON text. Such a row is always kept in one piece.</summary>
    Json = 8,

    /// <summary>Words to complete what a user types, packed as a list.</summary>
    Suggestions = 9,

    /// <summary>Samples in time, in blocks that are packed as a list.</summary>
    Series = 10,

    /// <summary>Of cells only: the concurrent values of a string that one coordinator wrote.</summary>
    Sibling = 11,

    /// <summary>A Bloom filter, in blocks that are packed as a list. It exists from cluster level 7 on.</summary>
    Bloom = 12,
}
