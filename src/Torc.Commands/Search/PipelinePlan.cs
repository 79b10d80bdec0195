using Torc.Commands.Search.Indexes;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.ScatterGather;
using Torc.Search.Aggregates;
using Torc.Search.Running;

namespace Torc.Commands.Search;

/// <summary>
/// A query that ends in an aggregation pipeline. It runs the remaining stages on this node and writes the reply,
/// yielding between steps.
/// </summary>
internal abstract class PipelinePlan(IndexQueryParser parse) : QueryPlan(parse)
{
    private AggregateMerge? _merge;
    private int _pauseRequest;

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_merge is null)
            base.OnReply(context, part, reply);
        else if (part == _pauseRequest && IsInTime(context))
            Advance(context, _merge);
    }

    protected override void OnGathered(PlanContext context)
    {
        _merge = BeginMerge(context);
        Advance(context, _merge);
    }

    protected abstract AggregateMerge BeginMerge(PlanContext context);

    /// <summary>Called once, when the pipeline has finished. It may fail the command.</summary>
    protected abstract void BeginReply(PlanContext context, AggregateResult result);

    /// <summary>Writes the next few rows. Returns true if the reply is complete and the plan has finished.</summary>
    protected abstract bool TryWriteReply(PlanContext context);

    private void Advance(PlanContext context, AggregateMerge merge)
    {
        if (merge.Result is null)
        {
            StepOutcome outcome = merge.Step();
            if (outcome == StepOutcome.Failed)
                Fail(context, merge.Error!);
            else if (outcome == StepOutcome.Done)
                BeginReply(context, merge.Result!);
        }
        if (!context.Finished && (merge.Result is null || !TryWriteReply(context)))
            _pauseRequest = TaskCommand.Pause(context);
    }
}
