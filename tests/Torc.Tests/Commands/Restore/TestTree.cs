using Torc.Base;
using Torc.Commands.Restore;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;

namespace Torc.Tests.Commands.Restore;

/// <summary>
/// The B-tree of a large collection, which a test builds node by node. Each branch correctly records the element count,
/// length and first key of its children, even if the elements themselves are invalid.
/// </summary>
internal sealed record TestTree(NodeRef Top, int Level, byte[][] Nodes)
{
    public TreeRoot Root => new(new NodeAddress(Top.Id, Level), Top.Length, Top.Count, Top.HashSum);

    /// <summary>Builds a single leaf, or a branch over several leaves.</summary>
    public static TestTree Of(TreeLayout layout, params byte[][] leaves) =>
        leaves is [byte[] only] ? Leaf(layout, only) : Branch([.. leaves.Select(leaf => Leaf(layout, leaf))]);

    public static TestTree Branch(params TestTree[] children)
    {
        NodeRef[] references = [.. children.Select(static child => child.Top)];
        int level = children[0].Level + 1;
        using var branch = new ByteWriter();
        NodeCodec.WriteBranch(branch, level, references);
        byte[] node = branch.Written.ToArray();
        NodeRef top = NodeCodec.Summarize(references) with { StoredId = ChunkId.Of(node) };
        return new TestTree(top, level, [node, .. children.SelectMany(static child => child.Nodes).Distinct()]);
    }

    private static TestTree Leaf(TreeLayout layout, byte[] packed)
    {
        byte[] node = [0, .. packed];
        return new TestTree(layout.Summarize(packed) with { StoredId = ChunkId.Of(node) }, 0, [node]);
    }
}

/// <summary>
/// A value made of test trees, which provides the arguments of TORC.RESTORE NODES and TORC.RESTORE PAGED. The main tree
/// holds the elements. The side tree holds a sorted set's index by name, or a stream's consumer groups.
/// </summary>
internal sealed record TestValue(RowKind Kind, byte[] Header, long ContentLength, TestTree Main, TestTree? Side)
{
    public IEnumerable<byte[]> Nodes => Main.Nodes.Concat(Side?.Nodes ?? []);

    /// <summary>Builds any collection other than a stream, with a header that matches its main tree.</summary>
    public static TestValue Of(RowKind kind, TestTree main, TestTree? side = null)
    {
        using var header = new ByteWriter();
        ElementWriter.WriteHeader(header, main.Top.Count);
        return new TestValue(kind, NameOrder.WithFlag(kind, header.Written), main.Top.Length, main, side);
    }

    public byte[] Manifest() =>
        ValueTrees.ManifestOf(Kind, Header, new TreeRoots(Main.Root, Side?.Root ?? default), ContentLength);
}
