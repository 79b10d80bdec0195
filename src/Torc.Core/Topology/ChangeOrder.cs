using Torc.Core.Maps;
using Torc.Core.Placement;

namespace Torc.Core.Topology;

/// <summary>
/// Chooses the preference order of the new replica sets in a topology change. Remaining replicas keep their positions,
/// and new replicas take the positions of departing ones. In each partition that moves anyway, the first position then
/// goes to a node that is first less often than its share. Among such nodes, the one that shares the most partitions
/// with the other replicas wins, so that its requests go to peers that it already talks to.
/// </summary>
internal static class ChangeOrder
{
    /// <summary>
    /// Returns the ordered node IDs for each partition. An unchanged replica set keeps its current order.
    /// </summary>
    public static ushort[][] Arrange(ClusterMapDraft draft, List<int>[] sets)
    {
        var index = new Dictionary<ushort, int>(draft.Nodes.Select((node, at) => KeyValuePair.Create(node.Id, at)));
        var ordered = new int[sets.Length][];
        var isMoving = new bool[sets.Length];
        var held = new int[draft.Nodes.Length];
        var firsts = new int[draft.Nodes.Length];
        for (int partition = 0; partition < sets.Length; partition++)
        {
            int[] current = [.. draft.Replicas[partition].Select(id => index[id])];
            isMoving[partition] = !current.ToHashSet().SetEquals(sets[partition]);
            ordered[partition] = isMoving[partition] ? KeepPositions(current, sets[partition]) : current;
            foreach (int node in ordered[partition])
                held[node]++;
            firsts[ordered[partition][0]] += isMoving[partition] ? 0 : 1;
        }
        int[][] moving = [.. ordered.Where((_, partition) => isMoving[partition])];
        if (moving.Length > 0)
            ChooseFirsts(moving, held, firsts, new SharedPartitions(ordered, draft.Nodes.Length));
        return [.. ordered.Select(members => members.Select(node => draft.Nodes[node].Id).ToArray())];
    }

    /// <summary>Chooses the first replicas greedily, and then balances them with chains of swaps.</summary>
    private static void ChooseFirsts(int[][] moving, int[] held, int[] firsts, SharedPartitions shared)
    {
        int replicaCount = moving[0].Length;
        foreach (int[] members in moving)
        {
            int best = members
                .OrderByDescending(node => 2 * Deficit(node) >= replicaCount ? shared.SharedWithSet(node, members) : 0)
                .ThenByDescending(Deficit)
                .First();
            PreferenceOrder.MakeFirst(members, best);
            firsts[best]++;
        }
        var shifts = new FirstReplicaShifts(moving, firsts);
        int[] involved = [.. moving.SelectMany(members => members).Distinct()];
        foreach (int node in involved.OrderByDescending(Deficit))
        {
            Predicate<int> canGive = other => Deficit(other) + replicaCount < Deficit(node);
            bool hasShifted = true;
            while (hasShifted && Array.Exists(involved, canGive))
                // Makes this node first in one more partition, at the expense of a node that can give one up.
                hasShifted = shifts.TryShift(node, canGive, away: false);
        }

        // How many more partitions should have this node as first replica, times the replication factor.
        int Deficit(int node) => held[node] - firsts[node] * replicaCount;
    }

    private static int[] KeepPositions(int[] current, List<int> target)
    {
        var added = new Queue<int>(target.Except(current).Order());
        var members = new List<int>(target.Count);
        foreach (int node in current)
        {
            if (target.Contains(node))
                members.Add(node);
            else if (added.TryDequeue(out int replacement))
                members.Add(replacement);
        }
        members.AddRange(added);
        return [.. members];
    }
}
