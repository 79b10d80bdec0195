using Torc.Core.Rows.Large;

namespace Torc.Commands.Strings;

/// <summary>
/// Accesses part of a string. A large string may be stored in blocks, and is not reassembled for this.
/// </summary>
internal readonly ref struct StringParts(ReadOnlySpan<byte> contiguous, LargeRow? large)
{
    private readonly ReadOnlySpan<byte> _contiguous = contiguous;

    public int Length => large?.TextLength ?? _contiguous.Length;

    public ReadOnlySpan<byte> Slice(int offset, int count) => large is null ? _contiguous.Slice(offset, count) : large.Slice(offset, count);

    /// <summary>Copies a range of the string. Bytes beyond its end are filled with zeros.</summary>
    public void CopyTo(int offset, Span<byte> to)
    {
        int count = Math.Clamp(Length - offset, 0, to.Length);
        if (count > 0 && large is not null)
            large.CopyContent(offset, to[..count]);
        else if (count > 0)
            _contiguous.Slice(offset, count).CopyTo(to);
        to[count..].Clear();
    }
}
