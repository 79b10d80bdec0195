using System.Buffers;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;

namespace Torc.Commands.Arrays;

/// <summary>
/// Reads a stored array (<see cref="ArrayElement"/>) of any size. The head has rank 0, so the elements have the ranks 1
/// to <see cref="Count"/>. Any read can cause a page fault. The caller must call <see cref="Dispose"/>.
/// </summary>
internal readonly ref struct ArrayRow
{
    private const int PieceBytesMax = 32 << 10;

    private static readonly byte[] EmptyValue = PackEmpty();

    private readonly ReadOnlySpan<byte> _packed;

    /// <summary>The start of each element, followed by the end of the last. Null for a large row.</summary>
    private readonly int[]? _starts;

    public ArrayRow(ReadOnlySpan<byte> packed)
    {
        var elements = new ElementReader(RowKind.Array, packed, 0);
        _packed = packed;
        Count = elements.Remaining - 1;
        _starts = ArrayPool<int>.Shared.Rent(elements.Remaining + 1);
        _starts[0] = elements.NextOffset;
        for (int rank = 1; elements.MoveNext(); rank++)
            _starts[rank] = elements.NextOffset;
    }

    private ArrayRow(LargeRow large)
    {
        Large = large;
        Count = large.Count - 1;
    }

    /// <summary>The value that stands for a missing key. It is never stored.</summary>
    public static ReadOnlySpan<byte> Empty => EmptyValue;

    public LargeRow? Large { get; }

    public int Count { get; }

    /// <summary>The highest index plus one.</summary>
    public ulong Length => Count == 0 ? 0 : this[Count].Index + 1;

    public ulong Next => this[0].Next;

    /// <summary>The element is valid until the next read.</summary>
    public ArrayElement this[int rank]
    {
        get
        {
            if (Large is not null)
                return new ArrayElement(Large.ElementAt(rank));
            ReadOnlySpan<byte> packed = _packed[_starts![rank]..];
            ArrayElement.TryTake(ref packed, out ArrayElement element);
            return element;
        }
    }

    public static ArrayRow Of(scoped in RowView row, bool isLive) =>
        !isLive ? new ArrayRow(Empty) : row.Large is LargeRow large ? new ArrayRow(large) : new ArrayRow(row.Value);

    /// <summary>The offset of an element in a <see cref="ValuePatch"/>.</summary>
    public long OffsetOf(int rank) => Large?.OffsetOf(rank) ?? (_starts![rank] - _starts[0]);

    public long BytesOf(ArrayRange range) => range.Count == 0 ? 0 : OffsetOf(range.EndRank) - OffsetOf(range.FirstRank);

    /// <summary>Returns the rank of the first element at or after an index, and whether it has that index.</summary>
    /// <remarks>
    /// Indexes rise by at least one with each rank, so two known elements limit the ranks that an index between them
    /// can have. In an array without holes, that leaves a single rank. Otherwise interpolation, which reads few pages
    /// if the holes are spread evenly, alternates with bisection, which keeps the search logarithmic if they are not.
    /// </remarks>
    public (int Rank, bool Exists) Find(ulong index)
    {
        int low = 1, high = Count;
        ulong highIndex = Count == 0 ? 0 : this[high].Index;
        if (Count == 0 || index > highIndex)
            return (Count + 1, false);
        ulong lowIndex = this[low].Index;
        if (index <= lowIndex)
            return (low, index == lowIndex);
        for (bool bisects = false; index < highIndex && high - low > 1; bisects = !bisects)
        {
            ulong between = (ulong)(high - low - 1);
            int first = high - (int)Math.Min(highIndex - index, between);
            int last = low + (int)Math.Min(index - lowIndex, between);
            int guess = low + (int)((double)(index - lowIndex) / (highIndex - lowIndex) * (high - low));
            int rank = bisects ? first + ((last - first) / 2) : Math.Clamp(guess, first, last);
            ulong found = this[rank].Index;
            if (found < index)
                (low, lowIndex) = (rank, found);
            else
                (high, highIndex) = (rank, found);
        }
        return (high, index == highIndex);
    }

    public ArrayRange RangeOf(ulong from, ulong to)
    {
        (int first, bool exists) = Find(Math.Min(from, to));
        int end = first;
        if (from != to)
            (end, exists) = Find(Math.Max(from, to));
        return new ArrayRange(from, to, first, end - first + (exists ? 1 : 0));
    }

    /// <summary>Returns packed elements from a rank on. It returns fewer than requested if they are long.</summary>
    public ReadOnlySpan<byte> Read(int rank, int countMax, ByteWriter scratch)
    {
        if (countMax == 0)
            return default;
        if (Large is null)
            return _packed[_starts![rank].._starts[rank + countMax]];
        long start = OffsetOf(rank), end = OffsetOf(rank + countMax);
        while (end - start > PieceBytesMax && countMax > 1)
        {
            countMax /= 2;
            end = OffsetOf(rank + countMax);
        }
        Span<byte> piece = scratch.GetSpan((int)(end - start))[..(int)(end - start)];
        Large.CopyContent(start, piece);
        return piece;
    }

    public void Dispose()
    {
        if (_starts is not null)
            ArrayPool<int>.Shared.Return(_starts);
    }

    private static byte[] PackEmpty()
    {
        using var value = new ByteWriter();
        ArrayElement.PackStart(value, count: 0, next: 0);
        return value.Written.ToArray();
    }
}
