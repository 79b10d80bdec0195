namespace Torc.Core.Placement;

/// <summary>Counts the partitions that each pair of nodes stores together. Nodes are indices.</summary>
internal sealed class SharedPartitions
{
    private readonly int[,] _counts;

    public SharedPartitions(IEnumerable<IReadOnlyList<int>> sets, int nodes)
    {
        _counts = new int[nodes, nodes];
        foreach (IReadOnlyList<int> set in sets)
            Add(set, 1);
    }

    public int Between(int node, int other) => _counts[node, other];

    /// <summary>How many partitions a node shares with the other members of a set, summed over those members.</summary>
    public int SharedWithSet(int node, int[] set) => set.Sum(other => other == node ? 0 : _counts[node, other]);

    /// <summary>Counts more partitions with this set of replicas, or fewer if the number is negative.</summary>
    public void Add(IReadOnlyList<int> set, int partitions)
    {
        foreach (int node in set)
        {
            foreach (int other in set)
                _counts[node, other] += partitions;
        }
    }
}
