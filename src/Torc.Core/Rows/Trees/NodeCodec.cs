using Torc.Core.Rows.Chunks;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// The stored form of the B+ tree nodes of a disk-backed collection. A node's ID is a hash of its bytes.
/// <code>
///  leaf     0 | whole elements, packed as in the row
///  branch   level u8 | child ...
///  child    ID (20 bytes) | length i64 | element count i32 | sum of element hashes u64 | first key (16 bytes)
/// </code>
/// A branch above the blocks of a stream adds 128 to its level, and each child ends with its entry count as an i32.
/// </summary>
public static class NodeCodec
{
    internal const int HeaderBytes = 1;

    private const int ChildBytes = ChunkId.Bytes + sizeof(long) + sizeof(int) + (3 * sizeof(ulong));
    private const int EntriesFlag = 128;

    /// <summary>Returns the children of a stored node, which are none for a leaf.</summary>
    public static NodeAddress[] ChildrenOf(ReadOnlySpan<byte> node)
    {
        var children = new NodeAddress[ChildCountOf(node)];
        for (int index = 0, at = HeaderBytes; index < children.Length; index++, at += ChildBytesOf(node))
            children[index] = new NodeAddress(ChunkId.Read(node[at..]), LevelOf(node) - 1);
        return children;
    }

    internal static int LevelOf(ReadOnlySpan<byte> node) => HasEntries(node) ? node[0] - EntriesFlag : node[0];

    internal static int ChildCountOf(ReadOnlySpan<byte> node) =>
        node[0] == 0 ? 0 : (node.Length - HeaderBytes) / ChildBytesOf(node);

    internal static void ReadBranch(ReadOnlySpan<byte> node, Span<NodeRef> children)
    {
        var from = new ByteReader(node[HeaderBytes..]);
        foreach (ref NodeRef child in children)
        {
            child.StoredId = ChunkId.Read(from.Take(ChunkId.Bytes));
            child.Length = from.ReadInt64();
            child.Count = (int)from.ReadUInt32();
            child.HashSum = from.ReadUInt64();
            child.Key = new TreeKey(from.ReadUInt64(), from.ReadUInt64());
            child.StreamEntryCount = HasEntries(node) ? (int)from.ReadUInt32() : 0;
        }
    }

    internal static void WriteBranch(ByteWriter to, int level, ReadOnlySpan<NodeRef> children)
    {
        bool hasEntries = Summarize(children).StreamEntryCount != 0;
        to.WriteByte((byte)(hasEntries ? level + EntriesFlag : level));
        foreach (ref readonly NodeRef child in children)
        {
            Check.That(child.Id.Length > 0);
            child.Id.Write(to);
            to.WriteInt64(child.Length);
            to.WriteUInt32((uint)child.Count);
            to.WriteUInt64(child.HashSum);
            to.WriteUInt64(child.Key.High);
            to.WriteUInt64(child.Key.Low);
            if (hasEntries)
                to.WriteUInt32((uint)child.StreamEntryCount);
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
            total.StreamEntryCount += child.StreamEntryCount;
            total.HashSum += child.HashSum;
        }
        return total;
    }

    private static bool HasEntries(ReadOnlySpan<byte> node) => node[0] > EntriesFlag;

    private static int ChildBytesOf(ReadOnlySpan<byte> node) =>
        HasEntries(node) ? ChildBytes + sizeof(int) : ChildBytes;
}
