using System.Runtime.CompilerServices;

namespace Torc.Core.Rows;

/// <summary>
/// A view of one cell, which is a separately versioned part of a row. Cells are identified and sorted by their key:
/// (kind, sub-key). A cell is visible only while the row has the same kind. A cell that survives a concurrent change of
/// the row's kind is hidden instead of dropped, because dropping it would make merges order-dependent.
/// </summary>
public readonly ref struct RowCell(RowKind kind, ReadOnlySpan<byte> subKey, Version version, bool isTombstone, ReadOnlySpan<byte> value)
{
    /// <summary>For each kind, the precomputed key hash of a value cell: a live cell with no sub-key.</summary>
    private static readonly ulong[] ValueKeyHashes =
        [.. Enumerable.Range(0, RowCodec.KindMask + 1).Select(static kind => StableHash.Hash64([], (ulong)kind << 1))];

    public RowKind Kind { get; } = kind;

    /// <summary>Empty if the cell holds the entire value.</summary>
    public ReadOnlySpan<byte> SubKey { get; } = subKey;

    public Version Version { get; } = version;

    public bool IsTombstone { get; } = isTombstone;

    /// <summary>Empty for a tombstone.</summary>
    public ReadOnlySpan<byte> Value { get; } = value;

    /// <summary>
    /// Whether this cell holds the entire value of a row of this kind: a string's bytes, or a collection's packed
    /// elements (<see cref="ElementReader"/>).
    /// </summary>
    internal bool IsValueOf(RowKind kind) => Kind == kind && kind != RowKind.None && SubKey.IsEmpty && !IsTombstone;

    /// <summary>Order of cells within a row: by kind, then bytewise by sub-key.</summary>
    internal static int CompareKeys(in RowCell left, in RowCell right)
    {
        int order = ((byte)left.Kind).CompareTo((byte)right.Kind); // Enum.CompareTo would box both operands
        return order != 0 ? order : left.SubKey.SequenceCompareTo(right.SubKey);
    }

    /// <summary>
    /// Orders two cells with the same key by version. The protocol never gives different contents the same version, but
    /// ties are broken anyway so that replicas converge: a tombstone wins, and then the bytewise greater value.
    /// </summary>
    internal static int CompareContents(in RowCell left, in RowCell right)
    {
        int order = left.Version.CompareTo(right.Version);
        if (order == 0)
            order = left.IsTombstone.CompareTo(right.IsTombstone);
        return order != 0 ? order : left.Value.SequenceCompareTo(right.Value);
    }

    /// <summary>A faster <see cref="Digest"/> for a live cell with no sub-key.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static ulong DigestOfValueCell(RowKind kind, Version version) =>
        StableHash.Combine(StableHash.Combine(ValueKeyHash(kind), version.Stamp), version.ActorValue);

    internal static ulong ValueKeyHash(RowKind kind) => ValueKeyHashes[(int)kind];

    /// <summary>
    /// This cell's contribution to the row's digest. It covers the key, version and tombstone flag, but not the value.
    /// </summary>
    internal ulong Digest()
    {
        ulong hash = StableHash.Hash64(SubKey, (ulong)Kind << 1 | (IsTombstone ? 1UL : 0UL));
        return StableHash.Combine(StableHash.Combine(hash, Version.Stamp), Version.ActorValue);
    }
}
