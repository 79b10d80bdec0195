using Torc.Base;

namespace Torc.Search.Tables;

/// <summary>
/// Gives byte strings (keys, terms) small numbers, which stay until the string is removed and are then given again.
/// Linear hashing (Litwin, 1980): the table grows by one bucket at a time, so that no addition takes long.
/// </summary>
internal sealed class NameTable(ulong seed)
{
    private const uint InUse = 1u << 31;
    private const int BytesPerName = 20;

    private readonly Column<Entry> _entries = new();
    private readonly Column<int> _buckets = new(-1);
    private readonly BlobHeap _texts = new();
    private int _round = 16;
    private int _split;
    private int _free = -1;

    public int Count { get; private set; }

    /// <summary>Greater than every number that was given.</summary>
    public int End { get; private set; }

    /// <summary>Grows whenever a name comes or goes.</summary>
    public long Epoch { get; private set; }

    /// <summary>While it is the same, a number stands for the same name.</summary>
    public long Removals => (Epoch - Count) / 2;

    public long Bytes => (long)Count * BytesPerName + _texts.Bytes;

    public ReadOnlySpan<byte> this[int number] => _texts[_entries[number].Text];

    public bool Has(int number) => _entries[number].Hash != 0;

    /// <summary>Its number, or -1.</summary>
    public int Find(ReadOnlySpan<byte> name) => Find(name, Hash(name));

    public int FindOrAdd(ReadOnlySpan<byte> name, out bool isNew)
    {
        uint hash = Hash(name);
        int number = Find(name, hash);
        isNew = number < 0;
        if (!isNew)
            return number;
        if (_free >= 0)
            (number, _free) = (_free, _entries[_free].Next);
        else
            number = End++;
        ref int head = ref _buckets.At(Bucket(hash));
        _entries.At(number) = new Entry { Hash = hash, Next = head, Text = _texts.Add(name) };
        head = number;
        Epoch++;
        if (++Count > _round + _split)
            Split();
        return number;
    }

    public void Remove(int number)
    {
        ref Entry entry = ref _entries.At(number);
        Check.That(entry.Hash != 0);
        ref int link = ref _buckets.At(Bucket(entry.Hash));
        while (link != number)
            link = ref _entries.At(link).Next;
        link = entry.Next;
        _texts.Free(entry.Text);
        entry = new Entry { Next = _free };
        _free = number;
        Count--;
        Epoch++;
    }

    private uint Hash(ReadOnlySpan<byte> name) => (uint)StableHash.Hash64(name, seed) | InUse;

    private int Bucket(uint hash)
    {
        int bucket = (int)hash & (_round - 1);
        return bucket < _split ? (int)hash & (2 * _round - 1) : bucket;
    }

    private int Find(ReadOnlySpan<byte> name, uint hash)
    {
        int number = _buckets[Bucket(hash)];
        while (number >= 0)
        {
            Entry entry = _entries[number];
            if (entry.Hash == hash && name.SequenceEqual(_texts[entry.Text]))
                break;
            number = entry.Next;
        }
        return number;
    }

    private void Split()
    {
        int number = _buckets[_split];
        _buckets.At(_split) = -1;
        if (++_split == _round)
            (_round, _split) = (_round * 2, 0);
        while (number >= 0)
        {
            ref Entry entry = ref _entries.At(number);
            ref int head = ref _buckets.At(Bucket(entry.Hash));
            (number, entry.Next, head) = (entry.Next, head, number);
        }
    }

    private struct Entry
    {
        public uint Hash;
        public int Next;
        public Blob Text;
    }
}
