using Torc.Base;
using Torc.Search.Aggregates.Reducers;

namespace Torc.Search.Aggregates;

/// <summary>
/// Implements <c>GROUPBY</c>. A row whose grouping property is a list belongs to the group of each item. Groups are
/// numbered in order of appearance, and each reducer indexes its states by that number. A shard's partial result
/// consists of the records below. TOLIST and COUNT_DISTINCT can have very many items in a group, so each item gets its
/// own record:
/// <code>
/// group:  0 u8, the values of its properties, the state of each reducer
/// item:   1 u8, reducer u16, group u32 (as numbered in this partial), value
/// </code>
/// </summary>
internal sealed class Groups : RowStore
{
    private const byte GroupRecord = 0, ItemRecord = 1;

    private readonly int[] _inputs;
    private readonly int _firstOutput;
    private readonly Reducer[] _reducers;
    private readonly Budget _budget;
    private readonly ValueTable _table;
    private readonly Value[] _key;

    /// <summary>
    /// Maps the group numbers of the partial result that is being merged to this store's group numbers.
    /// </summary>
    private readonly List<int> _merged = [];

    private int _encoded, _encodedReducers, _encodedItems, _emitted;

    /// <param name="firstOutput">
    /// The row slot that receives a group's first property. The other properties follow, and then the reducers'
    /// results.
    /// </param>
    public Groups(int[] inputs, int firstOutput, Reducer[] reducers, Budget budget)
    {
        _inputs = inputs;
        _firstOutput = firstOutput;
        _reducers = reducers;
        _budget = budget;
        _table = new ValueTable(inputs.Length, budget);
        _key = new Value[inputs.Length];
    }

    public ReadOnlySpan<int> GroupBySlots => _inputs;

    public ReadOnlySpan<Reducer> Reducers => _reducers;

    public override void Add(ReadOnlySpan<Value> row) => AddToGroups(row, 0);

    /// <summary>
    /// Finds or creates the group of a row, and returns its number. None of the row's grouping properties may be a
    /// list.
    /// </summary>
    public int GroupOf(ReadOnlySpan<Value> row)
    {
        for (int at = 0; at < _inputs.Length; at++)
            _key[at] = row[_inputs[at]];
        return FindOrAdd();
    }

    public override bool EncodeNext(ByteWriter to)
    {
        if (_encoded < _table.Count)
        {
            to.WriteByte(GroupRecord);
            foreach (Value value in _table[_encoded])
                to.WriteValue(value);
            foreach (Reducer reducer in _reducers)
                reducer.Encode(_encoded, to);
            _encoded++;
            return true;
        }
        for (; _encodedReducers < _reducers.Length; _encodedReducers++, _encodedItems = 0)
        {
            if (_reducers[_encodedReducers] is not DistinctReducer distinct || _encodedItems == distinct.ItemCount)
                continue;
            (int group, Value item) = distinct.ItemAt(_encodedItems++);
            to.WriteByte(ItemRecord);
            to.WriteUInt16((ushort)_encodedReducers);
            to.WriteUInt32((uint)group);
            to.WriteValue(item);
            return true;
        }
        return false;
    }

    public override void MergeNext(ref ByteReader from, bool isFirst)
    {
        if (isFirst)
            _merged.Clear();
        byte kind = from.ReadByte();
        if (kind == GroupRecord)
        {
            for (int at = 0; at < _key.Length; at++)
                _key[at] = from.ReadValue();
            _merged.Add(FindOrAdd());
            foreach (Reducer reducer in _reducers)
                reducer.Merge(_merged[^1], ref from);
            return;
        }
        int number = from.ReadUInt16();
        uint group = from.ReadUInt32();
        if (kind == ItemRecord && number < _reducers.Length && _reducers[number] is DistinctReducer distinct && group < _merged.Count)
            distinct.AddItem(_merged[(int)group], from.ReadValue());
        else
            from.Fail();
    }

    public override bool TryGetNext(Span<Value> row)
    {
        if (_emitted == _table.Count)
            return false;
        Span<Value> outputs = row[_firstOutput..];
        for (int at = 0; at < _inputs.Length; at++)
            outputs[at] = _table[_emitted][at] is { IsMissing: false } value ? value : Value.Null;
        for (int at = 0; at < _reducers.Length; at++)
            outputs[_inputs.Length + at] = _reducers[at].Result(_emitted);
        _budget.AddWork(outputs.Length);
        _emitted++;
        return true;
    }

    private void AddToGroups(ReadOnlySpan<Value> row, int from)
    {
        for (int at = from; at < _inputs.Length; at++)
        {
            ReadOnlySpan<Value> items = row[_inputs[at]].Items;
            _key[at] = items.IsEmpty && row[_inputs[at]].IsList ? Value.Null : row[_inputs[at]];
            if (items.IsEmpty)
                continue;
            for (int item = 0; item < items.Length && _budget.Error is null; item++)
            {
                _key[at] = items[item];
                AddToGroups(row, at + 1);
            }
            return;
        }
        if (!_budget.Spend(2 + _reducers.Length + Values.BytesOf(_key) / 16))
            return;
        int group = FindOrAdd();
        foreach (Reducer reducer in _reducers)
            reducer.Add(group, row);
    }

    private int FindOrAdd()
    {
        if (_key.Length == 0 && _table.Count > 0)
            return 0;
        int group = _table.FindOrAdd(_key, out bool isNew);
        if (!isNew)
            return group;
        foreach (Reducer reducer in _reducers)
            reducer.AddGroup();
        _budget.CheckGroups(_table.Count);
        return group;
    }
}
