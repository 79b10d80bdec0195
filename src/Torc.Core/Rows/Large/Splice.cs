namespace Torc.Core.Rows.Large;

/// <summary>
/// The removal, insertion or replacement of one element, collected while building a <see cref="LargeEdit"/>.
/// </summary>
/// <param name="Offset">The offset in the unedited content.</param>
/// <param name="Removed">The number of bytes to remove.</param>
/// <param name="Start">The offset of the new element in the buffer of all new elements.</param>
/// <param name="Length">The length of the new element, or 0 for a removal.</param>
internal readonly record struct Splice(long Offset, int Removed, int Start, int Length)
{
    /// <summary>
    /// Adds the splices to an edit in offset order. At equal offsets, insertions come before removals, and are ordered
    /// by the collection's sort order if it has one, or else as they were added.
    /// </summary>
    public static void AddToEdit(LargeEdit edit, ElementContent content, List<Splice> splices, ByteWriter packed)
    {
        if (splices.Count > 1)
            Sort(content, splices, packed);
        foreach (Splice splice in splices)
            edit.Replace(splice.Offset, splice.Removed, packed.Written.Slice(splice.Start, splice.Length));
    }

    private static void Sort(ElementContent content, List<Splice> splices, ByteWriter packed)
    {
        if (splices.Count == 2 && splices[0].Offset != splices[1].Offset)
        {
            if (splices[0].Offset > splices[1].Offset)
                splices.Reverse();
            return;
        }
        bool hasOrder = content.Kind == RowKind.SortedSet || content.IsOrderedByName;
        splices.Sort((left, right) =>
        {
            int order = left.Offset.CompareTo(right.Offset);
            if (order == 0)
                order = left.Removed.CompareTo(right.Removed);
            if (order == 0 && hasOrder && left.Length > 0)
                order = Compare(content.Kind, packed.Written[left.Start..], packed.Written[right.Start..]);
            return order != 0 ? order : left.Start.CompareTo(right.Start);
        });
    }

    private static int Compare(RowKind kind, ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        PackedElement first = default, second = default;
        first.MoveNext(kind, left);
        second.MoveNext(kind, right);
        if (kind != RowKind.SortedSet)
            return NameOrder.Compare(first.Name(left), second.Name(right));
        int order = first.Score(left).CompareTo(second.Score(right));
        return order != 0 ? order : first.Name(left).SequenceCompareTo(second.Name(right));
    }
}
