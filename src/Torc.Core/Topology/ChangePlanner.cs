using Torc.Core.Maps;
using Torc.Core.Placement;

namespace Torc.Core.Topology;

/// <summary>
/// Plans a topology change of a running cluster. It is pure and deterministic, so the same map and request give the
/// same plan on every machine. An impossible request is refused with an explanation, and a request that can be met only
/// in part is planned with warnings.
/// </summary>
public static class ChangePlanner
{
    /// <summary>The number of replicas by which a node may deviate from its weighted share without a warning.</summary>
    private const int WeightTolerance = 2;

    public static PlacementPlan Plan(ClusterMap map, ChangeRequest request)
    {
        if (map.IsFailingOver)
            return PlacementPlan.Refused("A failover is in progress. Wait for it to finish (torc progress).");
        if (map.IsChanging)
            return PlacementPlan.Refused("Another cluster change is in progress. Wait for it to finish, or cancel it.");
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        string? refusal = request switch
        {
            ChangeRequest.Join join => Join(map, draft, join.Nodes),
            ChangeRequest.Leave leave => Leave(draft, leave.Nodes),
            ChangeRequest.Remove remove => Leave(draft, remove.Nodes, areGone: true),
            ChangeRequest.Replace replace => Leave(draft, [replace.Old], replace.IsGone) ?? Join(map, draft, [replace.New]) ?? CheckSameDataCenter(draft, replace),
            ChangeRequest.Weight weight => ChangeWeight(draft, weight),
            ChangeRequest.MoveWeight move => AddWeight(draft, move.From, -move.Amount) ?? AddWeight(draft, move.To, move.Amount),
            ChangeRequest.Rack rack => ChangeRack(draft, rack),
            ChangeRequest.ReplicationFactor factor => ChangeFactor(draft, factor.Factor),
            ChangeRequest.Keyspaces keyspaces => ChangeKeyspaces(draft, keyspaces.Settings),
            ChangeRequest.Failback back => (back.Nodes.Count > 0 ? Join(map, draft, back.Nodes) : null)
                ?? FailbackRules.Restore(map, draft, back.DataCenter),
            ChangeRequest.ForgetLost forget => FailbackRules.Forget(draft, forget.DataCenter),
            ChangeRequest.Rebalance when draft.Level >= ClusterLevel.Rebalancing => null,
            ChangeRequest.Rebalance => LevelRefusal(draft, ClusterLevel.Rebalancing, "Rebalancing"),
            _ => throw new InvariantException("Unknown kind of change request"),
        };
        if (refusal is null && draft.Nodes.All(node => node.IsDeparting))
            refusal = "At least one node must remain in the cluster.";
        // A placement part is a group of nodes with its own replica count: a data center, or the whole cluster.
        if (refusal is null && PlacementPart.TotalReplicas(PlacementPart.Of(draft.Nodes, draft.WantedReplicas)) == 0)
            refusal = $"No node would remain in a data center that stores replicas ({draft.WantedReplicas}). "
                + "Assign replicas to another data center first.";
        if (refusal is not null)
            return PlacementPlan.Refused(refusal);
        draft.Voters = VoterChoice.Choose(draft.Nodes, map.Voters, map.Level);
        List<int>[] present = CurrentSets(draft);
        return request switch
        {
            ChangeRequest.Rebalance => PlanRebalance(map, draft, present),
            ChangeRequest.Keyspaces or ChangeRequest.ForgetLost => Plan(map, draft, present, present),
            ChangeRequest.Replace replace => Plan(map, draft, present, Substituted(draft, present, replace.Old)),
            ChangeRequest.Join => Plan(map, draft, present, Balanced(draft, present, MoveScope.ToJoining)),
            ChangeRequest.Leave or ChangeRequest.Remove => Plan(map, draft, present, Balanced(draft, present, MoveScope.Displaced)),
            _ => Plan(map, draft, present, Balanced(draft, present, MoveScope.Any)),
        };
    }

    private static string LevelRefusal(ClusterMapDraft draft, byte level, string feature) =>
        $"{feature} requires cluster level {level}, but the cluster is at level {draft.Level}. "
            + "Upgrade all nodes, or raise cluster-level-max.";

    private static string? Join(ClusterMap map, ClusterMapDraft draft, IReadOnlyList<NodeInfo> joining)
    {
        if (joining.Count == 0)
            return "No node was specified.";
        int id = map.NextNodeId();
        if (draft.Nodes.Length + joining.Count > ClusterMap.NodesMax || id < 0 || id + joining.Count - 1 > ClusterMap.NodeIdMax)
            return $"A cluster can have at most {ClusterMap.NodesMax} nodes, and can assign at most "
                + $"{ClusterMap.NodeIdMax + 1} node IDs over its lifetime.";
        foreach (NodeInfo node in joining)
        {
            if (draft.Nodes.FirstOrDefault(member => member.PeerAddress == node.PeerAddress && !member.IsDeparting) is { } same)
                return $"{node.PeerAddress} is already the address of node {same.Id}.";
            // A node's birth is the random ID of its data directory.
            if (draft.Nodes.Any(member => member.Birth == node.Birth) || draft.Removed.Any(member => member.Birth == node.Birth))
                return $"The data directory of {node.PeerAddress} belongs to a current or former member. "
                    + "Start the node with an empty data directory.";
            if (node.Weight < 1)
                return $"The weight of {node.PeerAddress} must be at least 1, but is {node.Weight}.";
            draft.Nodes = [.. draft.Nodes, node with { Id = (ushort)id++, State = NodeState.Joining }];
        }
        return null;
    }

    private static string? Leave(ClusterMapDraft draft, IReadOnlyList<ushort> leaving, bool areGone = false)
    {
        if (leaving.Count == 0)
            return "No node was specified.";
        if (draft.Removed.Length + leaving.Count > ClusterMap.RemovedMax)
            return $"A cluster can record at most {ClusterMap.RemovedMax} removed nodes.";
        foreach (ushort id in leaving)
        {
            int index = Array.FindIndex(draft.Nodes, node => node.Id == id);
            if (index < 0)
                return $"Node {id} is not a member of the cluster.";
            draft.Nodes[index] = draft.Nodes[index] with { State = areGone && draft.Level >= ClusterLevel.GoneNodes ? NodeState.Gone : NodeState.Leaving };
        }
        return null;
    }

    private static string? ChangeWeight(ClusterMapDraft draft, ChangeRequest.Weight weight)
    {
        int index = Array.FindIndex(draft.Nodes, node => node.Id == weight.Node);
        if (index < 0)
            return $"Node {weight.Node} is not a member of the cluster.";
        if (weight.Value is < 1 or > NodeInfo.WeightMax)
            return $"The weight must be from 1 to {NodeInfo.WeightMax}, but is {weight.Value}.";
        draft.Nodes[index] = draft.Nodes[index] with { Weight = weight.Value };
        return null;
    }

    private static string? AddWeight(ClusterMapDraft draft, ushort node, int amount) =>
        ChangeWeight(draft, new ChangeRequest.Weight(node, (Array.Find(draft.Nodes, member => member.Id == node)?.Weight ?? 0) + amount));

    private static string? ChangeRack(ClusterMapDraft draft, ChangeRequest.Rack rack)
    {
        int index = Array.FindIndex(draft.Nodes, node => node.Id == rack.Node);
        if (index < 0)
            return $"Node {rack.Node} is not a member of the cluster.";
        draft.Nodes[index] = draft.Nodes[index] with { Rack = rack.Name };
        return null;
    }

    private static string? ChangeFactor(ClusterMapDraft draft, ReplicationFactor factor)
    {
        if (factor.IsByDataCenter && draft.Level < ClusterLevel.ReplicasByDataCenter)
            return LevelRefusal(draft, ClusterLevel.ReplicasByDataCenter, "A replication factor per data center");
        draft.WantedReplicas = factor;
        foreach (DataCenterReplicas listed in factor.ByDataCenter)
            draft.Failovers = draft.Failovers.StopAwaitingFailback(listed.DataCenter); // the operator has failed back manually
        return factor.FindUnknownDataCenter(draft.Nodes);
    }

    private static string? ChangeKeyspaces(ClusterMapDraft draft, IReadOnlyList<KeyspaceSettings> settings)
    {
        foreach (KeyspaceSettings keyspace in settings)
        {
            int index = Array.FindIndex(draft.Keyspaces, known => known.Id == keyspace.Id);
            if (index < 0)
                return $"Database {keyspace.Id} does not exist.";
            if (keyspace.PipelineOrder != PipelineOrder.Bulk && draft.Level < ClusterLevel.PipelineOrders)
                return LevelRefusal(draft, ClusterLevel.PipelineOrders, "A database's pipeline order");
            KeyspaceSettings present = draft.Keyspaces[index]; // the request may come from a node with an older map
            if (keyspace.Sloppy != present.Sloppy && draft.Level < ClusterLevel.SloppyQuorumChanges)
                return LevelRefusal(draft, ClusterLevel.SloppyQuorumChanges, "Changing a database's sloppy quorums");
            bool hasLocalReads = keyspace.LocalReads == LocalReadsState.On;
            if (hasLocalReads && draft.Level < ClusterLevel.LocalReads)
                return LevelRefusal(draft, ClusterLevel.LocalReads, "Turning on local reads");
            // Keep the conflict policy and the state of any change to it, which have their own procedure.
            draft.Keyspaces[index] = keyspace with
            {
                Policy = present.Policy,
                FenceEpoch = present.FenceEpoch,
                WasSloppy = !keyspace.Sloppy && present.MayHaveSloppyWrites,
                LocalReads = hasLocalReads ? LocalReadsState.On
                    : present.LocalReads == LocalReadsState.Off ? LocalReadsState.Off : LocalReadsState.WasOn,
            };
        }
        return settings.Count == 0 ? "No database was specified." : null;
    }

    /// <summary>
    /// Computes the new replica sets. The scope limits which replicas may move: only to joining nodes, only those that
    /// have to move anyway (displaced), or any.
    /// </summary>
    private static List<int>[] Balanced(ClusterMapDraft draft, List<int>[] present, MoveScope scope)
    {
        List<int>[] sets = [.. present.Select(_ => new List<int>())];
        foreach (PlacementPart part in PlacementPart.Of(draft.Nodes, draft.WantedReplicas))
        {
            int[][] current = part.Restrict(present);
            IEnumerable<int>[]? balanced = RingJoin.TryPlan(part, current, draft.Level);
            balanced ??= new IncrementalPlacement(part.Nodes, current, part.ReplicaCount).Run(scope);
            for (int partition = 0; partition < sets.Length; partition++)
                sets[partition].AddRange(balanced[partition].Select(index => part.Members[index]));
        }
        return sets;
    }

    private static List<int>[] CurrentSets(ClusterMapDraft draft)
    {
        Dictionary<ushort, int> indices = draft.Nodes.Index().ToDictionary(node => node.Item.Id, node => node.Index);
        return [.. draft.Replicas.Select(replicas => replicas.Select(id => indices[id]).ToList())];
    }

    private static List<int>[] Substituted(ClusterMapDraft draft, List<int>[] present, ushort old)
    {
        int from = Array.FindIndex(draft.Nodes, node => node.Id == old), to = draft.Nodes.Length - 1;
        return [.. present.Select(set => set.Select(node => node == from ? to : node).ToList())];
    }

    /// <summary>
    /// Refuses a replacement from another data center if each data center has its own replication factor.
    /// </summary>
    private static string? CheckSameDataCenter(ClusterMapDraft draft, ChangeRequest.Replace replace)
    {
        string from = Array.Find(draft.Nodes, node => node.Id == replace.Old)!.DataCenter, to = replace.New.DataCenter;
        return !draft.WantedReplicas.IsByDataCenter || from == to ? null
            : $"Node {replace.Old} is in data center {from}, but {replace.New.PeerAddress} is in {to}, and each data "
                + "center has its own replication factor. "
                + "Use 'torc join' for the new node, then 'torc leave' for the old node.";
    }

    private static List<string> Warnings(ClusterMapDraft draft, List<int>[] present, List<int>[] sets)
    {
        var warnings = new List<string>();
        foreach (PlacementPart part in PlacementPart.Of(draft.Nodes, draft.WantedReplicas))
        {
            var held = new int[part.Nodes.Length];
            foreach (int node in part.Restrict(present).SelectMany(set => set))
                held[node]++;
            int[] shares = NodeShares.Of(part.Nodes, sets.Length, part.ReplicaCount, held);
            warnings.AddRange(part.Warnings(part.Restrict(sets), shares, WeightTolerance,
                "minimal data movement, racks and data centers take priority"));
        }
        return warnings;
    }

    private static PlacementPlan PlanRebalance(ClusterMap map, ClusterMapDraft draft, List<int>[] present)
    {
        int[][] current = Array.ConvertAll(present, set => set.ToArray());
        int[][] sets = new RingRebalance(draft, current).Plan();
        ushort[][] ordered = Array.ConvertAll(sets, set => Array.ConvertAll(set, node => draft.Nodes[node].Id));
        List<string> warnings = Warnings(draft, present, Array.ConvertAll(sets, set => set.ToList()));
        PlacementPlan plan = PlanMoves(map, draft, ordered, warnings);
        if (plan.Refusal is not null)
            return plan;
        if (plan.PeakGrowth() is { Count: > 0 } growth)
        {
            (ushort fullest, double fraction) = growth.MaxBy(node => node.Value);
            warnings.Add("Nodes keep their old replicas until the rebalance ends, so they need room for up to "
                + $"{(int)Math.Ceiling(100 * fraction)} % more data (node {fullest}).");
        }
        return plan with { Warnings = warnings, Peers = new PeerCounts(PeerCounts.Of(current), PeerCounts.Of(sets)) };
    }

    private static PlacementPlan Plan(ClusterMap map, ClusterMapDraft draft, List<int>[] present, List<int>[] sets) =>
        PlanMoves(map, draft, ChangeOrder.Arrange(draft, sets), Warnings(draft, present, sets));

    private static PlacementPlan PlanMoves(
        ClusterMap map, ClusterMapDraft draft, ushort[][] ordered, List<string> warnings)
    {
        var changes = new List<PartitionChange>();
        for (int partition = 0; partition < ordered.Length; partition++)
        {
            ushort[] current = draft.Replicas[partition], target = ordered[partition];
            if (current.SequenceEqual(target))
                continue;
            if (current.Union(target).Count() > Replication.ReplicaSet.ReplicasMax)
                return PlacementPlan.Refused(
                    $"Moving a partition can involve at most {Replication.ReplicaSet.ReplicasMax} nodes. "
                        + "Change fewer nodes at a time.");
            draft.Moves[partition] = new ReplicaMove(MoveStage.Planned, target);
            changes.Add(new PartitionChange(partition, [.. target.Except(current)], [.. current.Except(target)]));
        }
        // If a majority of the voters is leaving, they must not decide their own removal in this map, because they
        // might be the only nodes to learn of it and could no longer pass it on.
        bool leaversDecide = map.Voters.Count(voter => draft.Nodes.Any(node => node.Id == voter && node.IsDeparting)) > map.Voters.Count / 2;
        ClusterMap first = changes.Count == 0 && !leaversDecide ? ChangeSteps.FinishDraft(draft) : draft.ToMap();
        return new PlacementPlan(null, first, changes, ordered.Sum(set => set.Length), warnings);
    }
}
