// Plans the first map of a failover. It fences the nodes of the lost data center, gives their votes to survivors, and
// starts a move of every partition to its surviving replicas. The ordinary steps of a change do the rest.
//
// The lost replicas cannot simply be dropped, because a QUORUM write, a prepared transaction or a commit record may be
// on only one survivor. The move makes the survivors merge their data first (RetainedReplicaRule), and the old quorum
// applies until then.
//
// The map depends only on the previous map and on which nodes survive. Operators who ask two survivors at once
// therefore get the same map, even when no voters decide it.

using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;

namespace Torc.Core.Topology;

/// <summary>What the planning node knows about a member that is alive.</summary>
/// <param name="Birth">The random ID of the member's current data directory.</param>
/// <param name="MapEpoch">The map epoch that the member has reported, or 0.</param>
/// <param name="IsInSync">Returns whether the member's replica of a partition is in sync.</param>
public sealed record LiveMember(ulong Birth, ulong MapEpoch, Func<int, bool> IsInSync);

public sealed class FailoverPlanner(ClusterMap map, string dataCenter, IReadOnlyDictionary<ushort, LiveMember> alive)
{
    private IEnumerable<NodeInfo> Lost => map.Nodes.Where(node => !Survives(node.Id));

    private IEnumerable<NodeInfo> Survivors => map.Nodes.Where(node => Survives(node.Id));

    private IEnumerable<int> Partitions => Enumerable.Range(0, map.PartitionCount);

    private bool HasVoterMajority =>
        2 * map.Voters.Count(voter => Survives(voter) && HasKeptItsDisk(voter)) > map.Voters.Count;

    /// <summary>
    /// Plans the failover. If too few voters survive to decide the first map, it takes effect on the operator's
    /// authority, and skips <see cref="ChangeSteps.RecoveryEpochs"/> epochs to override any maps that the lost voters
    /// decided.
    /// </summary>
    /// <param name="isForced">Also gives up all other nodes that are down, and accepts the loss of writes.</param>
    public PlacementPlan Plan(bool isForced)
    {
        if (FindObstacle() is { } obstacle)
            return PlacementPlan.Refused(obstacle);
        string[] risks = [.. Risks()];
        if (risks.Length > 0 && !isForced)
        {
            return PlacementPlan.Refused(
                $"{string.Join(' ', risks)} Bring the missing nodes back if you can, or accept this with --force.");
        }
        ClusterMap first = FirstMap();
        PartitionChange[] changes =
        [
            .. from partition in Partitions
               where first.IsMoving(partition)
               select new PartitionChange(
                   partition, [], [.. map.ReplicasOf(partition).ToArray().Except(SurvivorsOf(partition))]),
        ];
        int replicas = Partitions.Sum(partition => SurvivorsOf(partition).Length);
        if (replicas < map.PartitionCount * first.WantedReplicas.Total)
            risks = [.. risks,
                $"Some keys will have too few replicas until you run 'torc replicas {first.WantedReplicas}'."];
        return new PlacementPlan(null, first, changes, replicas, risks);
    }

    private static string ListNodes(IEnumerable<NodeInfo> nodes) =>
        string.Join(", ", nodes.Select(static node => $"node {node.Id}"));

    private bool Survives(ushort node) => alive.ContainsKey(node) && !map.IsLost(node);

    private bool HasKeptItsDisk(ushort node) => alive[node].Birth == map.NodeOf(node)!.Birth;

    private ushort[] SurvivorsOf(int partition) => Array.FindAll(map.ReplicasOf(partition).ToArray(), Survives);

    private string? FindObstacle()
    {
        if (map.Level < ClusterLevel.Failovers)
        {
            return $"A failover requires cluster level {ClusterLevel.Failovers}, but the cluster is at level "
                + $"{map.Level}. Use 'torc recover-voters' and 'torc remove' instead.";
        }
        if (map.Nodes.All(node => node.DataCenter != dataCenter))
        {
            return $"No member is in data center {dataCenter}. The data centers are "
                + $"{string.Join(", ", map.Nodes.Select(static node => node.DataCenter).Distinct())}.";
        }
        if (ListNodes(Survivors.Where(node => node.DataCenter == dataCenter)) is { Length: > 0 } reachable)
        {
            return $"Data center {dataCenter} is still reachable ({reachable}). Stop all of its nodes, and ask a node "
                + "of another data center. To retire a working data center, use 'torc replicas' and 'torc leave'.";
        }
        if (Lost.All(node => map.IsLost(node.Id)))
            return "The failover is already in progress. Watch it with 'torc progress'.";
        if (map.Removed.Count + Lost.Count() >= ClusterMap.RemovedMax)
            return $"A cluster can record at most {ClusterMap.RemovedMax} removed nodes.";
        if (ListNodes(Survivors.Where(HasOtherMap)) is { Length: > 0 } differing)
        {
            return $"Not all survivors have confirmed this node's cluster map ({differing}). Try again in a moment. If "
                + "this persists, check the network between the survivors.";
        }
        return Partitions.Count(partition => SurvivorsOf(partition).Length == 0) is > 0 and int empty
            ? $"{empty} of {map.PartitionCount} partitions have no replica on a node that is up. Bring nodes back, or "
                + "restore a backup."
            : null;
    }

    /// <summary>
    /// Whether a survivor has not confirmed this map. Without a majority of the voters, only this check keeps a
    /// failover from overriding a map that a survivor uses.
    /// </summary>
    private bool HasOtherMap(NodeInfo node) =>
        alive[node.Id].MapEpoch == 0 || (alive[node.Id].MapEpoch != map.Epoch && !HasVoterMajority);

    private IEnumerable<string> Risks()
    {
        string down = ListNodes(Lost.Where(node => node.DataCenter != dataCenter && node.State != NodeState.Gone));
        if (down.Length > 0)
            yield return $"Nodes outside {dataCenter} are down too ({down}), and would be removed permanently.";
        if (Partitions.Count(MayLoseWrites) is > 0 and int exposed)
        {
            yield return $"QUORUM writes may be lost and transactions split, because in {exposed} of "
                + $"{map.PartitionCount} partitions a majority of the replicas is down or not in sync.";
            if (!map.Feeds.IsEmpty)
                yield return "Consumers of change feeds would get FEEDGAP until you drop and recreate the feeds.";
        }
    }

    /// <summary>
    /// Whether a QUORUM write may be on no survivor. The new set of a pending move is checked too, because the lost
    /// voters may have ended the move unnoticed.
    /// </summary>
    private bool MayLoseWrites(int partition)
    {
        ushort[] replicas = map.ReplicasOf(partition).ToArray(), pending = map.MoveTargetsOf(partition).ToArray();
        int inSync = replicas.Count(node => Survives(node) && alive[node].IsInSync(partition));
        return inSync <= Levels.LeftOutByQuorum(replicas.Length)
            || (pending.Length > 0 && pending.Count(Survives) <= Levels.LeftOutByQuorum(pending.Length));
    }

    /// <summary>Replaces the moves of any change in progress, which cancels that change.</summary>
    private ClusterMap FirstMap()
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        if (!HasVoterMajority)
            draft.Epoch = map.Epoch + ChangeSteps.RecoveryEpochs;
        draft.Nodes = Array.ConvertAll(draft.Nodes, node => Survives(node.Id)
            ? node with { State = NodeState.Normal, Birth = alive[node.Id].Birth }
            : node with { State = NodeState.Gone });
        draft.Voters = VoterChoice.Choose(draft.Nodes, map.Voters, map.Level);
        foreach (int partition in Partitions)
        {
            ushort[] staying = SurvivorsOf(partition);
            bool shrinks = staying.Length < draft.Replicas[partition].Length;
            draft.Moves[partition] = shrinks ? new ReplicaMove(MoveStage.Pending, staying) : null;
            draft.PartitionEpochs[partition] = draft.Epoch;
        }
        if (Partitions.Any(MayLoseWrites))
            draft.Feeds = map.Feeds.WithLostWrites();
        string[] sites = [.. OtherLostDataCenters(), dataCenter];
        draft.WantedReplicas =
            ReplicationFactor.Of(map.WantedReplicas.ByDataCenter.Where(part => !sites.Contains(part.DataCenter)), out _)
            ?? ReplicationFactor.ClusterWide(Partitions.Max(partition => SurvivorsOf(partition).Length));
        ILookup<string, NodeInfo> lost =
            Lost.ToLookup(node => sites.Contains(node.DataCenter) ? node.DataCenter : dataCenter);
        foreach ((int index, string site) in sites.Index())
        {
            int evenShare = (map.WantedReplicas.Total - draft.WantedReplicas.Total + index) / sites.Length;
            int dropped = map.WantedReplicas.IsByDataCenter ? map.WantedReplicas.ReplicasIn(site) : evenShare;
            draft.Failovers = draft.Failovers.Add(Record(site, dropped, lost[site]));
        }
        return draft.ToMap();
    }

    /// <summary>
    /// The other data centers that a forced failover gives up entirely. Each gets a record, for its own failback.
    /// </summary>
    private IEnumerable<string> OtherLostDataCenters() => Lost
        .Where(node => node.DataCenter != dataCenter && node.State != NodeState.Gone)
        .Select(static node => node.DataCenter)
        .Except(Survivors.Select(static node => node.DataCenter));

    /// <summary>
    /// Builds a data center's failover record, merging in the record of any earlier attempt that a survivor's failure
    /// interrupted.
    /// </summary>
    private Failover Record(string site, int dropped, IEnumerable<NodeInfo> lost)
    {
        Failover? earlier = map.Failovers.Find(site);
        LostNode[] nodes = [.. lost.Select(static node => new LostNode(node.Id, node.Birth, node.PeerAddress))];
        ulong id = nodes.Aggregate(ClusterMapCodec.Digest(map), static (sum, node) => StableHash.Combine(sum, node.Id));
        id = Survivors.Aggregate(id, static (sum, node) => StableHash.Combine(sum, node.Id));
        int replicas = Math.Clamp(dropped + (earlier?.Replicas ?? 0), 0, ReplicaSet.ReplicasMax);
        IEnumerable<int> totals = map.Failovers.AwaitingFailback.Select(static failover => failover.FormerReplicationFactor);
        return new Failover(Math.Max(id, 1), site, replicas, [.. nodes.Union(earlier?.Nodes ?? [])])
        {
            FormerReplicationFactor = totals.Append(map.WantedReplicas.Total).Max(),
        };
    }
}
