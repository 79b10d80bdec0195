using Torc.Base;

namespace Torc.Search.Aggregates.Reducers;

/// <summary>
/// Implements <c>FIRST_VALUE</c>. A group stores the sort keys of its first row along with the value, so that merging
/// the shards' results can select the overall first row.
/// </summary>
internal sealed class FirstReducer(int slot, RowOrder order, Budget budget) : Reducer
{
    private const int GroupBytes = 32;

    private readonly List<Value[]?> _firsts = [];
    private readonly Value[] _candidate = new Value[order.Keys.Length + 1];

    public override void AddGroup()
    {
        _firsts.Add(null);
        budget.AddMemory(GroupBytes);
    }

    public override void Add(int group, ReadOnlySpan<Value> row)
    {
        if (_firsts[group] is { } first && order.CompareIncoming(row, first, order.Keys.Length) >= 0)
            return;
        for (int at = 0; at < order.Slots.Length; at++)
            _candidate[at] = row[order.Slots[at]];
        _candidate[^1] = row[slot];
        Replace(group);
    }

    public override void Encode(int group, ByteWriter to)
    {
        foreach (Value value in _firsts[group]!)
            to.WriteValue(value);
    }

    public override void Merge(int group, ref ByteReader from)
    {
        for (int at = 0; at < _candidate.Length; at++)
            _candidate[at] = from.ReadValue();
        if (_firsts[group] is not { } first || order.CompareStored(_candidate, first) < 0)
            Replace(group);
    }

    public override Value Result(int group) => _firsts[group]![^1] is { IsMissing: false } value ? value : Value.Null;

    private void Replace(int group)
    {
        budget.AddMemory(Values.BytesOf(_candidate) - Values.BytesOf(_firsts[group]));
        _candidate.CopyTo(_firsts[group] ??= new Value[_candidate.Length], 0);
    }
}
