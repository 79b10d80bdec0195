namespace Torc.Core.Rows;

/// <summary>
/// The recache state of an item in memcached's meta protocol. The numbers are persisted and sent to peers.
/// </summary>
[Flags]
public enum ItemMarks : byte
{
    None = 0,

    /// <summary>The value has been invalidated, but is still served until it is replaced.</summary>
    Stale = 1,

    /// <summary>A client has won the right to recache the item (the W flag).</summary>
    Claimed = 2,
}

/// <summary>
/// The metadata of a string that a memcached client wrote. It is stored in the row's header and versioned with the
/// row's base (its last full overwrite). It requires cluster level (feature version) 5.
/// </summary>
/// <param name="Cas">
/// The compare-and-swap token, which changes with the value. 0 means that there are no attributes.
/// </param>
/// <param name="Flags">The opaque flags that the client stored.</param>
/// <param name="Marks">The item's recache state.</param>
public readonly record struct ItemAttributes(ulong Cas, uint Flags, ItemMarks Marks)
{
    public bool IsNone => Cas == 0;

    /// <summary>
    /// Orders attributes for a merge, with "no attributes" lowest. Rows with the same base version should never have
    /// conflicting attributes, but a total order makes replicas converge even if they do.
    /// </summary>
    internal static int Compare(in ItemAttributes left, in ItemAttributes right) =>
        (left.Cas, left.Flags, (byte)left.Marks).CompareTo((right.Cas, right.Flags, (byte)right.Marks));
}
