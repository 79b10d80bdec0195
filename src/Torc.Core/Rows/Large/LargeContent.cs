namespace Torc.Core.Rows.Large;

/// <summary>
/// The data after the header of a <see cref="LargeRow"/>: the elements of a collection, the blocks of a stream, or the
/// bytes of a string. Paged content (loaded from disk on demand) is read-only through this class, and is changed by
/// <see cref="Trees.PagedValue"/>.
/// </summary>
internal abstract class LargeContent
{
    public abstract RowKind Kind { get; }

    /// <summary>The number of elements, which is 0 for a string or a stream.</summary>
    public abstract int Count { get; }

    public abstract long Length { get; }

    /// <summary>The estimated memory use, excluding the tree nodes of a paged value.</summary>
    public abstract long MemoryBytes { get; }

    /// <summary>A checksum of the content that does not depend on how it is stored.</summary>
    public abstract ulong HashSum { get; }

    /// <summary>The number of open <see cref="ContentSnapshot"/>s.</summary>
    public int OpenSnapshots { get; set; }

    /// <summary>Whether <see cref="Replace"/> accepts these arguments.</summary>
    /// <param name="offset">The first byte to remove.</param>
    /// <param name="removed">The number of bytes to remove.</param>
    /// <param name="added">The bytes to insert.</param>
    /// <param name="gained">The change in the number of elements, if the content is in memory.</param>
    public virtual bool CanReplace(long offset, long removed, ReadOnlySpan<byte> added, out int gained)
    {
        gained = 0;
        return offset >= 0 && removed >= 0 && offset <= Length - removed;
    }

    /// <summary>
    /// Appends bytes during a load, and returns how many were consumed. The caller must pass the rest again.
    /// </summary>
    /// <param name="bytes">The next bytes, which may end in the middle of an element.</param>
    /// <param name="isLast">Whether these are the final bytes.</param>
    public virtual int Append(ReadOnlySpan<byte> bytes, bool isLast) => throw NotInMemory();

    /// <summary>Returns all bytes, in pieces that are copied on write while there are snapshots.</summary>
    public virtual List<ReadOnlyMemory<byte>> Freeze() => throw NotInMemory();

    /// <summary>Freezes a range. Content that is not in pages supports only its whole range.</summary>
    public virtual List<ReadOnlyMemory<byte>> Freeze(ContentRange range)
    {
        Check.That(range.Length == Length);
        return Freeze();
    }

    public virtual void Replace(long offset, long removed, ReadOnlySpan<byte> added) => throw NotInMemory();

    /// <summary>The bytes from an offset to the end of its page.</summary>
    public abstract ReadOnlySpan<byte> BytesFrom(long offset);

    /// <summary>Fills a span with the bytes from an offset on.</summary>
    public void CopyTo(long offset, Span<byte> to)
    {
        while (!to.IsEmpty)
        {
            ReadOnlySpan<byte> piece = BytesFrom(offset);
            int part = Math.Min(piece.Length, to.Length);
            piece[..part].CopyTo(to);
            offset += part;
            to = to[part..];
        }
    }

    protected static InvariantException NotInMemory() => new("a row was accessed although it is not in memory");
}
