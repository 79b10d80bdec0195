using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Computes the next cluster map of a topology change, for <see cref="ChangeCoordinator"/> to propose.
/// </summary>
/// <remarks>
/// It keeps no state and uses only the current map and the nodes' reports, so another node can continue if the driving
/// node dies. Of the voters (the nodes that decide the map by Paxos), only the first live one drives, because two
/// drivers would preempt each other's proposals.
/// </remarks>
public static class ChangeDriver
{
    /// <summary>The node status on which the driver bases its decisions.</summary>
    public interface IReports : IPlacementReports
    {
        bool IsAlive(ushort node);

        /// <summary>
        /// Whether the node last reported that it stores hints (writes kept for nodes that were down).
        /// </summary>
        bool KeepsHints(ushort node);

        /// <summary>Whether the node last reported that it is out of memory or disk space.</summary>
        bool HasFullDisk(ushort node);

        /// <summary>
        /// Returns the birth (data directory ID) that the node sent when it connected, or else the one in the map.
        /// </summary>
        ulong BirthOf(ushort node);

        /// <summary>
        /// Returns the highest cluster level (feature version) that the node has reported on its current link, or 0 if
        /// it has not reported one.
        /// </summary>
        byte LevelOf(ushort node);
    }

    /// <summary>Whether this node is the one to propose the next step.</summary>
    public static bool IsDriver(ClusterMap map, ushort self, IReports reports)
    {
        foreach (ushort voter in map.Voters)
        {
            if (voter == self)
                return true;
            if (reports.IsAlive(voter))
                return false;
        }
        return false;
    }

    /// <summary>The map to propose, or null while there is nothing to do or something to wait for.</summary>
    /// <param name="map">The map in use.</param>
    /// <param name="reports">The status that the nodes have reported.</param>
    /// <param name="movesPerNodeMax">The maximum number of partitions that one node receives at a time.</param>
    /// <param name="mayPostpone">Whether some moves have been stuck for a while (<see cref="IsStuck"/>).</param>
    public static ClusterMap? Next(ClusterMap map, IReports reports, int movesPerNodeMax, bool mayPostpone) =>
        NextStep(map, reports, movesPerNodeMax, mayPostpone) is { } next && CanHandOver(map, next, reports)
            ? next
            : null;

    /// <summary>
    /// Whether the next map keeps the voters, or a majority of its voters is able to vote. Otherwise no further map
    /// could be decided, not even one that removes or readmits the missing nodes. A node that the next map adds has
    /// just asked to join, so it counts as alive.
    /// </summary>
    public static bool CanHandOver(ClusterMap map, ClusterMap next, IReports reports)
    {
        return next.Voters.SequenceEqual(map.Voters) || next.Voters.Count(CanVote) > next.Voters.Count / 2;

        bool CanVote(ushort voter) =>
            map.NodeOf(voter) is null || (reports.IsAlive(voter) && next.HasMember(voter, reports.BirthOf(voter)));
    }

    private static ClusterMap? NextStep(ClusterMap map, IReports reports, int movesPerNodeMax, bool mayPostpone)
    {
        if (FeedLoss.Next(map, reports) is { } broken) // marks change feeds as broken if writes were lost
            return broken;
        if (ReadmitWipedNode(map, reports) is { } readmitted)
            return readmitted;
        if (RaiseLevel(map, reports) is { } raised)
            return raised;
        if (!map.IsChanging)
            return AddVoters(map, reports);
        var ready = new List<int>();
        var stuck = new List<int>();
        var planned = new List<int>();
        var movesByNode = new Dictionary<ushort, int>();
        bool isWaiting = false;
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            if (map.MoveOf(partition) is not { } move)
                continue;
            if (move.Stage == MoveStage.Planned)
                planned.Add(partition);
            else if (StepRules.MayComplete(map, partition, reports))
                ready.Add(partition);
            else if (mayPostpone && !CanProceed(map, partition, reports))
                stuck.Add(partition);
            else
            {
                isWaiting = true;
                CountMoves(map, partition, movesByNode);
            }
        }
        if (ready.Count > 0)
            return ChangeSteps.Complete(map, ready);
        if (stuck.Count > 0)
            return ChangeSteps.Postpone(map, stuck);
        // When rebuilding a lost node's replicas, order the moves so that they copy from different nodes at once.
        if (RecoverySources.AppliesTo(map))
            planned = RecoverySources.Interleave(map, planned);
        List<int> next = StartableMoves(map, planned, reports, movesByNode, movesPerNodeMax);
        if (next.Count > 0)
            return ChangeSteps.Begin(map, next);
        bool mayFinish = planned.Count == 0 && !isWaiting && StepRules.MayFinish(map, reports) && LeaversAreDone(map, reports);
        return mayFinish ? FinishChange(map) : null;
    }

    /// <summary>
    /// Returns the final map of a change, or first a map that replaces the leaving voters if the remaining voters are
    /// not a majority. Otherwise only the leaving voters might know of the map that removes them. Removed nodes stop
    /// communicating, so the remaining nodes would wait for their votes forever.
    /// </summary>
    private static ClusterMap FinishChange(ClusterMap map)
    {
        ClusterMap last = ChangeSteps.Finish(map);
        bool handsOver = map.Voters.Count(voter => last.NodeOf(voter) is not null) <= map.Voters.Count / 2
            && last.Voters.All(voter => map.NodeOf(voter)!.State == NodeState.Normal);
        return handsOver ? ChangeSteps.SetVoters(map, [.. last.Voters]) : last;
    }

    /// <summary>
    /// Whether a move in progress cannot proceed, because its new replica set has lost its majority or a receiving node
    /// is full. A node that has just started, or is cut off from most voters, sees its peers as down, and so always
    /// returns false.
    /// </summary>
    public static bool IsStuck(ClusterMap map, IReports reports)
    {
        if (!map.IsChanging || map.Voters.Count(reports.IsAlive) <= map.Voters.Count / 2)
            return false;
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            if (map.IsMoving(partition) && !CanProceed(map, partition, reports))
                return true;
        }
        return false;
    }

    /// <summary>
    /// Whether a majority of the new replica set is alive, and the receiving nodes (newcomers) have space. A move that
    /// waits for space must not stay pending, because the tombstones of a pending partition are not collected, and they
    /// may be what fills the nodes.
    /// </summary>
    private static bool CanProceed(ClusterMap map, int partition, IReports reports) =>
        StepRules.CanServe(map, partition, reports.IsAlive) && !Newcomers(map, partition).Exists(reports.HasFullDisk);

    /// <summary>
    /// Whether all live leaving nodes have delivered their hints, which may have counted toward a write's consistency
    /// level. A dead node's hints are lost with it, like its replicas.
    /// </summary>
    private static bool LeaversAreDone(ClusterMap map, IReports reports)
    {
        foreach (NodeInfo node in map.Nodes)
        {
            bool mayKeepHints = reports.KeepsHints(node.Id) || reports.MapEpochOf(node.Id) == 0; // 0: no report yet
            if (node.State == NodeState.Leaving && reports.IsAlive(node.Id) && mayKeepHints)
                return false;
        }
        return true;
    }

    /// <summary>
    /// Returns, in the given order, the planned moves whose receiving nodes are below their limit of concurrent moves.
    /// Once a move begins, requests also need a quorum of the new replica set, so a move waits until its receiving
    /// nodes respond and a majority of that set is alive.
    /// </summary>
    private static List<int> StartableMoves(
        ClusterMap map, List<int> planned, IReports reports, Dictionary<ushort, int> movesByNode,
        int movesPerNodeMax)
    {
        var chosen = new List<int>();
        foreach (int partition in planned)
        {
            bool mayBegin = CanProceed(map, partition, reports);
            foreach (ushort node in Newcomers(map, partition))
                mayBegin &= movesByNode.GetValueOrDefault(node) < movesPerNodeMax && reports.MapEpochOf(node) != 0;
            if (!mayBegin)
                continue;
            CountMoves(map, partition, movesByNode);
            chosen.Add(partition);
        }
        return chosen;
    }

    private static void CountMoves(ClusterMap map, int partition, Dictionary<ushort, int> movesByNode)
    {
        foreach (ushort node in Newcomers(map, partition))
            movesByNode[node] = movesByNode.GetValueOrDefault(node) + 1;
    }

    private static List<ushort> Newcomers(ClusterMap map, int partition)
    {
        ReadOnlySpan<ushort> current = map.ReplicasOf(partition);
        var newcomers = new List<ushort>();
        foreach (ushort node in map.MoveOf(partition)!.Replicas)
        {
            if (!current.Contains(node))
                newcomers.Add(node);
        }
        return newcomers;
    }

    /// <summary>
    /// Returns a map that records the new birth of a member that has returned with a different data directory, or null.
    /// Such a member cannot vote until the other voters have committed this map.
    /// </summary>
    private static ClusterMap? ReadmitWipedNode(ClusterMap map, IReports reports)
    {
        foreach (NodeInfo node in map.Nodes)
        {
            ulong birth = reports.BirthOf(node.Id);
            // After a failover, wait until the node has the current map. Until then, it could copy its data from the
            // data center that was declared lost.
            bool knowsFailovers = map.Failovers.Id == 0 || reports.MapEpochOf(node.Id) == map.Epoch;
            if (birth != node.Birth && reports.IsAlive(node.Id) && knowsFailovers)
                return ChangeSteps.Readmit(map, node.Id, birth);
        }
        return null;
    }

    /// <summary>
    /// Returns a map with more voters if there are too few for the cluster's size, as after a canceled change or a
    /// voter recovery. All chosen voters must be alive, because a dead voter would only delay decisions.
    /// </summary>
    private static ClusterMap? AddVoters(ClusterMap map, IReports reports)
    {
        // This runs on every tick. The number of voters is odd, so it can only grow by two.
        if (map.Voters.Count % 2 == 1 && map.Voters.Count + 2 > Math.Min(map.Nodes.Count, ClusterMap.VotersMax))
            return null;
        ushort[] voters = VoterChoice.Choose(map.Nodes, map.Voters, map.Level, mayGrow: true);
        return voters.Length > map.Voters.Count && Array.TrueForAll(voters, reports.IsAlive)
            ? ChangeSteps.SetVoters(map, voters)
            : null;
    }

    /// <summary>
    /// Returns a map with a higher cluster level once every member has reported support for it. A member that is down
    /// blocks the raise, unless it is being removed.
    /// </summary>
    private static ClusterMap? RaiseLevel(ClusterMap map, IReports reports)
    {
        byte common = byte.MaxValue;
        foreach (NodeInfo node in map.Nodes)
        {
            if (!node.IsDeparting || reports.IsAlive(node.Id))
                common = Math.Min(common, reports.LevelOf(node.Id));
        }
        return common > map.Level ? ChangeSteps.RaiseLevel(map, common) : null;
    }
}
