using System.Numerics;
using System.Runtime.InteropServices;

namespace Torc.Core.Rows.Large;

/// <summary>
/// The packed elements of several buffers, sorted into <see cref="NameOrder"/>. Sort keys are hashes, so a counting
/// sort by their top bits leaves only a few elements in each bucket to compare.
/// </summary>
internal sealed class NameSort
{
    private const int ElementsPerBucketBits = 1;

    private readonly RowKind _kind;
    private readonly List<ReadOnlyMemory<byte>> _pieces;
    private readonly Entry[] _entries;

    public NameSort(RowKind kind, List<ReadOnlyMemory<byte>> pieces)
    {
        _kind = kind;
        _pieces = pieces;
        List<Entry> found = new(pieces.Sum(piece => PackedElements.Count(kind, piece.Span)));
        int deadlines = 0; // they are at the end, and already in order
        for (int piece = 0; piece < pieces.Count; piece++)
        {
            ReadOnlySpan<byte> packed = pieces[piece].Span;
            for (PackedElement element = default; element.MoveNext(kind, packed);)
            {
                found.Add(new Entry(NameOrder.SortKeyOf(element.Name(packed)), piece, element.Start));
                deadlines += element.IsDeadline(packed) ? 1 : 0;
            }
        }
        _entries = [.. found];
        Sort(CollectionsMarshal.AsSpan(found)[..^deadlines]);
    }

    public int Count => _entries.Length;

    public ReadOnlyMemory<byte> this[int index]
    {
        get
        {
            ReadOnlyMemory<byte> rest = _pieces[_entries[index].Piece][_entries[index].Start..];
            return rest[..PackedElements.FirstLength(_kind, rest.Span)];
        }
    }

    private int Compare(Entry left, Entry right) =>
        left.Key != right.Key ? left.Key.CompareTo(right.Key) : NameOf(left).SequenceCompareTo(NameOf(right));

    private void Sort(ReadOnlySpan<Entry> unsorted)
    {
        int bits = Math.Max(1, BitOperations.Log2((uint)unsorted.Length) - ElementsPerBucketBits);
        int[] ends = new int[(1 << bits) + 1];
        foreach (Entry entry in unsorted)
            ends[(entry.Key >> (64 - bits)) + 1]++;
        for (int bucket = 1; bucket < ends.Length; bucket++)
            ends[bucket] += ends[bucket - 1];
        foreach (Entry entry in unsorted)
            _entries[ends[entry.Key >> (64 - bits)]++] = entry;
        Comparison<Entry> comparison = Compare;
        for (int bucket = 0, start = 0; bucket < ends.Length - 1; start = ends[bucket++])
            _entries.AsSpan(start..ends[bucket]).Sort(comparison);
    }

    private ReadOnlySpan<byte> NameOf(Entry entry)
    {
        ReadOnlySpan<byte> packed = _pieces[entry.Piece].Span;
        return PackedElement.At(_kind, packed, entry.Start, 0).Name(packed);
    }

    private readonly record struct Entry(ulong Key, int Piece, int Start);
}
