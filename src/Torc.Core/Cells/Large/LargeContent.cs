namespace Torc.Core.Cells.Large;

/// <summary>What a <see cref="LargeRow"/> has behind its head, in pieces: the elements of a collection, the blocks of a stream, or the bytes of a string.</summary>
internal abstract class LargeContent
{
    public abstract RowKind Kind { get; }

    /// <summary>Elements; none in a string or a stream.</summary>
    public abstract int Count { get; }

    /// <summary>Bytes.</summary>
    public abstract int Length { get; }

    /// <summary>That it takes, about.</summary>
    public abstract long MemoryBytes { get; }

    /// <summary>Tells whether two copies have the same.</summary>
    public abstract ulong Sum { get; }

    /// <summary>The number of open <see cref="ContentSnapshot"/>s.</summary>
    public int Snapshots { get; set; }

    /// <summary>Whether bytes may be replaced so.</summary>
    /// <param name="offset">Of the first that goes.</param>
    /// <param name="removed">Bytes that go.</param>
    /// <param name="added">That come.</param>
    /// <param name="gained">How many more elements there are then.</param>
    public virtual bool CanReplace(int offset, int removed, ReadOnlySpan<byte> added, out int gained)
    {
        gained = 0;
        return offset >= 0 && removed >= 0 && offset <= Length - removed;
    }

    /// <summary>Takes its next bytes while it is made.</summary>
    /// <param name="bytes">They may end anywhere.</param>
    /// <param name="isLast">No more follow.</param>
    /// <returns>How many it took: the others have to be given again.</returns>
    public abstract int Append(ReadOnlySpan<byte> bytes, bool isLast);

    /// <summary>Returns all bytes, in pieces that are copied on write while there are snapshots.</summary>
    public abstract List<ReadOnlyMemory<byte>> Freeze();

    /// <summary>Puts bytes in the place of others.</summary>
    public abstract void Replace(int offset, int removed, ReadOnlySpan<byte> added);

    /// <summary>From a byte on, as many as lie in one piece.</summary>
    public abstract ReadOnlySpan<byte> From(int offset);

    /// <summary>Fills a span with the bytes from one on.</summary>
    public void CopyTo(int offset, Span<byte> to)
    {
        while (!to.IsEmpty)
        {
            ReadOnlySpan<byte> piece = From(offset);
            int part = Math.Min(piece.Length, to.Length);
            piece[..part].CopyTo(to);
            offset += part;
            to = to[part..];
        }
    }
}
