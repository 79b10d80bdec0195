using Torc.Core.Maps;

namespace Torc.Core.Placement;

/// <summary>
/// Orders each partition's replicas so that the first (preferred) position is balanced: with replication factor n, a
/// node that holds T replicas is first floor(T/n) or ceil(T/n) times. Such an order always exists, because giving each
/// replica 1/n of the position is a fractional flow, and a flow with integer bounds has an integer solution. A greedy
/// pass comes close, and chains of swaps finish the job. The second position is spread over the first replica's peers,
/// because the second replica takes over when the first fails.
/// </summary>
/// <remarks>
/// In a ring (<see cref="RingOrder"/>), the greedy pass prefers the node that shares the most partitions with the
/// others, which is the one in the middle. Cluster clients send their requests to the first replica, so with three
/// replicas a node then exchanges messages with only its two neighbors.
/// </remarks>
internal static class PreferenceOrder
{
    /// <summary>Reorders each partition's node indices in place.</summary>
    public static void Arrange(int[][] partitions, int nodes, byte level)
    {
        var held = new int[nodes];
        foreach (int node in partitions.SelectMany(members => members))
            held[node]++;
        var timesFirst = new int[nodes];
        int replicaCount = partitions[0].Length;
        SharedPartitions? shared = level >= ClusterLevel.RingPlacement ? new SharedPartitions(partitions, nodes) : null;
        foreach (int[] members in partitions)
        {
            int best = members[0];
            foreach (int node in members)
            {
                int closer = Closeness(node, members) - Closeness(best, members);
                if (closer > 0 || (closer == 0 && (long)timesFirst[node] * held[best] < (long)timesFirst[best] * held[node]))
                    best = node;
            }
            MakeFirst(members, best);
            timesFirst[best]++;
        }
        // A shift moves one first position away from a node, or to it, along a chain of partitions.
        var shifts = new FirstReplicaShifts(partitions, timesFirst);
        for (int node = 0; node < nodes; node++)
        {
            while (timesFirst[node] > TimesFirstMax(node))
                Check.That(shifts.TryShift(node, other => timesFirst[other] < TimesFirstMax(other), away: true));
            while (timesFirst[node] < TimesFirstMin(node))
                Check.That(shifts.TryShift(node, other => timesFirst[other] > TimesFirstMin(other), away: false));
        }
        ArrangeSecondReplicas(partitions, nodes);

        int TimesFirstMin(int node) => held[node] / replicaCount;
        int TimesFirstMax(int node) => (held[node] + replicaCount - 1) / replicaCount;
        int Closeness(int node, int[] members) =>
            shared is not null && timesFirst[node] * replicaCount < held[node] ? shared.SharedWithSet(node, members) : 0;
    }

    private static void ArrangeSecondReplicas(int[][] partitions, int nodes)
    {
        var follows = new Dictionary<(int First, int Second), int>();
        var timesSecond = new int[nodes];
        foreach (int[] members in partitions)
        {
            if (members.Length < 3)
                continue;
            int first = members[0];
            int second = members[1..].OrderBy(node => follows.GetValueOrDefault((first, node))).ThenBy(node => timesSecond[node]).ThenBy(node => node).First();
            follows[(first, second)] = follows.GetValueOrDefault((first, second)) + 1;
            timesSecond[second]++;
            MakeFirst(members.AsSpan(1), second);
        }
    }

    public static void MakeFirst(Span<int> members, int node)
    {
        int index = members.IndexOf(node);
        (members[0], members[index]) = (members[index], members[0]);
    }
}
