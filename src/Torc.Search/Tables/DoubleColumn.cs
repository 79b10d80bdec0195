using System.Numerics;
using System.Runtime.Intrinsics;

namespace Torc.Search.Tables;

/// <summary>
/// The numeric values of a field, by document ID. A range query uses SIMD to scan the pages whose bounds overlap the
/// range. A sorted index would avoid that scan, which takes about 1 ms per million values, but would slow down every
/// write.
/// </summary>
internal sealed class DoubleColumn
{
    private readonly Column<double> _first = new(double.NaN);
    private readonly Column<Blob> _additional = new();
    private readonly BlobHeap _heap = new();

    /// <summary>The minimum and maximum value that each page has ever held.</summary>
    private readonly List<(double Min, double Max)> _bounds = [];

    public long Bytes => _heap.Bytes;

    public int Count(int id) => double.IsNaN(_first[id]) ? 0 : 1 + _additional[id].Length / 8;

    /// <summary>Returns one of a document's values. The value at index 0 is NaN if the document has none.</summary>
    public double At(int id, int index) => index == 0 ? _first[id] : _heap.As<double>(_additional[id])[index - 1];

    public void CopyFirst(ReadOnlySpan<int> ids, Span<double> to)
    {
        for (int index = 0; index < ids.Length; index++)
            to[index] = _first[ids[index]];
    }

    public void Prefetch(int id) => _first.Prefetch(id);

    public void Set(int id, ReadOnlySpan<double> values)
    {
        if (values.Length > 1 || _additional[id].Length > 0)
        {
            _heap.Free(_additional[id]);
            _additional.RefAt(id) = values.Length > 1 ? _heap.Add(values[1..]) : default;
        }
        if (values.IsEmpty && _first.Page(id) is null)
            return;
        _first.RefAt(id) = values.IsEmpty ? double.NaN : values[0];
        int page = id >> Paging.Shift;
        while (_bounds.Count <= page)
            _bounds.Add((double.PositiveInfinity, double.NegativeInfinity));
        foreach (double value in values)
        {
            (double min, double max) = _bounds[page];
            if (value < min || value > max)
                _bounds[page] = (Math.Min(min, value), Math.Max(max, value));
        }
    }

    /// <summary>
    /// Returns the next candidate ID, skipping the current page if none of its values can be in the range.
    /// </summary>
    public int Next(int from, double min, double max)
    {
        int page = from >> Paging.Shift;
        if (page >= _bounds.Count)
            return Paging.EndOfIds;
        return _bounds[page].Min <= max && _bounds[page].Max >= min ? from : (page + 1) << Paging.Shift;
    }

    /// <summary>
    /// Clears the documents that have no value in the inclusive range from a window (a bitmap of consecutive IDs).
    /// Returns the estimated cost, in units of about 10 ns.
    /// </summary>
    public int Filter(Window window, double min, double max)
    {
        double[]? page = _first.Page(window.Start);
        bool hasAdditional = _additional.Page(window.Start) is not null;
        int work = 1;
        for (int word = 0; word < window.Words.Length; word++)
        {
            ulong wanted = window.Words[word];
            if (wanted == 0)
                continue;
            int start = window.Start + word * 64;
            ulong kept = page is null ? 0 : wanted & InRange(page.AsSpan(start & Paging.Mask, 64), min, max);
            for (ulong rest = hasAdditional ? wanted & ~kept : 0; rest != 0; rest &= rest - 1)
            {
                foreach (double value in _heap.As<double>(_additional[start + BitOperations.TrailingZeroCount(rest)]))
                {
                    kept |= value >= min && value <= max ? rest & ~(rest - 1) : 0;
                    work++;
                }
            }
            window.Words[word] = kept;
            work += 4;
        }
        return work;
    }

    private static ulong InRange(ReadOnlySpan<double> values, double min, double max)
    {
        Vector128<double> low = Vector128.Create(min), high = Vector128.Create(max);
        ulong bits = 0;
        for (int index = 0; index < 64; index += 2)
        {
            var pair = Vector128.Create(values[index..]);
            bits |= (ulong)(Vector128.GreaterThanOrEqual(pair, low) & Vector128.LessThanOrEqual(pair, high)).ExtractMostSignificantBits() << index;
        }
        return bits;
    }
}
