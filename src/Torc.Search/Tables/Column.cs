using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics.X86;

namespace Torc.Search.Tables;

/// <summary>Numbers of documents and terms come in pages: of columns, of bits, and of the work of a run.</summary>
internal static class Paging
{
    public const int Shift = 10;
    public const int Size = 1 << Shift;
    public const int Mask = Size - 1;
    public const int Words = Size / 64;

    /// <summary>Greater than every number.</summary>
    public const int End = int.MaxValue;

    /// <summary>Asks the processor for a value that is needed soon: several loads together take hardly longer than one.</summary>
    public static unsafe void Approach<T>(ref T value)
    {
        if (Sse.IsSupported)
            Sse.Prefetch0(Unsafe.AsPointer(ref value));
    }
}

/// <summary>A value for each number, in pages that are made when they are first written. It grows without a long copy.</summary>
internal sealed class Column<T>(T absent = default)
    where T : struct
{
    private T[]?[] _pages = [];

    public T this[int number] => Page(number) is { } page ? Cell(page, number) : absent;

    /// <summary>The page that holds the number; null if nothing was written there.</summary>
    public T[]? Page(int number) => (uint)(number >> Paging.Shift) < (uint)_pages.Length ? _pages[number >> Paging.Shift] : null;

    /// <remarks>Were the two branches joined, the compiler would touch the head of the page to see that it is not null.</remarks>
    public ref T At(int number) => ref Page(number) is { } page ? ref Cell(page, number) : ref Cell(NewPage(number >> Paging.Shift), number);

    public void Approach(int number)
    {
        if (Page(number) is { } page)
            Paging.Approach(ref Cell(page, number));
    }

    /// <summary>Every page has the same length. A look at it would be a second miss of the processor's cache.</summary>
    private static ref T Cell(T[] page, int number) => ref Unsafe.Add(ref MemoryMarshal.GetArrayDataReference(page), number & Paging.Mask);

    private T[] NewPage(int index)
    {
        if (index >= _pages.Length)
            Array.Resize(ref _pages, Math.Max(index + 1, _pages.Length * 2));
        var page = new T[Paging.Size];
        Array.Fill(page, absent);
        return _pages[index] = page;
    }
}
