using Torc.Core.Changes;
using Torc.Core.Maps;
using Torc.Core.Placement;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Computes the next cluster map of a topology change, for <see cref="ChangeCoordinator"/> to propose.
/// </summary>
/// <remarks>
/// It keeps no state and uses only the current map and the nodes' reports, so another node can continue if the driving
/// node dies. Only the first live voter drives, because two drivers would preempt each other's proposals.
/// </remarks>
public static class ChangeDriver
{
    /// <summary>What the driver goes by.</summary>
    public interface IReports : IPlacementReports
    {
        bool IsAlive(ushort node);

        /// <summary>The node told last that it keeps writes for nodes that were down.</summary>
        bool KeepsHints(ushort node);

        /// <summary>The node last reported that it is out of memory or disk space.</summary>
        bool HasFullDisk(ushort node);

        /// <summary>The birth that the node greeted with, or the map's when it did not.</summary>
        ulong BirthOf(ushort node);

        /// <summary>The highest level that the node agrees to, as it told over the link that is open; 0 while it has not.</summary>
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
    /// <param name="reports">What the nodes told.</param>
    /// <param name="copiesPerNodeMax">Partitions that one node takes at a time.</param>
    /// <param name="mayPutOff">Whether some moves have been stuck for a while (<see cref="IsStuck"/>).</param>
    public static ClusterMap? Next(ClusterMap map, IReports reports, int copiesPerNodeMax, bool mayPutOff)
    {
        if (FeedLoss.Next(map, reports) is { } broken)
            return broken;
        if (Readmitted(map, reports) is { } readmitted)
            return readmitted;
        if (Raised(map, reports) is { } raised)
            return raised;
        if (!map.IsChanging)
            return Revoted(map, reports);
        var ready = new List<int>();
        var stuck = new List<int>();
        var planned = new List<int>();
        var busy = new Dictionary<ushort, int>();
        bool isWaiting = false;
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            if (map.MoveOf(partition) is not { } move)
                continue;
            if (move.Stage == MoveStage.Planned)
                planned.Add(partition);
            else if (StepRules.MayComplete(map, partition, reports))
                ready.Add(partition);
            else if (mayPutOff && !CanProceed(map, partition, reports))
                stuck.Add(partition);
            else
            {
                isWaiting = true;
                CountMoves(map, partition, busy);
            }
        }
        if (ready.Count > 0)
            return ChangeSteps.Complete(map, ready);
        if (stuck.Count > 0)
            return ChangeSteps.PutOff(map, stuck);
        if (RecoverySources.AppliesTo(map))
            planned = RecoverySources.Interleave(map, planned);
        List<int> next = StartableMoves(map, planned, reports, busy, copiesPerNodeMax);
        if (next.Count > 0)
            return ChangeSteps.Begin(map, next);
        bool mayFinish = planned.Count == 0 && !isWaiting && StepRules.MayFinish(map, reports) && LeaversAreDone(map, reports);
        return mayFinish ? Finishing(map) : null;
    }

    /// <summary>
    /// Voters who leave hand their vote over first, if the others are no majority. Else they alone might know of the map that removes them, and a removed node tells nobody any more: those who stay
    /// would wait for its vote for ever.
    /// </summary>
    private static ClusterMap Finishing(ClusterMap map)
    {
        ClusterMap last = ChangeSteps.Finish(map);
        bool handsOver = map.Voters.Count(voter => last.NodeOf(voter) is not null) <= map.Voters.Count / 2 && last.Voters.All(voter => map.NodeOf(voter)!.State == NodeState.Normal);
        return handsOver ? ChangeSteps.Vote(map, [.. last.Voters]) : last;
    }

    /// <summary>
    /// The new set of a move that has begun has lost its majority or has a full newcomer, as far as this node sees.
    /// A node that has just started, or is cut off from most voters, sees nobody and must not judge by that.
    /// </summary>
    public static bool IsStuck(ClusterMap map, IReports reports)
    {
        if (!map.IsChanging || map.Voters.Count(reports.IsAlive) <= map.Voters.Count / 2)
            return false;
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            if (map.IsPending(partition) && !CanProceed(map, partition, reports))
                return true;
        }
        return false;
    }

    /// <summary>
    /// A majority of the new set lives, and its newcomers have space. A move that waits for space must not stay
    /// pending, because the tombstones of a pending partition are not collected, and they may be what fills the nodes.
    /// </summary>
    private static bool CanProceed(ClusterMap map, int partition, IReports reports) =>
        StepRules.CanServe(map, partition, reports.IsAlive) && !Newcomers(map, partition).Exists(reports.HasFullDisk);

    /// <summary>
    /// Hints may have counted towards a write's level: nodes that leave alive deliver theirs first. Those of a dead one are lost with it, as any
    /// copy on it is.
    /// </summary>
    private static bool LeaversAreDone(ClusterMap map, IReports reports)
    {
        foreach (NodeInfo node in map.Nodes)
        {
            bool mayKeepHints = reports.KeepsHints(node.Id) || reports.MapEpochOf(node.Id) == 0;
            if (node.State == NodeState.Leaving && reports.IsAlive(node.Id) && mayKeepHints)
                return false;
        }
        return true;
    }

    /// <summary>
    /// Planned moves whose nodes have room for one more copy, in the given order. Requests have to meet the new set too from when a move begins: so one waits until
    /// its newcomers answer, and a majority of the set lives.
    /// </summary>
    private static List<int> StartableMoves(ClusterMap map, List<int> planned, IReports reports, Dictionary<ushort, int> busy, int copiesPerNodeMax)
    {
        var chosen = new List<int>();
        foreach (int partition in planned)
        {
            bool mayBegin = CanProceed(map, partition, reports);
            foreach (ushort node in Newcomers(map, partition))
                mayBegin &= busy.GetValueOrDefault(node) < copiesPerNodeMax && reports.MapEpochOf(node) != 0;
            if (!mayBegin)
                continue;
            CountMoves(map, partition, busy);
            chosen.Add(partition);
        }
        return chosen;
    }

    private static void CountMoves(ClusterMap map, int partition, Dictionary<ushort, int> busy)
    {
        foreach (ushort node in Newcomers(map, partition))
            busy[node] = busy.GetValueOrDefault(node) + 1;
    }

    private static List<ushort> Newcomers(ClusterMap map, int partition)
    {
        ReadOnlySpan<ushort> present = map.ReplicasOf(partition);
        var newcomers = new List<ushort>();
        foreach (ushort node in map.MoveOf(partition)!.Replicas)
        {
            if (!present.Contains(node))
                newcomers.Add(node);
        }
        return newcomers;
    }

    /// <summary>
    /// A member that came back with another data directory is a voter no more; the map takes its new birth, by the vote of the others, and
    /// it may vote again. Its copies are incomplete by its own word.
    /// </summary>
    private static ClusterMap? Readmitted(ClusterMap map, IReports reports)
    {
        foreach (NodeInfo node in map.Nodes)
        {
            ulong birth = reports.BirthOf(node.Id);
            // Until it has saved this map, it could still catch up from a data center that was declared lost.
            bool knowsFailovers = map.Failovers.Id == 0 || reports.MapEpochOf(node.Id) == map.Epoch;
            if (birth != node.Birth && reports.IsAlive(node.Id) && knowsFailovers)
                return ChangeSteps.Readmit(map, node.Id, birth);
        }
        return null;
    }

    /// <summary>
    /// There are too few voters for the nodes that there are, as after a change that was cancelled or a recovery of the voters: more vote once all who would do so live.
    /// One that is down would only have to be waited for.
    /// </summary>
    private static ClusterMap? Revoted(ClusterMap map, IReports reports)
    {
        // This runs on every tick. The number of voters is odd, so it can only grow by two.
        if (map.Voters.Count % 2 == 1 && map.Voters.Count + 2 > Math.Min(map.Nodes.Count, ClusterMap.VotersMax))
            return null;
        ushort[] voters = VoterChoice.Choose(map.Nodes, map.Voters, map.Level, mayGrow: true);
        return voters.Length > map.Voters.Count && Array.TrueForAll(voters, reports.IsAlive) ? ChangeSteps.Vote(map, voters) : null;
    }

    /// <summary>The level of the cluster rises when every member has told that it agrees; one that is down holds it where it is, unless it is to go.</summary>
    private static ClusterMap? Raised(ClusterMap map, IReports reports)
    {
        byte common = byte.MaxValue;
        foreach (NodeInfo node in map.Nodes)
        {
            if (!node.IsGoing || reports.IsAlive(node.Id))
                common = Math.Min(common, reports.LevelOf(node.Id));
        }
        return common > map.Level ? ChangeSteps.RaiseLevel(map, common) : null;
    }
}
