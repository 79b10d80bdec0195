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

    public NameTable Names { get; } = new(seed);

    public NumberLists Lists { get; } = new();

    public long Bytes => Names.Bytes + Lists.Bytes + Names.Count * 4L;

    public void Set(int id, ReadOnlySpan<byte> values, List<int> scratch)
    {
        scratch.Clear();
        for (var reader = new ByteReader(values); reader.Remaining > 0;)
        {
            scratch.Add(Names.FindOrAdd(reader.ReadBlob(), out _));
            _refCounts.At(scratch[^1])++;
        }
        foreach (int old in Lists[id])
        {
            if (--_refCounts.At(old) == 0)
                Names.Remove(old);
        }
        Lists.Set(id, CollectionsMarshal.AsSpan(scratch));
    }
}
