namespace Torc.Core.Repair;

/// <summary>Provides the current Merkle trees of the local replica of one partition.</summary>
public interface IOwnTrees
{
    /// <summary>
    /// Gets the tree of a keyspace, or null if the keyspace has no rows. Returns false if it has rows but no tree is
    /// available yet.
    /// </summary>
    bool TryGetTree(byte keyspace, out MerkleTree? tree);
}
