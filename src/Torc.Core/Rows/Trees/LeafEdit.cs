using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// The latest change to a leaf, linked to the changes before it. Applying all of them to the stored leaf gives the
/// changed one, which can therefore be evicted without being written. The list is immutable, so the halves of a split
/// leaf share it.
/// </summary>
public sealed class LeafEdit
{
    /// <summary>The memory of this object and of its array's header.</summary>
    internal const int OverheadBytes = 80;

    private readonly LeafEdit? _previous;
    private readonly int _at;
    private readonly int _removed;
    private readonly byte[] _added;

    internal LeafEdit(LeafEdit? previous, int at, int removed, byte[] added)
    {
        _previous = previous;
        _at = at;
        _removed = removed;
        _added = added;
        Count = (previous?.Count ?? 0) + 1;
        AddedBytes = (previous?.AddedBytes ?? 0) + added.Length;
    }

    /// <summary>The packing of the leaf, if the edit was made without checking that it is between elements.</summary>
    internal RowKind UncheckedKind { get; init; }

    /// <summary>The number of edits in the list.</summary>
    internal int Count { get; }

    /// <summary>The bytes that all edits in the list add.</summary>
    internal int AddedBytes { get; }

    /// <summary>Applies the edits to the stored form of a leaf, which fills a buffer from an offset on.</summary>
    public void Apply(ByteWriter leaf, int start)
    {
        int packedAt = start + NodeCodec.HeaderBytes, size = leaf.Length - packedAt;
        leaf.GetSpan(AddedBytes);
        leaf.Advance(AddedBytes);
        leaf.Truncate(packedAt + Apply(leaf.Patch(packedAt, size + AddedBytes), size));
    }

    private int Apply(Span<byte> packed, int size)
    {
        size = _previous?.Apply(packed, size) ?? size;
        if (UncheckedKind != RowKind.None && !PackedElement.TryCount(UncheckedKind, packed[.._at], out _))
            throw new PageFaultException(PageFault.Damaged);
        packed[(_at + _removed)..size].CopyTo(packed[(_at + _added.Length)..]);
        _added.CopyTo(packed[_at..]);
        return size - _removed + _added.Length;
    }
}
