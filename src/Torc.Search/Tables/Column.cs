using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace Torc.Search.Tables;

/// <summary>
/// Divides document and term IDs into fixed-size pages, which are the unit of allocation for columns and bitmaps, and
/// the largest batch that a query tests at once.
/// </summary>
internal static class Paging
{
    public const int Shift = 10;
    public const int Size = 1 << Shift;
    public const int Mask = Size - 1;
    public const int WordsPerPage = Size / 64;

    /// <summary>A sentinel that is greater than every ID.</summary>
    public const int EndOfIds = int.MaxValue;

    /// <summary>Prefetches a value into the CPU cache. Several overlapping loads take little longer than one.</summary>
    public static unsafe void Prefetch<T>(ref T value)
    {
        if (Sse.IsSupported)
            Sse.Prefetch0(Unsafe.AsPointer(ref value));
    }
}

/// <summary>
/// An array indexed by ID, whose pages are allocated on first write, so that it grows without copying its values.
/// </summary>
internal sealed class Column<T>(T absent = default)
    where T : struct
{
    private T[]?[] _pages = [];

    public T this[int number] => Page(number) is { } page ? Element(page, number) : absent;

    /// <summary>Returns the page that contains an ID, or null if the page has never been written.</summary>
    public T[]? Page(int number) => (uint)(number >> Paging.Shift) < (uint)_pages.Length ? _pages[number >> Paging.Shift] : null;

    /// <remarks>
    /// The two branches are kept separate because the JIT would otherwise add a null check that touches the page's
    /// header.
    /// </remarks>
    public ref T RefAt(int number) => ref Page(number) is { } page ? ref Element(page, number) : ref Element(NewPage(number >> Paging.Shift), number);

    public void Prefetch(int number)
    {
        if (Page(number) is { } page)
            Paging.Prefetch(ref Element(page, number));
    }

    /// <summary>
    /// Skips the bounds check, because all pages have the same length and reading it would cost a second cache miss.
    /// </summary>
    private static ref T Element(T[] page, int number) => ref Unsafe.Add(ref MemoryMarshal.GetArrayDataReference(page), number & Paging.Mask);

    private T[] NewPage(int index)
    {
        if (index >= _pages.Length)
            Array.Resize(ref _pages, Math.Max(index + 1, _pages.Length * 2));
        var page = new T[Paging.Size];
        Array.Fill(page, absent);
        return _pages[index] = page;
    }
}
