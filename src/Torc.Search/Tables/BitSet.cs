using System.Numerics;

namespace Torc.Search.Tables;

/// <summary>A set of non-negative integers, stored as a paged bitmap.</summary>
internal sealed class BitSet
{
    /// <summary>The number of bits in one page of 64-bit words.</summary>
    private const int PageBits = Paging.Size * 64;

    private readonly Column<ulong> _words = new();
    private int _end;

    public int Count { get; private set; }

    /// <summary>The approximate memory use, based on the highest member ever added.</summary>
    public long Bytes => _end / 8;

    public bool Contains(int number) => number < _end && (_words[number >> 6] & (1UL << number)) != 0;

    public void Prefetch(int number) => _words.Prefetch(number >> 6);

    public bool Add(int number)
    {
        ref ulong word = ref _words.RefAt(number >> 6);
        if ((word & (1UL << number)) != 0)
            return false;
        word |= 1UL << number;
        _end = Math.Max(_end, number + 1);
        Count++;
        return true;
    }

    public bool Remove(int number)
    {
        if (!Contains(number))
            return false;
        _words.RefAt(number >> 6) &= ~(1UL << number);
        Count--;
        return true;
    }

    /// <summary>
    /// Returns the first member at or after <paramref name="from"/>, or <see cref="Paging.EndOfIds"/> if there is none.
    /// </summary>
    public int Next(int from)
    {
        if (Count == 0 || from >= _end)
            return Paging.EndOfIds;
        ulong first = _words[from >> 6] >> from;
        if (first != 0)
            return from + BitOperations.TrailingZeroCount(first);
        for (int at = (from | 63) + 1; at < _end; at = (at | (PageBits - 1)) + 1)
        {
            ReadOnlySpan<ulong> rest = _words.Page(at >> 6) is { } page ? page.AsSpan((at >> 6) & Paging.Mask) : default;
            int found = rest.IndexOfAnyExcept(0UL);
            if (found >= 0)
                return at + found * 64 + BitOperations.TrailingZeroCount(rest[found]);
        }
        return Paging.EndOfIds;
    }

    /// <summary>Returns the 64 bits that begin at <paramref name="start"/>, which must be a multiple of 64.</summary>
    public ulong Word(int start) => _words[start >> 6];

    /// <summary>Intersects a window, which is a bitmap of consecutive IDs, with this set.</summary>
    public void Filter(Window window)
    {
        for (int word = 0; word < window.Words.Length; word++)
            window.Words[word] &= Word(window.Start + word * 64);
    }
}
