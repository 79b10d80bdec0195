using Torc.Base;

namespace Torc.Search.Aggregates.Reducers;

/// <summary>
/// Implements <c>TOLIST</c> and <c>COUNT_DISTINCT</c>, both exactly. The items of all groups share one hash table. A
/// group may have a million items, so <see cref="Groups"/> encodes and merges them one at a time, and Encode and Merge
/// do nothing here.
/// </summary>
internal sealed class DistinctReducer(int slot, bool isList, Budget budget) : Reducer
{
    /// <summary>The distinct pairs of group number and item.</summary>
    private readonly ValueTable _items = new(2, budget);

    /// <summary>For each item, the index of the previous item of the same group.</summary>
    private readonly List<int> _earlier = [];

    private readonly List<(int Count, int Last)> _groups = [];

    public int ItemCount => _items.Count;

    public (int Group, Value Item) ItemAt(int number) => ((int)_items[number][0].Number, _items[number][1]);

    public override void AddGroup()
    {
        _groups.Add(default);
        budget.AddMemory(2 * sizeof(int));
    }

    public override void Add(int group, ReadOnlySpan<Value> row)
    {
        if (!budget.SpendBytes(row[slot].Bytes))
            return;
        foreach (ref readonly Value item in ItemsOf(in row[slot]))
            AddItem(group, item);
    }

    public void AddItem(int group, in Value item)
    {
        int number = _items.FindOrAdd([Value.Of(group), item], out bool isNew);
        if (!isNew)
            return;
        _earlier.Add(_groups[group].Last);
        _groups[group] = (_groups[group].Count + 1, number);
    }

    public override void Encode(int group, ByteWriter to)
    {
    }

    public override void Merge(int group, ref ByteReader from)
    {
    }

    public override Value Result(int group)
    {
        (int count, int number) = _groups[group];
        if (!isList)
            return Value.Of(count);
        var items = new Value[count];
        for (; count > 0; number = _earlier[number])
            items[--count] = _items[number][1];
        budget.AddWork(items.Length);
        return Value.Of(items);
    }
}
