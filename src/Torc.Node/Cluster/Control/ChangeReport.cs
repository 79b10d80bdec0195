using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Scaling;
using Torc.Core.Topology;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// An operator's request to change the cluster, made through this node. <see cref="ChangeCoordinator"/> processes it,
/// and publishes the outcome as a <see cref="ClusterRequestReport"/>.
/// </summary>
/// <param name="Number">The request's ID, which is unique within this process.</param>
/// <param name="Operation">The requested change.</param>
public sealed record ClusterRequest(long Number, OperatorRequest Operation);

public abstract record OperatorRequest
{
    /// <summary>
    /// Checks the client's permissions against the ACL users in a cluster map (the shared configuration), and returns
    /// an error or null. It is called for each map that the change is planned on, and is null if no client asked for
    /// the change.
    /// </summary>
    public Func<ClusterMap, string?>? Authorize { get; init; }

    /// <summary>A change of the topology.</summary>
    public sealed record Change(ChangeRequest Request) : OperatorRequest
    {
        /// <summary>The plan that the operator was shown, and the map on which it is based.</summary>
        public (ClusterMap Map, PlacementPlan Plan)? ShownPlan { get; init; }

        /// <summary>Plans again only if the map has changed, because planning blocks the control plane.</summary>
        internal PlacementPlan PlanFor(ClusterMap map) =>
            ShownPlan is { } shown && shown.Map == map ? shown.Plan : ScalingSteps.PlanOperatorChange(map, Request);
    }

    /// <summary>Declares a data center lost, which replaces any change in progress.</summary>
    /// <param name="PlanFor">Plans the failover on a given map (<see cref="DataCenterOutage.PlanFailover"/>).</param>
    public sealed record FailOver(Func<ClusterMap, PlacementPlan> PlanFor) : OperatorRequest;

    /// <summary>Cancels the topology change in progress.</summary>
    public sealed record Cancel : OperatorRequest;

    /// <summary>Swaps two databases (SWAPDB). This is allowed during a topology change.</summary>
    public sealed record SwapKeyspaces(byte One, byte Other) : OperatorRequest
    {
        // Returns the reason why a change feed on either database forbids the swap, or null.
        public string? FindFeedObstacle(ClusterMap map) =>
            map.Feeds.FindRefusalReason(One, "be swapped") ?? map.Feeds.FindRefusalReason(Other, "be swapped");
    }

    /// <summary>Sets the conflict policy of a database that was found to be empty.</summary>
    /// <param name="StorageKeyspace">The database's storage ID when it was found empty. SWAPDB changes that ID.</param>
    /// <param name="FenceEpoch">
    /// The map version in which <see cref="FenceKeyspace"/> blocked the database for the check, or 0 if some nodes are
    /// too old to support that.
    /// </param>
    public sealed record SetPolicy(byte Keyspace, KeyspacePolicy Policy, byte StorageKeyspace, ulong FenceEpoch)
        : OperatorRequest;

    /// <summary>Delays requests for a database, so that it stays empty until its policy is set.</summary>
    public sealed record FenceKeyspace(byte Keyspace) : OperatorRequest;

    /// <summary>Gives up the policy change that set this fence.</summary>
    public sealed record LiftFence(byte Keyspace, ulong FenceEpoch) : OperatorRequest;

    /// <summary>Replaces the ACL users. This is allowed during a topology change.</summary>
    /// <param name="Apply">
    /// Returns the encoded users that replace those of the given map, or null to refuse the request.
    /// </param>
    public sealed record ChangeUsers(Func<ClusterMap, byte[]?> Apply) : OperatorRequest;

    /// <summary>Replaces the search index definitions. This is allowed during a topology change.</summary>
    /// <param name="Apply">
    /// Returns the encoded indexes that replace those of the given map, or null to refuse the request.
    /// </param>
    public sealed record ChangeIndexes(Func<ClusterMap, byte[]?> Apply) : OperatorRequest;

    /// <summary>Adds, advances or removes a change feed.</summary>
    /// <param name="Apply">Returns the map that is to follow the given one, or null to refuse the request.</param>
    public sealed record ChangeFeeds(Func<ClusterMap, ClusterMap?> Apply) : OperatorRequest;

    /// <summary>Changes the autoscaling policy. This is allowed during a topology change.</summary>
    /// <param name="Apply">Computes the new policy from the current one.</param>
    /// <param name="Note">The entry to add to the autoscaler's history.</param>
    public sealed record ChangeScaling(Func<ScalingPolicy, ScalingPolicy> Apply, ScalingNote Note) : OperatorRequest;

    /// <summary>
    /// Continues without permanently lost voters (the nodes that run consensus on the map), even though the remaining
    /// voters are not a majority.
    /// </summary>
    public sealed record RecoverVoters(IReadOnlyList<ushort> Lost) : OperatorRequest;
}

public enum ClusterRequestState
{
    /// <summary>The request is queued, or the voters are deciding it.</summary>
    Deciding,

    /// <summary>The request is committed, and the cluster completes it even if this node fails.</summary>
    Decided,

    Refused,
}

/// <summary>The status of a request.</summary>
/// <param name="Text">The explanation for the operator.</param>
public sealed record ClusterRequestReport(long Number, ClusterRequestState State, string Text);
