// A topology change is a series of cluster maps.
//
//   First ──Begin──► some moves pending ──Complete──► ... ──► no moves left ──Finish──► no change in progress
//     └───────────────────────┴──Cancel──► completed moves are kept, and leaving nodes stay
//                     Postpone: pending moves become planned again
//
// Each map is derived from the previous map alone, and is decided by that map's voters (Core/Consensus). The driver,
// which is the node that proposes the maps, therefore keeps no state. Any node can drive, or even two at once, because
// only one map is decided for each epoch. The driver repeats these steps:
//
//   If moves are pending   Complete those that are ready. Postpone those whose new replica set has lost its
//                          majority, because requests need a quorum of that set. Wait for the rest.
//   If moves are planned   Begin those whose new set can serve requests, up to the limit on concurrent moves.
//   Otherwise              Finish.
//
// Steps have preconditions (StepRules), without which acknowledged writes could be lost. The driver checks them against
// the heartbeats, in which each node reports the epoch of its map and the partitions that it is still catching up on.
// That map is durable and in use by all its shards, so the node refuses requests with an older partition epoch. A node
// has "confirmed" a partition if its reported epoch is at least ClusterMap.EpochOf(partition).
//
//   Begin              None, because it only makes quorums stricter.
//   Complete           In each data center, enough current replicas have confirmed the partition that the rest
//                      cannot form a quorum, so a request that uses only the current set fails. ALL new replicas
//                      have confirmed it and are in sync. In each data center, a majority of the new set is in sync
//                      and, if the set shrinks, has caught up (RetainedReplicaRule).
//   Finish             For every partition and data center, enough replicas have confirmed that the rest cannot form
//                      a quorum. Leaving nodes report that they hold no hints.
//   Cancel, Postpone   None, because requests always needed a quorum of the current set too.
//
// If a new replica dies, its partitions stay pending while the rest of the new set is a majority. Both sets keep
// serving, and the current set keeps all its data. The operator can wait for the node or cancel the change.
//
// A report stays valid while the process that sent it is believed to be up. A node that loses data says so in its next
// report.

using Torc.Core.Maps;
using Torc.Core.Placement;

namespace Torc.Core.Topology;

/// <summary>Builds the later maps of a change. <see cref="ChangePlanner"/> builds the first.</summary>
public static class ChangeSteps
{
    /// <summary>
    /// Begins planned moves. From this map on, requests for these partitions need a quorum of both replica sets.
    /// </summary>
    public static ClusterMap Begin(ClusterMap map, IReadOnlyList<int> partitions) => Restage(map, partitions, MoveStage.Planned, MoveStage.Pending);

    /// <summary>
    /// Ends pending moves, so that only the new sets store these partitions. Every new replica must already hold all
    /// acknowledged writes. After the last move, the voters are chosen from the remaining members, because nodes that
    /// decide their own removal might be the only ones to learn of it.
    /// </summary>
    public static ClusterMap Complete(ClusterMap map, IReadOnlyList<int> partitions)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        foreach (int partition in partitions)
        {
            Check.That(map.MoveOf(partition) is { Stage: MoveStage.Pending });
            draft.Replicas[partition] = draft.Moves[partition]!.Replicas.ToArray();
            draft.Moves[partition] = null;
            draft.PartitionEpochs[partition] = draft.Epoch;
        }
        if (draft.Moves.All(move => move is null))
            draft.Voters = VoterChoice.Choose([.. Staying(draft.Nodes)], draft.Voters, draft.Level);
        return draft.ToMap();
    }

    /// <summary>
    /// Builds the last map of a change, when no moves are left. Joining nodes become normal members, and leaving nodes
    /// are permanently fenced.
    /// </summary>
    public static ClusterMap Finish(ClusterMap map)
    {
        Check.That(map.IsChanging);
        return FinishDraft(ClusterMapDraft.SuccessorOf(map));
    }

    /// <summary>
    /// Returns pending moves to the planned stage, so that requests need only a quorum of the current set again.
    /// </summary>
    public static ClusterMap Postpone(ClusterMap map, IReadOnlyList<int> partitions) => Restage(map, partitions, MoveStage.Pending, MoveStage.Planned);

    /// <summary>
    /// Ends a change early. Completed moves are kept, and pending moves revert to the old set, which has taken part in
    /// every quorum. Joining and leaving nodes become normal members with the replicas that they have. The voters do
    /// not change, because a joining node may never have started.
    /// </summary>
    public static ClusterMap Cancel(ClusterMap map)
    {
        Check.That(map.IsChanging && !map.IsFailingOver);
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        for (int partition = 0; partition < draft.Moves.Length; partition++)
        {
            if (draft.Moves[partition] is { Stage: MoveStage.Pending })
                draft.PartitionEpochs[partition] = draft.Epoch;
            draft.Moves[partition] = null;
        }
        draft.Nodes = [.. draft.Nodes.Select(node => node with { State = NodeState.Normal })];
        return draft.ToMap();
    }

    /// <summary>
    /// The number of epochs that a voter recovery skips. It exceeds the number of maps that the lost voters could have
    /// decided unnoticed.
    /// </summary>
    public const ulong RecoveryEpochs = 1_000_000;

    /// <summary>
    /// Replaces the voters after a majority of them was permanently lost. The map takes effect on the operator's
    /// authority, without consensus, and overrides any maps that the lost voters decided unnoticed.
    /// </summary>
    public static ClusterMap RecoverVoters(ClusterMap map, IReadOnlyList<ushort> lost)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Epoch = map.Epoch + RecoveryEpochs;
        draft.Voters =
            VoterChoice.Choose([.. map.Nodes.Where(node => !lost.Contains(node.Id))], map.Voters, map.Level);
        return draft.ToMap();
    }

    /// <summary>
    /// Records the new birth (data directory ID) of a wiped member, so that it may vote again. The member itself must
    /// report that its replicas are catching up.
    /// </summary>
    public static ClusterMap Readmit(ClusterMap map, ushort node, ulong birth)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        int index = Array.FindIndex(draft.Nodes, member => member.Id == node);
        draft.Nodes[index] = draft.Nodes[index] with { Birth = birth };
        return draft.ToMap();
    }

    /// <summary>
    /// Updates a member's addresses. This is safe during a topology change, because nothing else changes.
    /// </summary>
    /// <param name="map">The current map.</param>
    /// <param name="member">The member with its new addresses.</param>
    /// <param name="lost">The members whose addresses are no longer valid and must be cleared.</param>
    public static ClusterMap UpdateAddresses(ClusterMap map, NodeInfo member, IReadOnlyCollection<ushort> lost)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Nodes = [.. map.Nodes.Select(node => node.Id == member.Id ? node.WithAddressesOf(member) : lost.Contains(node.Id) ? node.WithoutAddresses() : node)];
        if (lost.Count > 0)
            // a cloned cluster must not dial the original's machines
            draft.Failovers = draft.Failovers.WithoutAddresses();
        return draft.ToMap();
    }

    /// <summary>
    /// SWAPDB: exchanges the storage numbers of two databases. No data moves, so this is safe during a topology change.
    /// </summary>
    public static ClusterMap SwapKeyspaces(ClusterMap map, byte one, byte other)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.StorageIds = map.StorageIds.Exchanged(one, other);
        return draft.ToMap();
    }

    /// <summary>
    /// Marks a database as fenced, which is the first step in changing its conflict policy. The mark is the new map's
    /// epoch, and replaces that of an earlier attempt.
    /// </summary>
    public static ClusterMap Fence(ClusterMap map, byte keyspace) => WithFence(map, keyspace, map.Epoch + 1);

    /// <summary>Ends a policy change and keeps the old policy.</summary>
    public static ClusterMap LiftFence(ClusterMap map, byte keyspace) => WithFence(map, keyspace, 0);

    /// <summary>
    /// Sets a database's conflict policy. It raises every partition's epoch, so that replicas refuse coordinators that
    /// still use the old policy.
    /// </summary>
    public static ClusterMap SetPolicy(ClusterMap map, byte keyspace, KeyspacePolicy policy)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Keyspaces[keyspace] = draft.Keyspaces[keyspace].WithPolicy(policy) with { FenceEpoch = 0 };
        Array.Fill(draft.PartitionEpochs, draft.Epoch);
        return draft.ToMap();
    }

    /// <summary>Replaces the ACL users. This is safe during a topology change.</summary>
    public static ClusterMap SetUsers(ClusterMap map, ReadOnlyMemory<byte> users)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Users = users;
        return draft.ToMap();
    }

    /// <summary>Replaces the index definitions. This is safe during a topology change.</summary>
    public static ClusterMap SetIndexes(ClusterMap map, ReadOnlyMemory<byte> indexes)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Indexes = indexes;
        return draft.ToMap();
    }

    /// <summary>Replaces the voters.</summary>
    public static ClusterMap SetVoters(ClusterMap map, ushort[] voters)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Voters = voters;
        return draft.ToMap();
    }

    /// <summary>
    /// Enables the features of a higher cluster level. Every member must support it, because older nodes cannot read
    /// the map.
    /// </summary>
    public static ClusterMap RaiseLevel(ClusterMap map, byte level)
    {
        Check.That(level > map.Level);
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Level = level;
        return draft.ToMap();
    }

    private static ClusterMap WithFence(ClusterMap map, byte keyspace, ulong epoch)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Keyspaces[keyspace] = draft.Keyspaces[keyspace] with { FenceEpoch = epoch };
        return draft.ToMap();
    }

    private static ClusterMap Restage(ClusterMap map, IReadOnlyList<int> partitions, MoveStage from, MoveStage to)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        foreach (int partition in partitions)
        {
            ReplicaMove move = draft.Moves[partition]!;
            Check.That(move.Stage == from);
            draft.Moves[partition] = new ReplicaMove(to, move.Replicas.ToArray());
            draft.PartitionEpochs[partition] = draft.Epoch;
        }
        return draft.ToMap();
    }

    private static IEnumerable<NodeInfo> Staying(NodeInfo[] nodes) =>
        nodes.Where(node => !node.IsDeparting).Select(node => node with { State = NodeState.Normal });

    internal static ClusterMap FinishDraft(ClusterMapDraft draft)
    {
        Check.That(draft.Moves.All(move => move is null));
        NodeInfo[] leaving = [.. draft.Nodes.Where(node => node.IsDeparting)];
        draft.Removed = [.. draft.Removed.Concat(leaving.Select(node => new RemovedNode(node.Id, node.Birth))).OrderBy(node => node.Id)];
        draft.Nodes = [.. Staying(draft.Nodes)];
        draft.Voters = VoterChoice.Choose(draft.Nodes, draft.Voters, draft.Level);
        return draft.ToMap();
    }
}
