using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Feeds;

/// <summary>
/// TORC.FEED CREATE. A change feed records writes in streams, so the command first checks that no ordinary key has the
/// name of one of those streams. It checks all databases, because <see cref="FeedStreamGuard"/> would make such a key
/// read-only in any of them.
/// </summary>
internal sealed class CreateFeedPlan : FeedChangePlan
{
    private FeedDefinition _feed = null!;
    private ulong _startEpoch;
    private int _uncheckedKeys;
    private byte _checkedDatabase;

    protected override string TimeoutError =>
        $"TIMEOUT feed {_feed.Name} is still starting, which needs every node; check the nodes with torc status, and "
        + $"the feed with TORC.FEED INFO {_feed.Name}";

    public override void Start(PlanContext context)
    {
        ClusterView view = context.Session.View;
        _ = FeedOptions.Parse(context.Call, out _feed);
        _feed = _feed with { StartMs = view.Clock.Correct(context.Session.Now).WallMs };
        _startEpoch = view.Map!.Epoch;
        if (!ShouldPropose(context))
            return;
        if (view.Map.Nodes.FirstOrDefault(node => !view.IsUp(node.Id)) is { } down)
        {
            End(context, $"UNAVAILABLE node {down.Id} is down, and may hold writes that the feed would miss; start or "
                + "remove the node, then create the feed");
            return;
        }
        CheckKeys(context);
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_uncheckedKeys == 0)
        {
            base.OnReply(context, part, reply);
        }
        else if (ReplyReader.IsError(reply))
        {
            End(context, ReplyReader.ErrorText(reply).Text());
        }
        else if (!ReplyReader.IsNull(reply))
        {
            string key = FeedKeys.StreamKey(_feed, part % _feed.Streams).Text();
            End(context, $"ERR the feed needs the key {key}, which exists in database {_checkedDatabase}; rename or "
                + "delete that key, or choose another name for the feed");
        }
        else if (--_uncheckedKeys == 0)
        {
            if (++_checkedDatabase < KeyspaceSettings.UserKeyspacesMax)
                CheckKeys(context);
            else
                Propose(context);
        }
    }

    protected override IEnumerable<PrefixRight> PrefixRights(ClusterMap map) => [new(_feed.Prefix, KeyRights.Read)];

    protected override bool HasBegun(ClusterMap map) =>
        FindEqual(map) is { } feed && (feed.State == FeedState.Starting || feed.Id > _startEpoch);

    protected override string? FindObstacle(ClusterMap map)
    {
        KeyspaceSettings database = map.Keyspaces[_feed.Database];
        if (map.Feeds.Find(_feed.Name) is { } other)
        {
            return other.State == FeedState.Dropping
                ? $"TRYAGAIN an earlier feed named {_feed.Name} is still being dropped"
                : $"ERR feed {_feed.Name} already exists; choose another name, or drop it first";
        }
        if (map.Feeds.All.Length == FeedTable.FeedsMax)
            return $"ERR a cluster can have at most {FeedTable.FeedsMax} feeds; drop one, or share a shorter prefix";
        if (database.Policy is not (KeyspacePolicy.Lww or KeyspacePolicy.Linearizable))
        {
            return $"ERR database {_feed.Database} has the policy {KeyspacePolicies.NameOf(database.Policy)}, under "
                + "which the writes of a key have no single order; a feed needs lww or linearizable";
        }
        if (database.FenceEpoch != 0)
            return $"TRYAGAIN the conflict policy of database {_feed.Database} is being changed";
        return map.IsChanging ? "TRYAGAIN a cluster change is in progress; wait for its end (torc progress)" : null;
    }

    protected override ClusterMap Apply(ClusterMap map) => FeedSteps.Add(map, _feed);

    protected override bool HasEnded(ClusterMap map, out string? error)
    {
        FeedDefinition? feed = FindEqual(map);
        error = feed is null ? $"ERR feed {_feed.Name} was dropped while it was starting" : null;
        return feed is not { State: FeedState.Starting };
    }

    private void CheckKeys(PlanContext context)
    {
        for (; _uncheckedKeys < _feed.Streams; _uncheckedKeys++)
        {
            // Read only the key's metadata, to find out whether the key exists.
            Request request = context.NewRequest(InternalCommands.ReadMetadata);
            request.Keyspace = _checkedDatabase;
            request.ReadLevel = ConsistencyLevel.Quorum;
            request.Arguments.Add(FeedKeys.StreamKey(_feed, _uncheckedKeys));
            context.Issue(request);
        }
    }

    private FeedDefinition? FindEqual(ClusterMap map) =>
        map.Feeds.Find(_feed.Name) is { IsCapturing: true } feed && FeedOptions.AreSame(feed, _feed) ? feed : null;
}
