namespace Torc.Core.Repair;

/// <summary>
/// A summary of the rows that a replica has in one keyspace of one partition. Leaf k is the XOR of the row hashes of
/// all keys whose hash has the bit prefix k. Changing a row therefore costs two XORs in one leaf, regardless of where
/// the write came from.
/// <code>
///  level 0                root                     a node is the XOR of its leaves
///  level 1     n0      n1     …      n15           hash bits 63..60
///  level 2   n0 … n15                              hash bits 63..56
///  …         leaves: level Depth
/// </code>
/// </summary>
/// <remarks>
/// Inner nodes are not stored. A node covers a contiguous run of leaves, which are XORed when a peer requests the node,
/// and that is rare compared to writes. Because a node is the XOR of its rows rather than a hash of its children, trees
/// of different depths agree on every level that they share, so each replica can choose its depth from its own row
/// count.
/// </remarks>
public sealed class MerkleTree
{
    public const int FanOut = 16;
    public const int DepthMin = 1;
    public const int DepthMax = 5;

    /// <summary>Above this many rows per leaf, a deeper tree is built, so that a leaf's listing stays small.</summary>
    public const int RowsPerLeafMax = 64;

    private const int BitsPerLevel = 4;
    private const int HashBits = 64;

    private readonly ulong[] _leaves;
    private readonly int _shift;
    private ulong _root;

    public MerkleTree(int depth)
    {
        Check.That(depth is >= DepthMin and <= DepthMax);
        Depth = depth;
        _shift = HashBits - depth * BitsPerLevel;
        _leaves = new ulong[NodesAt(depth)];
    }

    public int Depth { get; }

    /// <summary>The root hash, which is 0 for a tree without rows.</summary>
    public ulong Root => _root;

    /// <summary>Records a row update. <paramref name="change"/> is the XOR of the old and new row hashes.</summary>
    public void Change(ulong keyHash, ulong change)
    {
        _root ^= change;
        _leaves[keyHash >> _shift] ^= change;
    }

    /// <summary>Computes the hash of a node. The level must not exceed <see cref="Depth"/>.</summary>
    public ulong NodeAt(int level, int index)
    {
        Check.That(level >= 0 && level <= Depth && index >= 0 && index < NodesAt(level));
        int leaves = 1 << (Depth - level) * BitsPerLevel;
        ulong node = 0;
        foreach (ulong leaf in _leaves.AsSpan(index * leaves, leaves))
            node ^= leaf;
        return node;
    }

    public static int NodesAt(int level) => 1 << level * BitsPerLevel;

    /// <summary>
    /// Returns the first key hash that a node covers. For an index past the last node it returns 0, which
    /// <see cref="HashRange"/> treats as the end of the hash space.
    /// </summary>
    public static ulong FirstHash(int level, int index) =>
        index >= NodesAt(level) || level == 0 ? 0 : (ulong)index << HashBits - level * BitsPerLevel;

    /// <summary>
    /// Returns the smallest depth, up to the maximum, at which leaves average at most <see cref="RowsPerLeafMax"/>
    /// rows.
    /// </summary>
    public static int DepthFor(long rows)
    {
        int depth = DepthMin;
        while (depth < DepthMax && rows > (long)NodesAt(depth) * RowsPerLeafMax)
            depth++;
        return depth;
    }
}
