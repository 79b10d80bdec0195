using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Search.Aggregates.Reducers;

/// <summary>
/// The state of a numeric reducer for one group. Implementations are structs, so that the JIT specializes the loop over
/// a column for each.
/// </summary>
internal interface INumberState
{
    void Add(double number, Budget budget);

    void Encode(ByteWriter to);

    void Merge(ref ByteReader from, Budget budget);

    double Result(Budget budget);
}

/// <summary>A reducer over numbers and numeric strings. It ignores all other values.</summary>
internal sealed class NumberReducer<TState>(int slot, TState empty, Budget budget) : ColumnReducer
    where TState : struct, INumberState
{
    private readonly List<TState> _states = [];

    public override int Slot => slot;

    private Span<TState> States => CollectionsMarshal.AsSpan(_states);

    public override void AddGroup()
    {
        _states.Add(empty);
        budget.AddMemory(Unsafe.SizeOf<TState>());
    }

    public override void Add(int group, ReadOnlySpan<Value> row)
    {
        if (!row[slot].IsNumber && !budget.SpendBytes(row[slot].Bytes))
            return;
        foreach (ref readonly Value item in ItemsOf(in row[slot]))
        {
            if (item.TryNumber(out double number))
                States[group].Add(number, budget);
        }
    }

    public override void AddColumn(ReadOnlySpan<int> groups, ReadOnlySpan<double> numbers)
    {
        Span<TState> states = States;
        for (int at = 0; at < groups.Length; at++)
        {
            if (!double.IsNaN(numbers[at]))
                states[groups[at]].Add(numbers[at], budget);
        }
    }

    public override void Encode(int group, ByteWriter to) => States[group].Encode(to);

    public override void Merge(int group, ref ByteReader from) => States[group].Merge(ref from, budget);

    public override Value Result(int group) => Value.Of(States[group].Result(budget));
}

/// <summary>The state of SUM or AVG. Without any input the result is NaN, as in RediSearch.</summary>
internal struct SumState(bool isAverage) : INumberState
{
    private double _sum;
    private long _count;

    public void Add(double number, Budget budget)
    {
        _sum += number;
        _count++;
    }

    public readonly void Encode(ByteWriter to)
    {
        to.WriteNumber(_sum);
        to.WriteInt64(_count);
    }

    public void Merge(ref ByteReader from, Budget budget)
    {
        _sum += from.ReadNumber();
        _count += from.ReadInt64();
    }

    public readonly double Result(Budget budget) => _count == 0 ? double.NaN : isAverage ? _sum / _count : _sum;
}

internal struct MinMaxState(bool isMin) : INumberState
{
    private double _best = isMin ? double.PositiveInfinity : double.NegativeInfinity;

    public void Add(double number, Budget budget)
    {
        if (isMin ? number < _best : number > _best)
            _best = number;
    }

    public readonly void Encode(ByteWriter to) => to.WriteNumber(_best);

    public void Merge(ref ByteReader from, Budget budget) => Add(from.ReadNumber(), budget);

    public readonly double Result(Budget budget) => _best;
}

/// <summary>
/// The sample standard deviation, computed with Welford's algorithm and merged with the formula of Chan, Golub and
/// LeVeque.
/// </summary>
internal struct DeviationState : INumberState
{
    private double _count, _mean, _squares;

    public void Add(double number, Budget budget) => Join(1, number, 0);

    public readonly void Encode(ByteWriter to)
    {
        to.WriteNumber(_count);
        to.WriteNumber(_mean);
        to.WriteNumber(_squares);
    }

    public void Merge(ref ByteReader from, Budget budget) => Join(from.ReadNumber(), from.ReadNumber(), from.ReadNumber());

    public readonly double Result(Budget budget) => _count > 1 ? Math.Sqrt(_squares / (_count - 1)) : 0;

    private void Join(double count, double mean, double squares)
    {
        if (count == 0)
            return;
        double distance = mean - _mean, share = count / (_count + count);
        _squares += squares + distance * _count * distance * share;
        _mean += distance * share;
        _count += count;
    }
}
