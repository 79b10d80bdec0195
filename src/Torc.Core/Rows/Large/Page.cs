namespace Torc.Core.Rows.Large;

/// <summary>A node of a <see cref="PageTree"/>: either a page or a <see cref="Branch"/>.</summary>
internal abstract class PageTreeNode
{
    /// <summary>How much to prefetch for all fields of a page or a branch, which may span two cache lines.</summary>
    public const int PrefetchBytes = 128;

    public Branch? Parent { get; set; }

    public int IndexInParent { get; set; }
}

/// <summary>
/// A run of adjacent elements of a large collection, packed as <see cref="ElementReader"/> documents, and modified in
/// place. The buffer is garbage-collected instead of pooled. It is long-lived and holds no references, so it costs the
/// GC very little, and dropping a collection does not have to visit its pages.
/// </summary>
internal sealed class Page(int id) : PageTreeNode
{
    /// <summary>A longer page is split, unless it holds a single element.</summary>
    public const int BytesMax = 1024;

    private const int CapacityStepBytes = 128;

    private byte[] _buffer = [];
    private bool _isFrozen;

    /// <summary>Identifies the page in the <see cref="NameIndex"/>.</summary>
    public int Id { get; } = id;

    /// <summary>The number of elements.</summary>
    public int Count { get; private set; }

    public int Length { get; private set; }

    public int CapacityBytes => _buffer.Length;

    public ReadOnlySpan<byte> Packed => _buffer.AsSpan(0, Length);

    /// <summary>Prefetches the whole page, because a search would otherwise stall on each cache line in turn.</summary>
    public void Prefetch() => CpuCache.Prefetch(_buffer, Math.Min(Length, BytesMax));

    /// <summary>
    /// Returns the page's bytes for a snapshot. The next change copies the buffer instead of modifying it.
    /// </summary>
    public ReadOnlyMemory<byte> Freeze()
    {
        _isFrozen = true;
        return _buffer.AsMemory(0, Length);
    }

    /// <summary>Allows changes in place again, because no snapshot refers to the bytes.</summary>
    public void Thaw() => _isFrozen = false;

    /// <summary>Replaces a range of complete elements.</summary>
    public void Replace(int at, int removedBytes, int removedCount, scoped ReadOnlySpan<byte> added, int addedCount)
    {
        int length = Length - removedBytes + added.Length;
        ReadOnlySpan<byte> rest = Packed[(at + removedBytes)..];
        if (length > _buffer.Length || _isFrozen)
        {
            byte[] larger = new byte[(length + CapacityStepBytes - 1) & -CapacityStepBytes];
            _buffer.AsSpan(0, at).CopyTo(larger);
            rest.CopyTo(larger.AsSpan(at + added.Length));
            (_buffer, _isFrozen) = (larger, false);
        }
        else if (length != Length)
        {
            rest.CopyTo(_buffer.AsSpan(at + added.Length));
        }
        added.CopyTo(_buffer.AsSpan(at));
        Length = length;
        Count += addedCount - removedCount;
    }
}
