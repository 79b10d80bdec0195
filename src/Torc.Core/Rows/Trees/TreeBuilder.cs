using System.Runtime.InteropServices;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// Builds the stored nodes of a tree from elements in order, and keeps only the rightmost path in memory.
/// </summary>
/// <param name="layout">The tree's layout.</param>
/// <param name="shape">The sizes of its nodes.</param>
/// <param name="store">Receives each node, children before their parents.</param>
internal sealed class TreeBuilder(TreeLayout layout, TreeShape shape, Action<ChunkId, byte[]> store)
{
    private readonly List<byte> _leaf = [];
    private readonly List<List<NodeRef>> _levels = [];

    public void Add(ReadOnlySpan<byte> packed)
    {
        PackedElement element = default;
        while (layout.MoveNext(ref element, packed))
        {
            _leaf.AddRange(packed[element.Start..element.End]);
            while (_leaf.Count > layout.LeafBytesMax(shape)
                && layout.SplitPoint(CollectionsMarshal.AsSpan(_leaf)) is > 0 and int split)
                EndLeaf(split);
        }
        Check.That(element.End == packed.Length);
    }

    public TreeRoot End()
    {
        if (_leaf.Count > 0)
            EndLeaf(_leaf.Count);
        for (int level = 0; level < _levels.Count; level++)
        {
            if (level == _levels.Count - 1 && _levels[level] is [NodeRef root])
                return new TreeRoot(new NodeAddress(root.Id, level), root.Length, root.Count, root.HashSum);
            if (_levels[level].Count > 0)
                EndBranch(level);
        }
        return default;
    }

    private void EndLeaf(int length)
    {
        ReadOnlySpan<byte> packed = CollectionsMarshal.AsSpan(_leaf)[..length];
        // A stored node begins with its level, which is 0 for a leaf.
        Store(level: 0, layout.Summarize(packed), [0, .. packed]);
        _leaf.RemoveRange(0, length);
    }

    private void EndBranch(int childLevel)
    {
        NodeRef[] children = [.. _levels[childLevel]];
        _levels[childLevel].Clear();
        using var branch = new ByteWriter();
        NodeCodec.WriteBranch(branch, childLevel + 1, children);
        Store(childLevel + 1, NodeCodec.Summarize(children), branch.Written.ToArray());
    }

    private void Store(int level, NodeRef node, byte[] bytes)
    {
        node.StoredId = ChunkId.Of(bytes);
        store(node.StoredId, bytes);
        if (level == _levels.Count)
            _levels.Add([]);
        _levels[level].Add(node);
        if (_levels[level].Count == shape.ChildrenMax - (shape.ChildrenMax / 4)) // leaves room for splits
            EndBranch(level);
    }
}
