using Torc.Commands.Search.Indexes;
using Torc.Node.Clients.Plans;
using Torc.Search.Aggregates;

namespace Torc.Commands.Search;

/// <summary>FT.AGGREGATE: returns all rows of the pipeline, or the first batch of a cursor.</summary>
internal sealed class AggregatePlan() : PipelinePlan(AggregateQuery.TryParse)
{
    /// <summary>
    /// Limits cursor IDs to 53 bits, so that clients that store numbers as doubles read them exactly.
    /// </summary>
    private const long IdMask = (1L << 53) - 1;

    private RowsReply? _rows;

    protected override AggregateMerge BeginMerge(PlanContext context) => ((AggregatePartial)Merged).Finish();

    protected override bool TryWriteReply(PlanContext context) => _rows!.TryWrite(context);

    protected override void BeginReply(PlanContext context, AggregateResult result)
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
