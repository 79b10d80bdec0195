using Torc.Base;
using Torc.Storage.Memory;

namespace Torc.Storage.Deadlines;

/// <summary>
/// A stack of native pages for a <see cref="DeadlineTree"/>. Only the last page can be freed, so the pages in use are
/// always contiguous, and a tree that shrinks returns its memory to the OS.
/// </summary>
internal sealed unsafe class DeadlinePages : IDisposable
{
    public const int PageBytes = 1024;

    private const int SlabBytes = 256 << 10, PagesPerSlab = SlabBytes / PageBytes;

    private readonly List<nint> _slabs = new(capacity: 16);

    public int Count { get; private set; }

    public byte* Last => (byte*)_slabs[(Count - 1) / PagesPerSlab] + ((Count - 1) % PagesPerSlab * PageBytes);

    /// <summary>Adds a page with undefined contents.</summary>
    public byte* Push()
    {
        if (Count == _slabs.Count * PagesPerSlab)
        {
            byte* slab = MemoryMap.Map(SlabBytes, Environment.SystemPageSize);
            if (slab == null)
                throw new InsufficientMemoryException("Cannot grow the expiry queue: the system is out of memory.");
            NativeMemoryCounter.Add(SlabBytes);
            _slabs.Add((nint)slab);
        }
        Count++;
        return Last;
    }

    public void Pop()
    {
        Check.That(Count > 0);
        Count--;
        // Half a slab stays spare, so that a tree at a slab's boundary does not map and unmap it again and again.
        if (Count + (PagesPerSlab / 2) <= (_slabs.Count - 1) * PagesPerSlab)
            UnmapLastSlab();
    }

    public void Dispose()
    {
        Count = 0;
        while (_slabs.Count > 0)
            UnmapLastSlab();
    }

    private void UnmapLastSlab()
    {
        MemoryMap.Unmap((byte*)_slabs[^1], SlabBytes);
        NativeMemoryCounter.Add(-SlabBytes);
        _slabs.RemoveAt(_slabs.Count - 1);
    }
}
