using Torc.Base;
using Torc.Search.Aggregates.Plans;
using Torc.Search.Running;

namespace Torc.Search.Aggregates;

/// <summary>
/// Finishes an FT.AGGREGATE pipeline on the node that received the query. It merges the shards' partial results, and
/// then runs the remaining stages. Each stage reads rows from one <see cref="RowStore"/> (a grouping or a sort),
/// transforms them, and adds them to the next. Call <see cref="Step"/> until it is done or has failed.
/// </summary>
public sealed class AggregateMerge
{
    private const int RowBytes = 32;

    private readonly Pipeline _pipeline;
    private readonly Queue<ReadOnlyMemory<byte>> _partials;
    private readonly Budget _budget;
    private readonly SeededRandom _random;
    private readonly Value[] _row;
    private readonly Queue<Value[]> _results = [];
    private ReadOnlyMemory<byte> _unread;
    private RowSource _from;
    private RowStore? _to;
    private long _filtered, _resultBytes;

    /// <summary>The index of the current stage, or 0 while the partial results are being merged.</summary>
    private int _stage;

    /// <param name="newInput">Creates the rows of the first stage, if they do not come from partial results.</param>
    internal AggregateMerge(
        Pipeline pipeline, IEnumerable<ReadOnlyMemory<byte>> partials, AggregateLimits limits, ulong seed,
        Func<Budget, RowSource>? newInput = null)
    {
        _pipeline = pipeline;
        _partials = new Queue<ReadOnlyMemory<byte>>(partials);
        _budget = new Budget(limits);
        _random = new SeededRandom(seed);
        _row = new Value[pipeline.SlotCount];
        _from = newInput?.Invoke(_budget) ?? pipeline.Stages[0].NewStore!(_budget, _random);
    }

    /// <summary>The reply for the client after <see cref="StepOutcome.Failed"/>.</summary>
    public string? Error => _budget.Error;

    /// <summary>The result, or null until the merge is done.</summary>
    public AggregateResult? Result { get; private set; }

    public StepOutcome Step(int work = QueryRun.StepWork)
    {
        _budget.BeginStep(work);
        while (Result is null && _budget.CanContinue)
        {
            _budget.BeginRow();
            if (_stage == 0)
                MergeRecord();
            else if (_from.PrepareOutput())
                ProcessRow();
        }
        return Error is not null ? StepOutcome.Failed : Result is null ? StepOutcome.More : StepOutcome.Done;
    }

    private void MergeRecord()
    {
        bool isFirst = _unread.IsEmpty;
        if (isFirst && !_partials.TryDequeue(out _unread))
            BeginStage();
        if (_unread.IsEmpty)
            return;
        var reader = new ByteReader(_unread.Span);
        ((RowStore)_from).MergeNext(ref reader, isFirst);
        _budget.AddWorkForBytes(_unread.Length - reader.Remaining);
        if (reader.Failed || reader.Remaining == _unread.Length)
            _budget.Fail("another node sent an invalid partial aggregate: run the command again");
        _unread = _unread[^reader.Remaining..];
    }

    private void BeginStage() => _to = _pipeline.Stages[++_stage].NewStore?.Invoke(_budget, _random);

    private void ProcessRow()
    {
        if (!_from.TryGetNext(_row))
        {
            if (_to is null)
            {
                Result = new AggregateResult(_pipeline.ColumnNames, _results, ((TopRows)_from).RowsSeen - _filtered, _resultBytes);
                return;
            }
            _from = _to;
            BeginStage();
        }
        else if (!_pipeline.Stages[_stage].TryApply(_row, _budget))
        {
            _filtered += _to is null ? 1 : 0;
        }
        else if (_to is not null)
        {
            _to.Add(_row);
        }
        else
        {
            AddResultRow();
        }
    }

    private void AddResultRow()
    {
        var result = new Value[_pipeline.OutputSlots.Length];
        for (int at = 0; at < result.Length; at++)
            result[at] = _row[_pipeline.OutputSlots[at]];
        long bytes = RowBytes + Values.BytesOf(result);
        _results.Enqueue(result);
        _resultBytes += bytes;
        _budget.AddMemory(bytes);
        _budget.AddWork(8 + result.Length);
    }
}
