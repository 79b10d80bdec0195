using Torc.Base;
using Torc.Search.Aggregates.Plans;
using Torc.Search.Definitions;
using Torc.Search.Documents;
using Torc.Search.Running;

namespace Torc.Search.Aggregates;

/// <summary>
/// Runs the first stage of an FT.AGGREGATE pipeline on one shard. It turns the matching documents into rows, groups or
/// sorts them in a <see cref="RowStore"/>, and finally encodes that store as a partial result.
/// </summary>
internal sealed class AggregateCollector : Collector
{
    private readonly Pipeline _pipeline;
    private readonly Budget _budget;
    private readonly RowLoader _loader;
    private readonly AggregatePartial _partial;
    private readonly Value[] _row;

    /// <summary>
    /// The encoded store. The partial result refers to these bytes, so the buffer is never returned to the pool.
    /// </summary>
    private readonly ByteWriter _encoded = new();

    private RowStore? _store;
    private ColumnGroups? _columnarGrouping;
    private ulong _seed;
    private long _workReported;

    public AggregateCollector(AggregateQuery query)
    {
        _pipeline = query.Pipeline;
        _budget = new Budget(query.Limits);
        _loader = new RowLoader(_pipeline.SlotCount, query.Dialect, _budget);
        _partial = new AggregatePartial(query);
        _row = new Value[_pipeline.SlotCount];
    }

    public override Partial Result => _partial;

    public override int Collect(ReadOnlySpan<int> ids, Matches matches)
    {
        if (_store is null)
        {
            _seed = StableHash.Hash64(matches.Key(ids[0]), (ulong)matches.NowMs);
            _store = _pipeline.Stages[0].NewStore!(_budget, new SeededRandom(_seed));
            _columnarGrouping = ColumnGroups.TryCreate(_pipeline, _store);
        }
        if (_loader.ResetIfTagCodesChanged(matches))
            _columnarGrouping?.ClearTagCodes();
        if (_columnarGrouping is not null)
        {
            _columnarGrouping.Add(ids, matches, _loader, _row);
            _budget.AddWork(ids.Length * _columnarGrouping.WorkPerFourDocuments / 4);
            ReportWork(matches);
            return ids.Length;
        }
        int taken = 0;
        while (taken < ids.Length && (taken == 0 || !matches.IsBudgetSpent) && TryTake(ids[taken], matches, _store))
        {
            taken++;
            ReportWork(matches);
        }
        return taken;
    }

    public override bool Finish(Matches matches)
    {
        if (_store is null)
            return true;
        for (int before = _encoded.Length; _store.EncodeNext(_encoded); before = _encoded.Length)
        {
            _budget.AddWork(2);
            _budget.AddWorkForBytes(_encoded.Length - before);
            ReportWork(matches);
            if (matches.IsBudgetSpent)
                return false;
        }
        _partial.Add(_encoded.WrittenMemory, _seed);
        return true;
    }

    /// <summary>
    /// Processes one document. Returns false, without storing anything, if the document must first be read from disk.
    /// </summary>
    private bool TryTake(int id, Matches matches, RowStore store)
    {
        _budget.BeginRow();
        _budget.AddWork(_pipeline.EagerSources.Length);
        DocumentRead read = _loader.Load(_pipeline.EagerSources, id, matches, _row);
        if (read != DocumentRead.Found || !_pipeline.Stages[0].TryApply(_row, _budget) || (store is TopRows top && top.TrySkip(_row, _pipeline.EagerSortKeyCount)))
            return read != DocumentRead.Pending;
        read = _loader.Load(_pipeline.DeferredSources, id, matches, _row);
        if (read == DocumentRead.Found)
            store.Add(_row);
        return read != DocumentRead.Pending;
    }

    private void ReportWork(Matches matches)
    {
        if (_budget.Error is { } error)
            throw new SearchException(error);
        matches.ChargeWork((int)Math.Min(_budget.WorkDone - _workReported, 1 << 28));
        _workReported = _budget.WorkDone;
    }
}
