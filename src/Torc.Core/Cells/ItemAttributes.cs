namespace Torc.Core.Cells;

/// <summary>What memcached's meta protocol remembers of an item that is to be made anew. Persisted and sent.</summary>
[Flags]
public enum ItemMarks : byte
{
    None = 0,

    /// <summary>The value is outdated, and served until there is a new one.</summary>
    Stale = 1,

    /// <summary>A client was told to make the new one.</summary>
    Claimed = 2,
}

/// <summary>What a string that a memcached client wrote has beside its bytes. It belongs to the row's base, from cluster level 5 on.</summary>
/// <param name="Cas">Changes with the value; 0: the string has no attributes.</param>
/// <param name="Flags">The client's own number.</param>
/// <param name="Marks">See there.</param>
public readonly record struct ItemAttributes(ulong Cas, uint Flags, ItemMarks Marks)
{
    public bool IsNone => Cas == 0;

    /// <summary>Any are above none. Of one base there are never two others; should there be, merging stays a join.</summary>
    internal static int Compare(in ItemAttributes left, in ItemAttributes right) =>
        (left.Cas, left.Flags, (byte)left.Marks).CompareTo((right.Cas, right.Flags, (byte)right.Marks));
}
