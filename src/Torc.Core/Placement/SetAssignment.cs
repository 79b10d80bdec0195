namespace Torc.Core.Placement;

/// <summary>
/// Assigns given replica sets to the partitions so that the fewest replicas are copied. This is a maximum-weight
/// bipartite matching, solved with the Hungarian method.
/// </summary>
/// <remarks>
/// The weight of a partition and a set is the number of nodes that they have in common, and one more if their order is
/// the same too. Equal sets are one vertex with a capacity, and pairs without a common node have no edge. The graph is
/// therefore sparse, and the method needs only one phase for each unit of weight.
/// </remarks>
internal sealed class SetAssignment
{
    private readonly Target[] _targets;
    private readonly (Target Target, int Weight)[][] _edges; // by partition
    private readonly int[] _potentials; // by partition
    private readonly bool[] _isVisited; // by partition

    private SetAssignment(int[][] current, int[][] sets)
    {
        _targets = [.. sets.GroupBy(set => string.Join(' ', set), (_, same) => new Target(same.First(), same.Count()))];
        Dictionary<int, Target[]> targetsOfNode = _targets
            .SelectMany(target => target.Nodes, (target, node) => (Target: target, Node: node))
            .GroupBy(member => member.Node, member => member.Target)
            .ToDictionary(targets => targets.Key, targets => targets.ToArray());
        _edges = Array.ConvertAll(current, set => EdgesOf(set, targetsOfNode));
        _potentials = new int[current.Length];
        _isVisited = new bool[current.Length];
    }

    /// <param name="current">The replicas of each partition.</param>
    /// <param name="sets">As many sets as there are partitions, all of the same size.</param>
    /// <returns>The same sets, ordered by their partitions.</returns>
    public static int[][] Solve(int[][] current, int[][] sets) =>
        new SetAssignment(current, sets).Match(weightMax: sets[0].Length + 1);

    private static (Target Target, int Weight)[] EdgesOf(int[] set, Dictionary<int, Target[]> targetsOfNode)
    {
        List<Target> reached = [];
        foreach (int node in set)
        {
            foreach (Target target in targetsOfNode.GetValueOrDefault(node, []))
            {
                if (target.CommonNodes++ == 0)
                    reached.Add(target);
            }
        }
        var edges = new (Target, int)[reached.Count];
        for (int index = 0; index < edges.Length; index++)
        {
            Target target = reached[index];
            edges[index] = (target, target.CommonNodes + (target.Nodes.SequenceEqual(set) ? 1 : 0));
            target.CommonNodes = 0;
        }
        return edges;
    }

    private int[][] Match(int weightMax)
    {
        List<int> unmatched = [.. Enumerable.Range(0, _edges.Length)];
        Array.Fill(_potentials, weightMax);
        for (int phase = 0; phase < weightMax; phase++)
        {
            do
            {
                Array.Clear(_isVisited);
                foreach (Target target in _targets)
                {
                    target.IsVisited = false;
                    target.Tried = 0;
                }
            }
            while (unmatched.RemoveAll(TryAugment) > 0);
            for (int partition = 0; partition < _potentials.Length; partition++)
                _potentials[partition] -= _isVisited[partition] ? 1 : 0;
            foreach (Target target in _targets)
                target.Potential += target.IsVisited ? 1 : 0;
        }

        var rest = new Queue<int>(unmatched);
        var assigned = new int[_edges.Length][];
        foreach (Target target in _targets)
        {
            while (target.HasRoom)
                target.Partitions.Add(rest.Dequeue());
            foreach (int partition in target.Partitions)
                assigned[partition] = target.Nodes;
        }
        return assigned;
    }

    /// <summary>Finds a set for the partition along tight edges, reassigning other partitions if needed.</summary>
    private bool TryAugment(int partition)
    {
        _isVisited[partition] = true;
        foreach ((Target target, int weight) in _edges[partition])
        {
            if (!target.IsVisited && _potentials[partition] + target.Potential == weight && TryAdd(target, partition))
                return true;
        }
        return false;
    }

    private bool TryAdd(Target target, int partition)
    {
        if (target.HasRoom)
        {
            target.Partitions.Add(partition);
            return true;
        }
        target.IsVisited = true;
        while (target.Tried < target.Partitions.Count)
        {
            int index = target.Tried++;
            if (!TryAugment(target.Partitions[index]))
                continue;
            target.Partitions[index] = partition;
            target.IsVisited = false; // more paths may lead through its other partitions
            return true;
        }
        return false;
    }

    private sealed class Target(int[] nodes, int capacity)
    {
        public int[] Nodes => nodes;

        public List<int> Partitions { get; } = [];

        public bool HasRoom => Partitions.Count < capacity;

        /// <summary>A counter for <see cref="EdgesOf"/>, which is 0 between its calls.</summary>
        public int CommonNodes { get; set; }

        public int Potential { get; set; }

        public bool IsVisited { get; set; }

        /// <summary>How many of its partitions the current pass has tried to reassign.</summary>
        public int Tried { get; set; }
    }
}
