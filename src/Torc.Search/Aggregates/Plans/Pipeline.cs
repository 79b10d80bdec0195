using Torc.Base;
using Torc.Search.Aggregates.Expressions;
using Torc.Search.Definitions;

namespace Torc.Search.Aggregates.Plans;

/// <summary>
/// An <c>APPLY</c> step that writes a row slot, or a <c>FILTER</c> step if the slot is negative. Work is its estimated
/// cost.
/// </summary>
internal readonly record struct RowStep(Expression Expression, int Slot, int Work);

internal delegate RowStore RowStoreFactory(Budget budget, SeededRandom random);

/// <summary>
/// A stage of a pipeline: steps that process one row at a time, followed by a store that groups or sorts the rows. The
/// last stage has no store, because its rows are the result.
/// </summary>
internal sealed record PipelineStage(RowStep[] Steps, RowStoreFactory? NewStore)
{
    /// <summary>Runs the steps on a row. Returns false if the row is filtered out, or an error occurs.</summary>
    public bool TryApply(Span<Value> row, Budget budget)
    {
        foreach (ref readonly RowStep step in Steps.AsSpan())
        {
            budget.AddWork(step.Work);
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
/// The execution plan of an aggregation. A row has <paramref name="SlotCount"/> slots, each of which is written by only one
/// source or step. The first stage runs on each shard, and its store becomes that shard's partial result. The other
/// stages run after the partial results have been merged.
/// </summary>
/// <param name="EagerSources">The values that the first stage needs from every matching document.</param>
/// <param name="DeferredSources">The values that are loaded only for the documents that pass the first stage.</param>
/// <param name="EagerSortKeyCount">
/// The number of leading sort keys of the first store that are known before <paramref name="DeferredSources"/> is loaded.
/// </param>
/// <param name="ColumnNames">The columns of the result.</param>
/// <param name="OutputSlots">
/// The slots of those columns, followed by the slot of the entire document if the query has <c>LOAD *</c>.
/// </param>
internal sealed record Pipeline(int SlotCount, Source[] EagerSources, Source[] DeferredSources, int EagerSortKeyCount, PipelineStage[] Stages, byte[][] ColumnNames, int[] OutputSlots)
{
    /// <summary>The first field that an expression uses without the LOAD that Redis requires; otherwise null.</summary>
    public string? UnloadedField { get; init; }

    /// <summary>In FT.HYBRID, the slot of each <see cref="HybridScore"/>.</summary>
    public int[] ScoreSlots { get; init; } = [];

    /// <summary>Returns the error that Redis's rules for naming fields give, or null if there is none.</summary>
    public SearchException? UnloadedFieldError() => UnloadedField is null
        ? null
        : new($"ERR Property `{UnloadedField}` not loaded nor in pipeline: name it in LOAD or declare "
            + "it SORTABLE, because search-strict-fields is set");
}
