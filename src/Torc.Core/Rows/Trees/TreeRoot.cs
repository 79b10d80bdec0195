using Torc.Core.Rows.Chunks;

namespace Torc.Core.Rows.Trees;

/// <summary>A stored node, and its height above the leaves.</summary>
public readonly record struct NodeAddress(ChunkId Id, int Level);

/// <summary>A stored tree and its totals. The default is the empty tree, which has no nodes.</summary>
/// <param name="Node">The root node.</param>
/// <param name="Length">The bytes of all elements.</param>
/// <param name="Count">The number of elements.</param>
/// <param name="HashSum">The sum of the elements' hashes.</param>
public readonly record struct TreeRoot(NodeAddress Node, long Length, int Count, ulong HashSum)
{
    public const int Bytes = 1 + ChunkId.Bytes + sizeof(long) + sizeof(int) + sizeof(ulong);

    public bool IsEmpty => Length == 0;

    internal static TreeRoot Read(ref ByteReader from)
    {
        int level = from.ReadByte();
        ReadOnlySpan<byte> id = from.Take(ChunkId.Bytes);
        var node = new NodeAddress(from.Failed ? default : ChunkId.Read(id), level);
        return new TreeRoot(node, from.ReadInt64(), (int)from.ReadUInt32(), from.ReadUInt64());
    }

    internal void Write(ByteWriter to)
    {
        to.WriteByte((byte)Node.Level);
        Node.Id.Write(to);
        to.WriteInt64(Length);
        to.WriteUInt32((uint)Count);
        to.WriteUInt64(HashSum);
    }
}

/// <summary>The B+ trees of a collection that is loaded from disk on demand.</summary>
/// <param name="Main">The elements, or a stream's blocks.</param>
/// <param name="Side">A sorted set's members in the order of their names, or a stream's consumer groups.</param>
public sealed record TreeRoots(TreeRoot Main, TreeRoot Side)
{
    public long Length => Main.Length + Side.Length;

    public IEnumerable<NodeAddress> Nodes =>
        new[] { Main, Side }.Where(static root => !root.IsEmpty).Select(static root => root.Node);

    /// <summary>Returns null unless the bytes have the length that <see cref="ToArray"/> gives.</summary>
    public static TreeRoots? Read(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        return bytes.Length == 2 * TreeRoot.Bytes ? new(TreeRoot.Read(ref from), TreeRoot.Read(ref from)) : null;
    }

    public byte[] ToArray()
    {
        using var bytes = new ByteWriter();
        Main.Write(bytes);
        Side.Write(bytes);
        return bytes.Written.ToArray();
    }
}

/// <summary>
/// The sizes at which tree nodes are split. Replicas need not agree on them, because readers accept any size.
/// </summary>
/// <param name="LeafBytesMax">
/// The leaf size for elements that are looked up by name. Other leaves are three times as large.
/// </param>
/// <param name="ChildrenMax">The maximum number of children of a branch, which must be at least 4.</param>
public readonly record struct TreeShape(int LeafBytesMax, int ChildrenMax)
{
    public int SequentialLeafBytesMax => 3 * LeafBytesMax;
}
