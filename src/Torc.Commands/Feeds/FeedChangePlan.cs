using Torc.Commands.Cluster;
using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds.Lifecycle;
using Torc.Protocols.Resp;

namespace Torc.Commands.Feeds;

/// <summary>
/// The base of TORC.FEED CREATE and DROP. It proposes the cluster map that begins the change, and then waits while
/// <see cref="FeedLifecycle"/> does the rest. That work continues if the client disconnects, and a repeated command
/// waits for the same change.
/// </summary>
internal abstract class FeedChangePlan() : MapPlan("the feeds")
{
    private const int WaitMsMax = 30_000;

    private long? _deadlineMicros; // null until the first map is decided
    private ulong? _finalEpoch;

    /// <summary>The reply if the work takes too long.</summary>
    protected abstract string TimeoutError { get; }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_deadlineMicros is null)
            base.OnReply(context, part, reply);
        else if (ReplyReader.IsError(reply) || context.Session.Now.MonotonicMicros > _deadlineMicros)
            End(context, TimeoutError);
        else
            Poll(context);
    }

    /// <summary>
    /// Whether this command, or an identical one, has already changed the map. Any thread may call it.
    /// </summary>
    protected abstract bool HasBegun(ClusterMap map);

    /// <summary>
    /// Returns the error that prevents applying the change to this map, or null. Any thread may call it.
    /// </summary>
    protected abstract string? FindObstacle(ClusterMap map);

    protected abstract ClusterMap Apply(ClusterMap map);

    protected abstract bool HasEnded(ClusterMap map, out string? error);

    protected static void End(PlanContext context, string error)
    {
        context.Reply.Error(error);
        context.Finish();
    }

    /// <summary>
    /// Returns true if the change has to be proposed. Otherwise it replies with an error, or waits for the change that
    /// is already in progress.
    /// </summary>
    protected bool ShouldPropose(PlanContext context)
    {
        ClusterMap map = context.Session.View.Map!;
        string? error = new MapAuthorization(context.Session, context.Call, PrefixRights).Check(map);
        if (error is null && HasBegun(map))
        {
            OnDone(context);
            Poll(context);
            return false;
        }
        error ??= FindObstacle(map);
        if (error is not null)
            End(context, error);
        return error is null;
    }

    protected void Propose(PlanContext context) => Submit(
        context,
        new OperatorRequest.ChangeFeeds(map => HasBegun(map) || FindObstacle(map) is not null ? null : Apply(map)));

    protected override void OnDone(PlanContext context) =>
        _deadlineMicros = context.Session.Now.MonotonicMicros + (WaitMsMax * Instant.MicrosPerMs);

    protected override void OnRefused(PlanContext context, string reason)
    {
        ClusterMap map = context.Session.View.Map!;
        if (HasBegun(map))
            OnDone(context);
        else if (FindObstacle(map) is { } error)
            context.Reply.Error(error);
        else
            base.OnRefused(context, reason);
    }

    protected override void Finish(PlanContext context)
    {
        if (_deadlineMicros is null)
            context.Finish();
        else
            Poll(context);
    }

    private void Poll(PlanContext context)
    {
        ClusterView view = context.Session.View;
        if (HasEnded(view.Map!, out string? error))
            _finalEpoch ??= view.Map!.Epoch;
        if (error is not null)
        {
            End(context, error);
        }
        else if (_finalEpoch is { } epoch && !IsAnyPeerBehind(view, epoch)
            && FeedLifecycle.IsAdopted(context.Session.Node.View, context.Session.Node.MapEpochInShards, epoch))
        {
            context.Reply.Ok();
            context.Finish();
        }
        else
        {
            WaitForTick(context);
        }
    }
}
