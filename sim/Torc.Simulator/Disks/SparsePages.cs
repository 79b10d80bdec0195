using Torc.Base;

namespace Torc.Simulator.Disks;

/// <summary>
/// The pages of a file. A missing page reads as zeros, so a preallocated file takes no memory. Pages are shared between
/// the live file, its durable state and crash images, and must be copied before they are written.
/// <see cref="FileContent"/> tracks which pages it has already copied.
/// </summary>
internal sealed class SparsePages
{
    public const int PageBytes = 4096;

    private readonly Dictionary<long, byte[]> _pages;

    public SparsePages() => _pages = [];

    private SparsePages(Dictionary<long, byte[]> pages) => _pages = pages;

    /// <summary>Number of pages that take memory.</summary>
    public int Count => _pages.Count;

    /// <summary>Returns a shallow copy, which shares the page arrays.</summary>
    public SparsePages Share() => new(new Dictionary<long, byte[]>(_pages));

    public byte[]? Find(long page) => _pages.GetValueOrDefault(page);

    public bool Contains(long page) => _pages.ContainsKey(page);

    /// <summary>Sets a page, or removes it if <paramref name="bytes"/> is null.</summary>
    public void Set(long page, byte[]? bytes)
    {
        if (bytes is null)
            _pages.Remove(page);
        else
            _pages[page] = bytes;
    }

    public void Read(long offset, Span<byte> into)
    {
        while (!into.IsEmpty)
        {
            (long page, int start, int count) = Locate(offset, into.Length);
            if (_pages.TryGetValue(page, out byte[]? bytes))
                bytes.AsSpan(start, count).CopyTo(into);
            else
                into[..count].Clear();
            offset += count;
            into = into[count..];
        }
    }

    /// <summary>Zeros everything from the offset on, without modifying shared page arrays.</summary>
    public void ClearFrom(long offset)
    {
        (long boundary, int start, _) = Locate(offset, 1);
        foreach (long page in _pages.Keys.ToArray())
        {
            if (page > boundary || (page == boundary && start == 0))
            {
                _pages.Remove(page);
            }
            else if (page == boundary)
            {
                byte[] bytes = (byte[])_pages[page].Clone();
                bytes.AsSpan(start).Clear();
                _pages[page] = bytes;
            }
        }
    }

    /// <summary>
    /// Returns the page that contains an offset, the position within that page, and how many of the
    /// <paramref name="wanted"/> bytes the page holds.
    /// </summary>
    public static (long Page, int Start, int Count) Locate(long offset, long wanted)
    {
        Check.That(offset >= 0);
        int start = (int)(offset % PageBytes);
        return (offset / PageBytes, start, (int)Math.Min(wanted, PageBytes - start));
    }
}
