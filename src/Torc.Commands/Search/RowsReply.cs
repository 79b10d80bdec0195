using Torc.Commands.Search.Indexes;
using Torc.Node.Clients.Plans;
using Torc.Protocols.Resp;
using Torc.Search.Aggregates;

namespace Torc.Commands.Search;

/// <summary>
/// Writes the rows of an aggregation to a reply: either all rows, or a cursor's next batch. A cursor is kept while it
/// has more rows.
/// </summary>
internal sealed class RowsReply
{
    private readonly AggregateResult _result;
    private readonly Cursor? _cursor;
    private readonly int _count;

    public RowsReply(PlanContext context, AggregateResult result, Cursor? cursor = null, int count = int.MaxValue)
    {
        (_result, _cursor, _count) = (result, cursor, count);
        if (cursor is not null)
            context.Reply.ArrayHeader(2);
    }

    /// <summary>Writes the next few rows. Returns true if the reply is complete and the plan has finished.</summary>
    public bool TryWrite(PlanContext context)
    {
        if (!_result.WriteStep(context.Reply, context.Call.Protocol, _count))
            return false;
        if (_cursor is not null)
        {
            context.Reply.Integer(_result.Remaining == 0 ? 0 : _cursor.Id);
            if (_result.Remaining > 0)
                context.Session.Node.Indexes.Cursors.Add(_cursor, context.Session.Now);
        }
        context.Finish();
        return true;
    }
}
