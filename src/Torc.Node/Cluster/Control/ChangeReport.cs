using Torc.Core.Changes;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Scaling;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// An operator's request to change the cluster, made through this node. <see cref="ChangeCoordinator"/> processes it,
/// and publishes the outcome as a <see cref="ClusterRequestReport"/>.
/// </summary>
/// <param name="Number">Given by the host, unique in this process.</param>
/// <param name="Operation">The requested change.</param>
public sealed record ClusterRequest(long Number, OperatorRequest Operation);

public abstract record OperatorRequest
{
    /// <summary>
    /// Called for each map that the change is planned on. Returns the error if the users of that map do not allow the
    /// change, or null. Unset for changes that no client asked for.
    /// </summary>
    public Func<ClusterMap, string?>? Authorize { get; init; }

    /// <summary>A change of the topology.</summary>
    public sealed record Change(ChangeRequest Request) : OperatorRequest
    {
        /// <summary>The plan that the operator was shown, and the map on which it is based.</summary>
        public (ClusterMap Map, PlacementPlan Plan)? Shown { get; init; }

        /// <summary>Plans again only if the map has changed, because planning blocks the control plane.</summary>
        internal PlacementPlan PlanFor(ClusterMap map) =>
            Shown is { } shown && shown.Map == map ? shown.Plan : ScalingSteps.PlanOfOperator(map, Request);
    }

    /// <summary>Declares a data center lost, which replaces any change in progress.</summary>
    /// <param name="PlanFor">Calls <see cref="DataCentreOutage.PlanFailover"/>.</param>
    public sealed record FailOver(Func<ClusterMap, PlacementPlan> PlanFor) : OperatorRequest;

    /// <summary>End the change under way early.</summary>
    public sealed record Cancel : OperatorRequest;

    /// <summary>Two keyspaces change places, also while a change is under way.</summary>
    public sealed record SwapKeyspaces(byte One, byte Other) : OperatorRequest
    {
        public string? FindFeedObstacle(ClusterMap map) =>
            map.Feeds.FindObstacle(One, "be swapped") ?? map.Feeds.FindObstacle(Other, "be swapped");
    }

    /// <summary>Another policy for a keyspace that was found empty.</summary>
    /// <param name="Place">Where the database was stored when it was checked.</param>
    /// <param name="FenceEpoch">The fence under which it was checked; 0 at cluster levels without fences.</param>
    public sealed record SetPolicy(byte Keyspace, KeyspacePolicy Policy, byte Place, ulong FenceEpoch) : OperatorRequest;

    /// <summary>Delays requests for a database, so that it stays empty until its policy is set.</summary>
    public sealed record FenceKeyspace(byte Keyspace) : OperatorRequest;

    /// <summary>Gives up the policy change that set this fence.</summary>
    public sealed record LiftFence(byte Keyspace, ulong FenceEpoch) : OperatorRequest;

    /// <summary>Other users, also while a change is under way.</summary>
    /// <param name="After">Those that are to follow a map's; null refuses the wish.</param>
    public sealed record ChangeUsers(Func<ClusterMap, byte[]?> After) : OperatorRequest;

    /// <summary>Other indexes, also while a change is under way.</summary>
    /// <param name="After">Those that are to follow a map's; null refuses the wish.</param>
    public sealed record ChangeIndexes(Func<ClusterMap, byte[]?> After) : OperatorRequest;

    /// <summary>Adds, advances or removes a change feed.</summary>
    /// <param name="After">Returns the map that is to follow the given one, or null to refuse the request.</param>
    public sealed record ChangeFeeds(Func<ClusterMap, ClusterMap?> After) : OperatorRequest;

    /// <summary>Another policy for the controller, also while a change is under way.</summary>
    /// <param name="After">The one that is to follow a map's.</param>
    /// <param name="Note">What the controller keeps of it.</param>
    public sealed record ChangeScaling(Func<ScalingPolicy, ScalingPolicy> After, ScalingNote Note) : OperatorRequest;

    /// <summary>Go on without these voters, which are gone for ever, although they are the majority.</summary>
    public sealed record RecoverVoters(IReadOnlyList<ushort> Lost) : OperatorRequest;
}

public enum ClusterRequestState
{
    /// <summary>Being decided by the voters, or waiting for that.</summary>
    Deciding,

    /// <summary>Decided: it goes on by itself from here, whatever becomes of this node.</summary>
    Decided,

    Refused,
}

/// <summary>What became of a request.</summary>
/// <param name="Text">In words for the operator.</param>
public sealed record ClusterRequestReport(long Number, ClusterRequestState State, string Text);
