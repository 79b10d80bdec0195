using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Search.Aggregates.Reducers;

/// <summary>
/// One <c>REDUCE</c> clause of a running aggregation, with a state for each group. States can be merged in any order.
/// </summary>
internal abstract class Reducer
{
    /// <summary>Appends the initial state for a new group.</summary>
    public abstract void AddGroup();

    public abstract void Add(int group, ReadOnlySpan<Value> row);

    public abstract void Encode(int group, ByteWriter to);

    public abstract void Merge(int group, ref ByteReader from);

    public abstract Value Result(int group);

    /// <summary>Returns a list's items, no items for a null or missing value, and otherwise the value itself.</summary>
    protected static ReadOnlySpan<Value> ItemsOf(ref readonly Value value) =>
        value.IsList ? value.Items : value.IsNullOrMissing ? default : new ReadOnlySpan<Value>(in value);
}

/// <summary>A reducer that can also take a column of numbers at once.</summary>
internal abstract class ColumnReducer : Reducer
{
    /// <summary>The row slot that the reducer reads, or -1 if it reads none.</summary>
    public abstract int Slot { get; }

    /// <summary>Adds each number to the group at the same index. NaN stands for a missing value.</summary>
    public abstract void AddColumn(ReadOnlySpan<int> groups, ReadOnlySpan<double> numbers);
}

internal sealed class CountReducer(Budget budget) : ColumnReducer
{
    private readonly List<long> _counts = [];

    public override int Slot => -1;

    public override void AddGroup()
    {
        _counts.Add(0);
        budget.AddMemory(sizeof(long));
    }

    public override void Add(int group, ReadOnlySpan<Value> row) => _counts[group]++;

    public override void AddColumn(ReadOnlySpan<int> groups, ReadOnlySpan<double> numbers)
    {
        Span<long> counts = CollectionsMarshal.AsSpan(_counts);
        foreach (int group in groups)
            counts[group]++;
    }

    public override void Encode(int group, ByteWriter to) => to.WriteInt64(_counts[group]);

    public override void Merge(int group, ref ByteReader from) => _counts[group] += from.ReadInt64();

    public override Value Result(int group) => Value.Of(_counts[group]);
}
