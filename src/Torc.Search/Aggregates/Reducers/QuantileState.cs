using Torc.Base;

namespace Torc.Search.Aggregates.Reducers;

/// <summary>
/// Estimates a quantile with a hierarchy of buffers (Manku, Rajagopalan and Lindsay). A number at level n represents
/// 2^n inputs. When a level is full, it is sorted and every second number moves up. The result is exact for fewer than
/// <see cref="LevelCapacity"/> inputs, and for a million inputs its rank error is below 0.5%.
/// </summary>
internal struct QuantileState(double quantile) : INumberState
{
    private const int LevelCapacity = 2048, LevelsMax = 48, LevelBytes = 96;

    private List<List<double>>? _levels;

    /// <summary>
    /// One bit per level, which selects whether the odd or the even positions move up. Alternating them makes the
    /// errors cancel out.
    /// </summary>
    private ulong _parities;

    public void Add(double number, Budget budget) => Add(0, number, budget);

    public readonly void Encode(ByteWriter to)
    {
        to.WriteByte((byte)(_levels?.Count ?? 0));
        foreach (List<double> level in _levels ?? [])
        {
            to.WriteUInt32((uint)level.Count);
            foreach (double number in level)
                to.WriteNumber(number);
        }
    }

    public void Merge(ref ByteReader from, Budget budget)
    {
        int levels = from.ReadByte();
        if (levels > LevelsMax)
            from.Fail();
        for (int level = 0; level < levels; level++)
        {
            for (int left = from.ReadCount(); left > 0 && !from.Failed; left--)
                Add(level, from.ReadNumber(), budget);
        }
    }

    public readonly double Result(Budget budget)
    {
        if (_levels is null)
            return double.NaN;
        double[] numbers = [.. _levels.SelectMany(level => level)];
        double[] weights = [.. _levels.SelectMany((level, height) => Enumerable.Repeat(Math.ScaleB(1, height), level.Count))];
        Array.Sort(numbers, weights);
        budget.AddWork(20 + numbers.Length * 8L);
        double rank = Math.Ceiling(quantile * weights.Sum());
        int at = 0;
        while (at < numbers.Length - 1 && (rank -= weights[at]) > 0)
            at++;
        return numbers[at];
    }

    private void Add(int height, double number, Budget budget)
    {
        _levels ??= [];
        for (; _levels.Count <= height; budget.AddMemory(LevelBytes))
            _levels.Add([]);
        List<double> level = _levels[height];
        int capacity = level.Capacity;
        level.Add(number);
        if (level.Capacity != capacity)
            budget.AddMemory((level.Capacity - capacity) * sizeof(double));
        if (level.Count < LevelCapacity)
            return;
        level.Sort();
        budget.AddWork(LevelCapacity * 6);
        _parities ^= 1UL << height;
        for (int at = (int)(_parities >> height) & 1; at < LevelCapacity; at += 2)
            Add(height + 1, level[at], budget);
        level.Clear();
    }
}
