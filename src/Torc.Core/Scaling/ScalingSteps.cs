using Torc.Core.Changes;
using Torc.Core.Maps;
using Torc.Core.Placement;

namespace Torc.Core.Scaling;

/// <summary>Makes the maps that have another <see cref="ScalingState"/>. What an operator does is told to the controller in the map that does it.</summary>
public static class ScalingSteps
{
    /// <summary>The next map, in which nothing else differs. It may come in the middle of a change.</summary>
    public static ClusterMap Set(ClusterMap map, ScalingState state) => Make(map, map.Epoch + 1, state);

    /// <summary>A map that is yet to be proposed, with this state in it.</summary>
    public static ClusterMap Into(ClusterMap next, ScalingState state) => Make(next, next.Epoch, state);

    /// <summary>Switching off frees the weights that the operator has set, and any change forgets at which load the goal asked for more nodes.</summary>
    public static ClusterMap SetPolicy(ClusterMap map, ScalingPolicy policy, ScalingNote note)
    {
        ScalingState state = ScalingState.Of(map).Noting(note.WallMs, note.Text) with { Policy = policy, StrainedPercent = 0, StrainedNodes = 0 };
        return Set(map, policy.Mode == ScalingMode.Off ? state with { Weights = state.Weights.RemoveAll(static first => first.Weight == FirstWeight.Kept) } : state);
    }

    /// <summary>Plans an operator's change. No node joins that the provisioner may be ending, and a weight that is set while the controller is not off stays as it is.</summary>
    public static PlacementPlan PlanOfOperator(ClusterMap map, ChangeRequest request)
    {
        ScalingState state = ScalingState.Of(map);
        IReadOnlyList<NodeInfo> coming = request switch
        {
            ChangeRequest.Join join => join.Nodes,
            ChangeRequest.Failback failback => failback.Nodes,
            ChangeRequest.Replace replace => [replace.New],
            _ => [],
        };
        if (coming.Any(node => state.Task == ScalingTask.Withdrawing || (state.Task == ScalingTask.GivingBack && state.Addresses.Contains(node.PeerAddress))))
            return PlacementPlan.Refused(
                $"The autoscaler is shutting down {string.Join(", ", state.Addresses)} and deleting the data there. "
                    + "Try again when 'torc autoscale' reports that it has finished.");
        PlacementPlan plan = ChangePlanner.Plan(map, request);
        if (plan.First is not { Scaling.IsEmpty: false } first || request is not ChangeRequest.Weight weight)
            return plan;
        state = state with { Weights = state.Weights.RemoveAll(known => known.Node == weight.Node) };
        return plan with { First = Into(first, state.Policy.Mode == ScalingMode.Off ? state : state with { Weights = state.Weights.Add(new FirstWeight(weight.Node, FirstWeight.Kept)) }) };
    }

    /// <summary>Ends the change under way early. If that is the controller's, it is paused, or it would begin the same again.</summary>
    public static ClusterMap Cancel(ClusterMap map, long wallMs)
    {
        ClusterMap next = ChangeSteps.Cancel(map);
        ScalingState state = ScalingState.Of(map);
        if (!state.OwnsChange)
            return next;
        ScalingState stopped = state.Task == ScalingTask.Joining && !state.Addresses.IsEmpty ? state with { Task = ScalingTask.Withdrawing } : state.Idle();
        stopped = stopped.Noting(wallMs, "Paused because the operator canceled the change.");
        return Into(next, stopped with { Policy = state.Policy with { IsPaused = true } });
    }

    private static ClusterMap Make(ClusterMap map, ulong epoch, ScalingState state)
    {
        ClusterMapDraft draft = ClusterMapDraft.After(map);
        draft.Epoch = epoch;
        draft.Scaling = ScalingStateCodec.Write(state with
        {
            Added = state.Added.RemoveAll(node => map.NodeOf(node) is null),
            Weights = state.Weights.RemoveAll(first => map.NodeOf(first.Node) is null),
        });
        return draft.ToMap();
    }
}
