using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;

namespace Torc.Core.Scaling;

/// <summary>
/// Builds cluster maps with an updated <see cref="ScalingState"/>. An operator's action and its effect on the
/// autoscaler's state are committed in the same map.
/// </summary>
public static class ScalingSteps
{
    /// <summary>
    /// Returns the next map, which differs only in the autoscaling state. This is allowed during a topology change.
    /// </summary>
    public static ClusterMap NextMapWith(ClusterMap map, ScalingState state) => Make(map, map.Epoch + 1, state);

    /// <summary>Stores the state in a map that has not been proposed yet, without changing its epoch.</summary>
    public static ClusterMap AttachState(ClusterMap next, ScalingState state) => Make(next, next.Epoch, state);

    /// <summary>
    /// Returns the next map with a new policy. Turning autoscaling off unpins the weights that the operator has set.
    /// Any policy change also clears the recorded load at which the latency goal last required more nodes.
    /// </summary>
    public static ClusterMap SetPolicy(ClusterMap map, ScalingPolicy policy, ScalingNote note)
    {
        ScalingState state = ScalingState.Of(map).WithNote(note.WallMs, note.Text) with { Policy = policy, CpuPercentAtHighLatency = 0, NodesAtHighLatency = 0 };
        return NextMapWith(map, policy.Mode == ScalingMode.Off
            ? state with { OriginalWeights = state.OriginalWeights.RemoveAll(static first => first.Weight == OriginalWeight.Pinned) }
            : state);
    }

    /// <summary>
    /// Plans a topology change that the operator requested. It refuses to add a node that the provisioner may be
    /// terminating. A weight that is set while autoscaling is enabled is pinned, so that the autoscaler does not change
    /// it.
    /// </summary>
    public static PlacementPlan PlanOperatorChange(ClusterMap map, ChangeRequest request)
    {
        ScalingState state = ScalingState.Of(map);
        IReadOnlyList<NodeInfo> joining = request switch
        {
            ChangeRequest.Join join => join.Nodes,
            ChangeRequest.Failback failback => failback.Nodes,
            ChangeRequest.Replace replace => [replace.New],
            _ => [],
        };
        if (joining.Any(node => state.Task == ScalingTask.ReleasingUnjoined || (state.Task == ScalingTask.Releasing && state.Addresses.Contains(node.PeerAddress))))
            return PlacementPlan.Refused(
                $"The autoscaler is shutting down {string.Join(", ", state.Addresses)} and deleting the data there. "
                    + "Try again when 'torc autoscale' reports that it has finished.");
        PlacementPlan plan = ChangePlanner.Plan(map, request);
        if (plan.FirstMap is not { Scaling.IsEmpty: false } first || request is not ChangeRequest.Weight weight)
            return plan;
        state = state with { OriginalWeights = state.OriginalWeights.RemoveAll(known => known.Node == weight.Node) };
        return plan with
        {
            FirstMap = AttachState(first, state.Policy.Mode == ScalingMode.Off
                ? state
                : state with { OriginalWeights = state.OriginalWeights.Add(new OriginalWeight(weight.Node, OriginalWeight.Pinned)) })
        };
    }

    /// <summary>
    /// Cancels the topology change in progress. If the autoscaler started the change, autoscaling is paused, because it
    /// would otherwise start the same change again.
    /// </summary>
    public static ClusterMap Cancel(ClusterMap map, long wallMs)
    {
        ClusterMap next = ChangeSteps.Cancel(map);
        ScalingState state = ScalingState.Of(map);
        if (!state.IsChangingTopology)
            return next;
        ScalingState stopped = state.Task == ScalingTask.Joining && !state.Addresses.IsEmpty ? state with { Task = ScalingTask.ReleasingUnjoined } : state.WithoutTask();
        stopped = stopped.WithNote(wallMs, "Paused because the operator canceled the change.");
        return AttachState(next, stopped with { Policy = state.Policy with { IsPaused = true } });
    }

    private static ClusterMap Make(ClusterMap map, ulong epoch, ScalingState state)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Epoch = epoch;
        draft.Scaling = ScalingStateCodec.Write(state with
        {
            AddedNodes = state.AddedNodes.RemoveAll(node => map.NodeOf(node) is null),
            OriginalWeights = state.OriginalWeights.RemoveAll(first => map.NodeOf(first.Node) is null),
        });
        return draft.ToMap();
    }
}
