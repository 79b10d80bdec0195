using Torc.Base;
using Torc.Search.Aggregates.Expressions;

namespace Torc.Search.Aggregates.Plans;

/// <summary><c>APPLY</c> into a slot, or <c>FILTER</c> when the slot is negative.</summary>
internal readonly record struct RowStep(Expression Expression, int Slot, int Work);

internal delegate RowStore StoreMaker(Budget budget, SeededRandom random);

/// <summary>Steps that take a row at a time, and the store that they end in. The last stretch has none: it ends in the result.</summary>
internal sealed record Stretch(RowStep[] Steps, StoreMaker? NewStore)
{
    /// <summary>False when the row is filtered out, or has failed.</summary>
    public bool Passes(Span<Value> row, Budget budget)
    {
        foreach (ref readonly RowStep step in Steps.AsSpan())
        {
            budget.Count(step.Work);
            Value value = step.Expression.Evaluate(row, budget);
            if (budget.Error is not null || (step.Slot < 0 && !value.IsTrue))
                return false;
            if (step.Slot >= 0)
                row[step.Slot] = value;
        }
        return true;
    }
}

/// <summary>
/// A planned aggregate. A row is <paramref name="Width"/> slots, each of which has one writer. The first stretch runs where the
/// documents are, and its store is the partial. The others run on the merged partials.
/// </summary>
/// <param name="Early">What the first stretch needs to know of a document.</param>
/// <param name="Late">What only has to be read of a document that the first stretch keeps.</param>
/// <param name="EarlyKeys">So many keys of the first store's order are among <paramref name="Early"/>.</param>
/// <param name="Names">The columns of the result.</param>
/// <param name="Outputs">Their slots; then, with <c>LOAD *</c>, that of the whole document.</param>
internal sealed record Pipeline(int Width, Source[] Early, Source[] Late, int EarlyKeys, Stretch[] Stretches, byte[][] Names, int[] Outputs)
{
    /// <summary>The first field that an expression uses without the LOAD that Redis requires; otherwise null.</summary>
    public string? UnloadedField { get; init; }
}
