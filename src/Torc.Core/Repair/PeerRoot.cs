namespace Torc.Core.Repair;

/// <summary>
/// The Merkle root that a replica reports for one keyspace of a partition. The encoded list omits keyspaces without
/// rows. Field sizes are in bytes, and a depth of 0 means that the tree is not built.
/// <code>
/// +------------+----------------------+--------+
/// | keyspace 1 | depth 1, 0: no tree  | root 8 |   each keyspace with rows
/// +------------+----------------------+--------+
/// </code>
/// </summary>
public readonly record struct PeerRoot(bool IsEmpty, int Depth, ulong Hash)
{
    public bool IsBuilt => Depth > 0;

    /// <summary>Appends one root. A null tree means that the keyspace has rows, but its tree is not built.</summary>
    public static void Write(ByteWriter to, byte keyspace, MerkleTree? tree)
    {
        to.WriteByte(keyspace);
        to.WriteByte((byte)(tree?.Depth ?? 0));
        to.WriteUInt64(tree?.Root ?? 0);
    }

    /// <summary>
    /// Decodes one root for each of the given keyspaces. Returns false if the input is malformed or names another
    /// keyspace.
    /// </summary>
    public static bool TryReadAll(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> keyspaces, Span<PeerRoot> roots)
    {
        roots.Fill(new PeerRoot(IsEmpty: true, 0, 0));
        var reader = new ByteReader(bytes);
        while (reader.Remaining > 0)
        {
            int index = keyspaces.IndexOf(reader.ReadByte());
            byte depth = reader.ReadByte();
            ulong hash = reader.ReadUInt64();
            if (reader.Failed || index < 0 || depth > MerkleTree.DepthMax)
                return false;
            // The root is 0 if a FLUSHDB has deleted all the rows that are still stored.
            roots[index] = new PeerRoot(IsEmpty: depth > 0 && hash == 0, depth, hash);
        }
        return true;
    }
}
