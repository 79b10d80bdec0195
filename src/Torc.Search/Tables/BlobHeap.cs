using System.Numerics;
using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Search.Tables;

/// <summary>
/// A handle to bytes in a <see cref="BlobHeap"/>, packed as <c>0 | 23 bits page | 13 bits offset / 8 | 27 bits
/// length</c>. Zero is the empty blob.
/// </summary>
internal readonly record struct Blob(long Value)
{
    public const int LengthMax = (1 << 27) - 1;

    public int Length => (int)(Value & LengthMax);

    public int Offset => (int)((Value >> 27) & 0x1FFF) * 8;

    public int Page => (int)(Value >> 40);

    public static Blob At(int page, int offset, int length) => new(((long)page << 40) | ((long)(offset / 8) << 27) | (uint)length);
}

/// <summary>
/// Packs many short byte strings into a few arrays, to reduce garbage collection work. Sizes are rounded up to size
/// classes, and freed space is reused within its class. A long string gets its own array.
/// </summary>
internal sealed class BlobHeap
{
    private const int PageBytesMin = 256;
    private const int PageBytesMax = 64 * 1024;
    private const int SharedBytesMax = 16 * 1024;
    private const int Classes = 48;

    private readonly List<byte[]> _pages = [];
    private readonly Stack<int> _freePages = new();

    /// <summary>The head of each size class's free list. A freed blob stores the handle of the next one.</summary>
    private readonly Blob[] _free = new Blob[Classes];
    private int _page = -1;
    private int _pageBytes;
    private int _used;

    /// <summary>The bytes in use, including the padding up to each size class.</summary>
    public long Bytes { get; private set; }

    public Span<byte> this[Blob blob] => blob.Length == 0 ? default : _pages[blob.Page].AsSpan(blob.Offset, blob.Length);

    public Span<T> As<T>(Blob blob)
        where T : struct => MemoryMarshal.Cast<byte, T>(this[blob]);

    public Blob Add<T>(ReadOnlySpan<T> values)
        where T : struct
    {
        ReadOnlySpan<byte> bytes = MemoryMarshal.AsBytes(values);
        Blob blob = Allocate(bytes.Length);
        bytes.CopyTo(this[blob]);
        return blob;
    }

    /// <summary>Allocates a blob without clearing its contents.</summary>
    public Blob Allocate(int length)
    {
        Check.That(length <= Blob.LengthMax);
        if (length == 0)
            return default;
        if (length > SharedBytesMax)
        {
            Bytes += length;
            return Blob.At(NewPage(length), 0, length);
        }
        (int index, int size) = ClassOf(length);
        Bytes += size;
        Blob free = _free[index];
        if (free.Length > 0)
        {
            _free[index] = As<Blob>(free)[0];
            return Blob.At(free.Page, free.Offset, length);
        }
        if (_used + size > _pageBytes)
        {
            _pageBytes = Math.Clamp(Math.Max(_pageBytes * 2, size), PageBytesMin, PageBytesMax);
            (_page, _used) = (NewPage(_pageBytes), 0);
        }
        _used += size;
        return Blob.At(_page, _used - size, length);
    }

    public void Free(Blob blob)
    {
        if (blob.Length > SharedBytesMax)
        {
            Bytes -= blob.Length;
            _pages[blob.Page] = [];
            _freePages.Push(blob.Page);
        }
        else if (blob.Length > 0)
        {
            (int index, int size) = ClassOf(blob.Length);
            Bytes -= size;
            var freed = Blob.At(blob.Page, blob.Offset, size);
            As<Blob>(freed)[0] = _free[index];
            _free[index] = freed;
        }
    }

    /// <summary>
    /// Returns the size class of a length. Classes are 8 bytes apart up to 128 bytes, and above that there are four per
    /// doubling.
    /// </summary>
    private static (int Index, int Size) ClassOf(int length)
    {
        if (length <= 128)
            return ((length - 1) / 8, (length + 7) & ~7);
        int shift = BitOperations.Log2((uint)length - 1) - 2, steps = ((length - 1) >> shift) + 1;
        // The first 16 classes cover up to 128 bytes. In the next class, shift and steps are both 5.
        return (16 + (shift - 5) * 4 + steps - 5, steps << shift);
    }

    private int NewPage(int bytes)
    {
        if (!_freePages.TryPop(out int page))
        {
            page = _pages.Count;
            _pages.Add([]);
        }
        _pages[page] = new byte[bytes];
        return page;
    }
}
