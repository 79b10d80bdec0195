using System.Runtime.CompilerServices;

namespace Torc.Core.Cells;

/// <summary>
/// One cell: a view into a row's bytes. Its name is (kind, sub-key), and cells lie in that order. A cell is visible only while the base has its kind. One that outlives
/// a concurrent change of kind stays in the row, unseen: to drop it would make merges depend on their order.
/// </summary>
public readonly ref struct RowCell(RowKind kind, ReadOnlySpan<byte> subKey, Version version, bool isTombstone, ReadOnlySpan<byte> value)
{
    /// <summary>By kind, the hash of the place of a cell that has no sub-key and is no tombstone.</summary>
    private static readonly ulong[] WholePlaces =
        [.. Enumerable.Range(0, RowCodec.KindMask + 1).Select(static kind => StableHash.Hash64([], (ulong)kind << 1))];

    public RowKind Kind { get; } = kind;

    /// <summary>Empty where the cell is all of a value.</summary>
    public ReadOnlySpan<byte> SubKey { get; } = subKey;

    public Version Version { get; } = version;

    public bool IsTombstone { get; } = isTombstone;

    /// <summary>Empty for a tombstone.</summary>
    public ReadOnlySpan<byte> Value { get; } = value;

    /// <summary>It holds all that a key of this kind has: a string's bytes, or the packed elements of a collection (<see cref="ElementReader"/>).</summary>
    internal bool IsValueOf(RowKind kind) => Kind == kind && kind != RowKind.None && SubKey.IsEmpty && !IsTombstone;

    /// <summary>Order of cells within a row: by kind, then bytewise by sub-key.</summary>
    internal static int ComparePlaces(in RowCell left, in RowCell right)
    {
        int order = ((byte)left.Kind).CompareTo((byte)right.Kind); // the enumeration's own boxes both
        return order != 0 ? order : left.SubKey.SequenceCompareTo(right.SubKey);
    }

    /// <summary>
    /// Order of contents at one place: by version. The protocol never makes two contents with one version. Should there be any, replicas still agree: a tombstone wins,
    /// then the bytewise greater value.
    /// </summary>
    internal static int CompareContents(in RowCell left, in RowCell right)
    {
        int order = left.Version.CompareTo(right.Version);
        if (order == 0)
            order = left.IsTombstone.CompareTo(right.IsTombstone);
        return order != 0 ? order : left.Value.SequenceCompareTo(right.Value);
    }

    /// <summary>The <see cref="Digest"/> of a cell in a <see cref="SimpleRow"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static ulong DigestOfWhole(RowKind kind, Version version) =>
        StableHash.Combine(StableHash.Combine(PlaceOfWhole(kind), version.Stamp), version.ActorValue);

    internal static ulong PlaceOfWhole(RowKind kind) => WholePlaces[(int)kind];

    /// <summary>What this cell adds to the row's digest: place, version and whether it is a tombstone, never the value.</summary>
    internal ulong Digest()
    {
        ulong hash = StableHash.Hash64(SubKey, (ulong)Kind << 1 | (IsTombstone ? 1UL : 0UL));
        return StableHash.Combine(StableHash.Combine(hash, Version.Stamp), Version.ActorValue);
    }
}
