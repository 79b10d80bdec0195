using Torc.Node.Clients.Plans;
using Torc.Search.Aggregates;
using Torc.Search.Hybrid;

namespace Torc.Commands.Search;

/// <summary>FT.HYBRID: fuses the shards' text and vector rankings, and returns the rows of the pipeline.</summary>
internal sealed class HybridPlan() : PipelinePlan(HybridQuery.TryParse)
{
    private HybridReply? _reply;

    protected override AggregateMerge BeginMerge(PlanContext context) =>
        ((HybridPartial)Merged).Finish(seed: context.Session.NextUniqueId());

    protected override void BeginReply(PlanContext context, AggregateResult result) =>
        _reply = new HybridReply(result, context.Call.Protocol, MsSinceStart(context));

    protected override bool TryWriteReply(PlanContext context)
    {
        if (!_reply!.WriteStep(context.Reply))
            return false;
        context.Finish();
        return true;
    }
}
