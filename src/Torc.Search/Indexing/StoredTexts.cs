using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Search.Tables;

namespace Torc.Search.Indexing;

/// <summary>
/// The original text values of a field, by document ID. Equal values are stored once and reference-counted.
/// </summary>
internal sealed class StoredTexts(ulong seed)
{
    private readonly Column<int> _refCounts = new();

    public NameTable Values { get; } = new(seed);

    public NumberLists IdsByDocument { get; } = new();

    public long Bytes => Values.Bytes + IdsByDocument.Bytes + Values.Count * 4L;

    public void Set(int id, ReadOnlySpan<byte> values, List<int> scratch)
    {
        scratch.Clear();
        for (var reader = new ByteReader(values); reader.Remaining > 0;)
        {
            scratch.Add(Values.FindOrAdd(reader.ReadBlob(), out _));
            _refCounts.RefAt(scratch[^1])++;
        }
        foreach (int old in IdsByDocument[id])
        {
            if (--_refCounts.RefAt(old) == 0)
                Values.Remove(old);
        }
        IdsByDocument.Set(id, CollectionsMarshal.AsSpan(scratch));
    }
}
