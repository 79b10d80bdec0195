using Torc.Commands.Search.Indexes;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Search.Aggregates;
using Torc.Search.Running;

namespace Torc.Commands.Search;

/// <summary>
/// FT.AGGREGATE: runs the remaining pipeline stages on this node and writes the reply, yielding between steps.
/// </summary>
internal sealed class AggregatePlan() : QueryPlan(AggregateQuery.TryParse)
{
    /// <summary>
    /// Limits cursor IDs to 53 bits, so that clients that store numbers as doubles read them exactly.
    /// </summary>
    private const long IdMask = (1L << 53) - 1;

    private AggregateMerge? _merge;
    private RowsReply? _rows;
    private int _pauseRequest;

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_merge is null)
            base.OnReply(context, part, reply);
        else if (part == _pauseRequest && IsInTime(context))
            Advance(context);
    }

    protected override void OnGathered(PlanContext context)
    {
        _merge = ((AggregatePartial)Merged).Finish();
        Advance(context);
    }

    private void Advance(PlanContext context)
    {
        StepOutcome outcome = _rows is null ? _merge!.Step() : StepOutcome.Done;
        if (outcome == StepOutcome.Failed)
            Fail(context, _merge!.Error!);
        else if (outcome == StepOutcome.Done && _rows is null)
            BeginReply(context, _merge!.Result!);
        if (!context.Finished && _rows?.TryWrite(context) != true)
            _pauseRequest = TaskCommand.Pause(context);
    }

    private void BeginReply(PlanContext context, AggregateResult result)
    {
        IndexOptions options = context.Session.Node.Options.Search;
        var query = (AggregateQuery)ParsedQuery;
        if (query.CursorCount is not { } count)
        {
            _rows = new RowsReply(context, result);
            return;
        }
        if (result.Remaining > count && context.Session.Node.Indexes.Cursors.CapacityError(result.Bytes, options) is { } capacityError)
        {
            Fail(context, capacityError);
            return;
        }
        long idleMs = query.CursorIdleMs is > 0 and long asked ? Math.Min(asked, options.CursorIdleMsMax) : options.CursorIdleMsMax;
        _rows = new RowsReply(context, result, new Cursor(Math.Max((long)context.Session.NextUniqueId() & IdMask, 1), Index.CreatedEpoch, result, count, idleMs), count);
    }
}
