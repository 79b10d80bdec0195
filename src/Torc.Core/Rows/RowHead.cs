namespace Torc.Core.Rows;

/// <summary>
/// A row's metadata, without the cells that hold its value. The base is the last write that replaced the entire row,
/// such as a SET or a DEL. The expiry has a separate version.
/// </summary>
/// <param name="Max">The greatest version of any component. The encoding omits versions that are equal to it.</param>
/// <param name="Base">The base's version; <see cref="Version.None"/> when the row is a delta without a base.</param>
/// <param name="Kind">The base's data type. A base of kind <see cref="RowKind.None"/> is a delete.</param>
/// <param name="Expiry">The expiry's version; None when the row has no expiry.</param>
/// <param name="ExpiryMs">The expiry time in Unix milliseconds. 0 clears an older expiry time (PERSIST).</param>
/// <param name="Attributes">The memcached attributes, which only a string can have.</param>
public readonly record struct RowHead(Version Max, Version Base, RowKind Kind, Version Expiry, long ExpiryMs, ItemAttributes Attributes = default)
{
    /// <summary>
    /// Whether the base supersedes a cell or an expiry with this version. Every base supersedes lower versions, and a
    /// delete also supersedes its own version.
    /// </summary>
    public bool Supersedes(Version version) => Kind == RowKind.None ? version <= Base : version < Base;

    /// <summary>
    /// Orders bases by version. On a tie, a delete wins, then the greater kind, and then the greater attributes.
    /// </summary>
    internal static int CompareBases(in RowHead left, in RowHead right)
    {
        int order = left.Base.CompareTo(right.Base);
        if (order != 0)
            return order;
        if (left.Kind == right.Kind)
            return left.Attributes == right.Attributes ? 0 : ItemAttributes.Compare(left.Attributes, right.Attributes);
        if (left.Kind == RowKind.None)
            return 1;
        return right.Kind == RowKind.None ? -1 : left.Kind.CompareTo(right.Kind);
    }

    /// <summary>
    /// Orders expiries by version. On a tie, the later expiry time wins, so that merges are order-independent.
    /// </summary>
    internal static int CompareExpiries(in RowHead left, in RowHead right)
    {
        int order = left.Expiry.CompareTo(right.Expiry);
        return order != 0 ? order : left.ExpiryMs.CompareTo(right.ExpiryMs);
    }
}
