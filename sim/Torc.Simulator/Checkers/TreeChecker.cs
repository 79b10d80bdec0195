namespace Torc.Simulator.Checkers;

/// <summary>
/// The root hash of a replica's Merkle tree, and the hash recomputed from its rows (<c>OfRows</c>). The latter is valid
/// only if all rows could be read (<c>WereRead</c>).
/// </summary>
public readonly record struct ReplicaTree(int Node, int Partition, byte Keyspace, bool IsBuilt, ulong Root, ulong OfRows, bool WereRead = true);

/// <summary>
/// Checks that each Merkle tree matches the stored rows (invariant 7), and that all replicas have the same root after
/// the faults are healed (invariant 10). Trees that have not been built yet are skipped.
/// </summary>
public static class TreeChecker
{
    public static IEnumerable<Violation> Check(IEnumerable<ReplicaTree> trees)
    {
        var first = new Dictionary<(int Partition, byte Keyspace), ReplicaTree>();
        foreach (ReplicaTree tree in trees.Where(tree => tree.IsBuilt))
        {
            string where = $"partition {tree.Partition} keyspace {tree.Keyspace}";
            if (tree.Root != tree.OfRows)
                yield return new Violation(7, $"the tree of {where} on node {tree.Node} is {tree.Root:x16}, but its rows hash to {tree.OfRows:x16}");
            if (first.TryAdd((tree.Partition, tree.Keyspace), tree))
                continue;
            ReplicaTree other = first[(tree.Partition, tree.Keyspace)];
            if (other.Root != tree.Root)
                yield return new Violation(10, $"roots of {where} differ: node {other.Node} {other.Root:x16}, node {tree.Node} {tree.Root:x16}");
        }
    }
}
