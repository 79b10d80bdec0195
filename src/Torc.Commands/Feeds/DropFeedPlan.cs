using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Feeds;

/// <summary>TORC.FEED DROP. It replies when the streams are deleted and the name is free again.</summary>
internal sealed class DropFeedPlan : FeedChangePlan
{
    private FeedDefinition _feed = null!;

    protected override string TimeoutError =>
        $"TIMEOUT feed {_feed.Name} has stopped, but its streams are still being deleted; check the nodes with "
        + "torc status";

    public override void Start(PlanContext context)
    {
        if (context.Session.View.Map!.Feeds.Find(context.Arguments[2]) is not { } feed)
        {
            End(context, $"ERR no such feed '{context.Arguments[2].Text()}'; see TORC.FEED LIST");
            return;
        }
        _feed = feed;
        if (!context.Session.Login.TryAuthorizeDatabase(context.Call, feed.Database, context.Reply))
            context.Finish();
        else if (ShouldPropose(context))
            Propose(context);
    }

    protected override IEnumerable<PrefixRight> PrefixRights(ClusterMap map) => [new(_feed.Prefix, KeyRights.Read)];

    protected override bool HasBegun(ClusterMap map) => map.Feeds.Find(_feed.Id) is not { IsCapturing: true };

    protected override string? FindObstacle(ClusterMap map) => null;

    protected override ClusterMap Apply(ClusterMap map) => FeedSteps.Advance(map, _feed.Id, FeedState.Dropping);

    protected override bool HasEnded(ClusterMap map, out string? error)
    {
        error = null;
        return map.Feeds.Find(_feed.Id) is null;
    }
}
