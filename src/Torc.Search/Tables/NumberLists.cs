using System.Runtime.InteropServices;

namespace Torc.Search.Tables;

/// <summary>
/// Stores a list of integers, such as term IDs, for each document. A single-element list is stored inline.
/// </summary>
internal sealed class NumberLists
{
    private readonly Column<long> _entries = new();
    private readonly BlobHeap _heap = new();
    private int _count;

    public long Bytes => _count * 8L + _heap.Bytes;

    /// <summary>Returns a document's list. The span is valid until the next modification.</summary>
    public ReadOnlySpan<int> this[int id]
    {
        get
        {
            long entry = _entries[id];
            if (entry >= 0)
                return _heap.As<int>(new Blob(entry));
            return MemoryMarshal.Cast<long, int>(new ReadOnlySpan<long>(in _entries.RefAt(id))).Slice(BitConverter.IsLittleEndian ? 0 : 1, 1);
        }
    }

    /// <summary>Returns the element of a single-element list, -1 for an empty list, or -2 for a longer list.</summary>
    public int SingleOrNegative(int id) => _entries[id] switch
    {
        0 => -1,
        > 0 => -2,
        long entry => (int)entry,
    };

    public void Prefetch(int id) => _entries.Prefetch(id);

    public void Set(int id, ReadOnlySpan<int> numbers)
    {
        long old = _entries[id];
        if (old == 0 && numbers.IsEmpty)
            return;
        if (old > 0)
            _heap.Free(new Blob(old));
        _entries.RefAt(id) = numbers.Length == 1 ? long.MinValue | (uint)numbers[0] : _heap.Add(numbers).Value;
        _count += (numbers.IsEmpty ? 0 : 1) - (old == 0 ? 0 : 1);
    }
}
