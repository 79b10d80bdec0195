using Torc.Core.Rows.Chunks;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// Reads and copies nodes for the trees of one value. Trees are copied on write: starting a new generation freezes all
/// dirty nodes, which gives a checkpoint its snapshot and a transaction its undo.
/// </summary>
internal sealed class TreeNodes(NodeCache cache, INodeSource source)
{
    private TreeNode? _lastLeaf;

    public NodeCache Cache => cache;

    public int Generation { get; set; } = 1;

    /// <summary>
    /// The memory of the nodes that were created since the last checkpoint began, including those no longer in a tree.
    /// </summary>
    public long DirtyBytes { get; set; }

    /// <summary>
    /// Whether the changes are a transaction's and will be undone, so the nodes that they replace are still needed.
    /// </summary>
    public bool IsDraft { get; set; }

    /// <summary>Returns a subtree's top node, and reads it if necessary.</summary>
    /// <param name="subtree">The reference, which will point to the node.</param>
    /// <param name="following">The siblings to read ahead.</param>
    public TreeNode Get(ref NodeRef subtree, ReadOnlySpan<NodeRef> following = default)
    {
        if (subtree.Node is not { IsEvicted: false } node)
        {
            ChunkId id = subtree.Id;
            node = cache.Find(id) ?? Read(id, following);
            subtree.Node = node;
        }
        // Limit the size of the running command's reply at each leaf. Do so even if the leaf was just visited, because
        // identical leaves share one node.
        if (node.Level == 0)
            cache.CheckReplyMemory();
        if (node == _lastLeaf)
            return node;
        node.IsReferenced = true;
        if (node.Level == 0)
        {
            _lastLeaf = node;
            cache.Hits++;
        }
        return node;
    }

    /// <summary>Returns a subtree's top node in a form that may be changed in place.</summary>
    public TreeNode GetWritable(ref NodeRef subtree)
    {
        TreeNode node = Get(ref subtree);
        if (node.IsDirty && node.Generation == Generation)
            return node;
        TreeNode copy = node.Level == 0 ? NewLeaf(node.Packed) : NewBranch(node.Level, node.ChildRefs);
        if (!node.IsDirty && !IsDraft)
            cache.Remove(node.Id);
        subtree.Node = copy;
        _lastLeaf = node == _lastLeaf ? copy : _lastLeaf;
        return copy;
    }

    public TreeNode NewLeaf(ReadOnlySpan<byte> packed) => TrackDirty(cache.NewLeaf(packed, spareBytes: 0));

    public TreeNode NewBranch(int level, ReadOnlySpan<NodeRef> children)
    {
        TreeNode branch = cache.NewBranch(level, children.Length);
        children.CopyTo(branch.Children);
        return TrackDirty(branch);
    }

    /// <summary>Replaces bytes of a writable leaf.</summary>
    public void Splice(TreeNode leaf, int at, int removed, ReadOnlySpan<byte> added)
    {
        int size = leaf.Size - removed + added.Length;
        ReadOnlySpan<byte> old = leaf.Packed;
        int spare = leaf.Bytes!.Length - NodeCodec.HeaderBytes - size;
        if (spare < 0 || spare > cache.Shape.LeafBytesMax / 4)
        {
            byte[] bytes = cache.RentBytes(size);
            old[..at].CopyTo(bytes.AsSpan(NodeCodec.HeaderBytes));
            DirtyBytes += bytes.Length - leaf.Bytes.Length;
            cache.Release(leaf);
            leaf.Bytes = bytes;
        }
        Span<byte> packed = leaf.Bytes.AsSpan(NodeCodec.HeaderBytes);
        old[(at + removed)..].CopyTo(packed[(at + added.Length)..]);
        added.CopyTo(packed[at..]);
        leaf.Size = size;
    }

    /// <summary>Replaces children of a writable branch.</summary>
    public void Splice(TreeNode branch, int at, int removed, ReadOnlySpan<NodeRef> added)
    {
        int size = branch.Size - removed + added.Length;
        Span<NodeRef> old = branch.ChildRefs;
        if (size > branch.Children!.Length)
        {
            NodeRef[] children = cache.RentChildren(size);
            old[..at].CopyTo(children);
            DirtyBytes += (children.Length - branch.Children.Length) * TreeNode.ChildBytes;
            cache.Release(branch);
            branch.Children = children;
        }
        old[(at + removed)..].CopyTo(branch.Children.AsSpan(at + added.Length));
        added.CopyTo(branch.Children.AsSpan(at));
        branch.Children.AsSpan(size, Math.Max(old.Length - size, 0)).Clear();
        branch.Size = size;
    }

    private TreeNode TrackDirty(TreeNode node)
    {
        node.Generation = Generation;
        DirtyBytes += node.MemoryBytes;
        return node;
    }

    private TreeNode Read(ChunkId id, ReadOnlySpan<NodeRef> following)
    {
        cache.CheckReplyMemory();
        PageFault fault = source.Read(id, !cache.Access.MayFault, out ReadOnlySpan<byte> stored);
        if (fault != PageFault.None)
            throw new PageFaultException(fault, fault == PageFault.Cold ? WithReadAhead(id, following) : [id]);
        TreeNode node = cache.Decode(id, stored);
        _lastLeaf = node.Level == 0 ? node : _lastLeaf;
        return node;
    }

    private ChunkId[] WithReadAhead(ChunkId id, ReadOnlySpan<NodeRef> following)
    {
        List<ChunkId> ids = [id];
        foreach (ref readonly NodeRef next in following[..Math.Min(following.Length, cache.Access.ReadAhead)])
        {
            if (next.Node is not { IsEvicted: false })
                ids.Add(next.Id);
        }
        return [.. ids];
    }
}
