using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;

namespace Torc.Core.Rows;

/// <summary>
/// Collects deadlines of an indexed hash (<see cref="HashHeader"/>) in any order. They are either all deadlines of a
/// hash that is being packed, or those that an edit of a large hash adds and removes.
/// </summary>
internal sealed class DeadlineList
{
    private const int KeptEntriesMax = 4_096, KeptBytesMax = 64 << 10;

    private readonly List<Entry> _entries = [];
    private readonly List<int> _removedRanks = [];
    private readonly ByteWriter _packed = new(0);
    private readonly Comparison<Entry> _order;

    public DeadlineList() => _order = Compare;

    private readonly record struct Entry(TreeKey Key, int Start, int End, bool IsRemoval)
    {
        public long ExpiryMs => (long)Key.Low;
    }

    public bool IsEmpty => _entries.Count == 0;

    public void Add(ReadOnlySpan<byte> name, long expiryMs) => Append(name, expiryMs, isRemoval: false);

    /// <summary>Removes a stored deadline. Adding the same deadline cancels the removal.</summary>
    public void Remove(ReadOnlySpan<byte> name, long expiryMs) => Append(name, expiryMs, isRemoval: true);

    /// <summary>Sorts all deadlines of a hash for <see cref="WriteTo"/>, and returns its header.</summary>
    public HashHeader Sort(int fields)
    {
        _entries.Sort(_order);
        return IsEmpty ? new(fields) : new(fields, _entries.Count, _entries[0].ExpiryMs, _entries[^1].ExpiryMs);
    }

    public void WriteTo(ByteWriter to)
    {
        foreach (Entry entry in _entries)
            to.Write(BytesOf(entry));
    }

    /// <summary>Adds the changes to an edit that already has those of the fields, and returns the new header.</summary>
    /// <param name="edit">An edit of a large hash.</param>
    /// <param name="old">The header before the edit.</param>
    /// <param name="fields">The number of stored fields after the edit.</param>
    public HashHeader AddToEdit(LargeEdit edit, HashHeader old, int fields)
    {
        ElementContent content = edit.Row.Elements;
        var added = new HashHeader(fields, EarliestMs: long.MaxValue);
        (int Rank, long Offset) next = (content.Count, content.Length);
        _entries.Sort(_order);
        for (int index = 0; index < _entries.Count; index++)
        {
            Entry entry = _entries[index];
            ReadOnlySpan<byte> bytes = BytesOf(entry);
            if (index + 1 < _entries.Count && Compare(entry, _entries[index + 1]) == 0)
            {
                index++;
                continue;
            }
            // Expired deadlines follow each other, so only the first one needs a search.
            if (!entry.IsRemoval || !IsAt(content, next.Offset, bytes))
                next = content.InsertionPoint(entry.Key, NameOf(entry));
            if (entry.IsRemoval)
            {
                Check.That(IsAt(content, next.Offset, bytes));
                edit.Replace(next.Offset, bytes.Length, default);
                _removedRanks.Add(next.Rank);
                next = (next.Rank + 1, next.Offset + bytes.Length);
            }
            else
            {
                edit.Replace(next.Offset, 0, bytes);
                added = new(fields, added.Deadlines + 1, Math.Min(added.EarliestMs, entry.ExpiryMs), entry.ExpiryMs);
            }
        }
        return WithKept(added, old, content);
    }

    public void Clear()
    {
        _entries.Clear();
        _removedRanks.Clear();
        _packed.ClearAndTrim(KeptBytesMax);
        if (_entries.Capacity <= KeptEntriesMax)
            return;
        _entries.TrimExcess();
        _removedRanks.TrimExcess();
    }

    private static bool IsAt(ElementContent content, long offset, ReadOnlySpan<byte> deadline) =>
        offset < content.Length && content.BytesFrom(offset).StartsWith(deadline);

    /// <summary>Combines the header of the added deadlines with the old deadlines that the edit keeps.</summary>
    private HashHeader WithKept(HashHeader added, HashHeader old, ElementContent content)
    {
        int kept = old.Deadlines - _removedRanks.Count;
        if (kept == 0)
            return added.IsIndexed ? added : new HashHeader(added.Fields);
        int first = old.Fields, last = old.Elements - 1;
        for (int index = 0; index < _removedRanks.Count && _removedRanks[index] == first; index++)
            first++;
        for (int index = _removedRanks.Count - 1; index >= 0 && _removedRanks[index] == last; index--)
            last--;
        long earliestMs = first == old.Fields ? old.EarliestMs : content.DeadlineAt(first).ExpiryMs;
        long latestMs = last == old.Elements - 1 ? old.LatestMs : content.DeadlineAt(last).ExpiryMs;
        return new HashHeader(
            added.Fields, added.Deadlines + kept, Math.Min(added.EarliestMs, earliestMs),
            Math.Max(added.LatestMs, latestMs));
    }

    private void Append(ReadOnlySpan<byte> name, long expiryMs, bool isRemoval)
    {
        int start = _packed.Length;
        ElementWriter.WriteBytes(_packed, name);
        ElementWriter.WriteMarkedExpiry(_packed, PackedElement.DeadlineMark, expiryMs);
        _entries.Add(new Entry(NameOrder.KeyOf(name, expiryMs), start, _packed.Length, isRemoval));
    }

    private ReadOnlySpan<byte> BytesOf(Entry entry) => _packed.Written[entry.Start..entry.End];

    private ReadOnlySpan<byte> NameOf(Entry entry) => PackedElements.Read(RowKind.Hash, BytesOf(entry)).Name;

    private int Compare(Entry left, Entry right) => NameOrder.Compare(left.Key, right.Key) is not 0 and int order
        ? order
        : NameOf(left).SequenceCompareTo(NameOf(right));
}
