using Torc.Core.Cells.Chunks;

namespace Torc.Core.Cells.Trees;

/// <summary>
/// The stored form of a tree's nodes. Like any chunk, a node is named by the hash of these bytes.
/// <code>
///  leaf     0 | whole elements, packed as in the row
///  branch   level u8 | child ...
///  child    id 20 | bytes i64 | elements i32 | sum of the elements' hashes u64 | key of the first element 16
/// </code>
/// </summary>
public static class NodeCodec
{
    internal const int HeaderBytes = 1;

    private const int ChildBytes = ChunkId.Bytes + sizeof(long) + sizeof(int) + (3 * sizeof(ulong));

    /// <summary>Returns the children of a stored node, which are none for a leaf.</summary>
    public static NodeAddress[] ChildrenOf(ReadOnlySpan<byte> node)
    {
        var children = new NodeAddress[ChildCountOf(node)];
        for (int index = 0; index < children.Length; index++)
            children[index] = new NodeAddress(ChunkId.Read(node[(HeaderBytes + (index * ChildBytes))..]), node[0] - 1);
        return children;
    }

    internal static int ChildCountOf(ReadOnlySpan<byte> node) =>
        node[0] == 0 ? 0 : (node.Length - HeaderBytes) / ChildBytes;

    internal static void ReadBranch(ReadOnlySpan<byte> node, Span<NodeRef> children)
    {
        var from = new ByteReader(node[HeaderBytes..]);
        foreach (ref NodeRef child in children)
        {
            child.UnreadId = ChunkId.Read(from.Take(ChunkId.Bytes));
            child.Length = from.ReadInt64();
            child.Count = (int)from.ReadUInt32();
            child.Sum = from.ReadUInt64();
            child.Key = new TreeKey(from.ReadUInt64(), from.ReadUInt64());
        }
    }

    internal static void WriteBranch(ByteWriter to, int level, ReadOnlySpan<NodeRef> children)
    {
        to.WriteByte((byte)level);
        foreach (ref readonly NodeRef child in children)
        {
            Check.That(child.Id.Length > 0);
            child.Id.Write(to);
            to.WriteInt64(child.Length);
            to.WriteUInt32((uint)child.Count);
            to.WriteUInt64(child.Sum);
            to.WriteUInt64(child.Key.High);
            to.WriteUInt64(child.Key.Low);
        }
    }

    /// <summary>The totals and the first key of a branch's children.</summary>
    internal static NodeRef Summarize(ReadOnlySpan<NodeRef> children)
    {
        var total = new NodeRef { Key = children[0].Key };
        foreach (ref readonly NodeRef child in children)
        {
            total.Length += child.Length;
            total.Count += child.Count;
            total.Sum += child.Sum;
        }
        return total;
    }
}
