using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// Validates the B+ trees of a large value that came from a client: the main tree of elements, and the side tree with a
/// sorted set's name index or a stream's consumer groups. Every leaf must have whole elements, and every node the
/// level, totals and first key that its parent claims. An <see cref="IContentAudit"/> checks the elements themselves.
/// </summary>
/// <remarks>
/// The walk is depth first, and each step reads neighbors of one level. The leaves therefore arrive in order, and the
/// memory that the walk needs depends only on the height of the tree.
/// </remarks>
public sealed class TreeAudit
{
    /// <summary>
    /// Twice the height of a binary tree with the maximum number of elements, so an accepted tree can still grow.
    /// </summary>
    private const int LevelMax = 64;

    /// <summary>
    /// Limits the stack of unread nodes. A tree that Torc has built needs a few thousand for each level.
    /// </summary>
    private const int UnreadNodesMax = 1 << 16;

    private readonly Stack<Claim> _unread = [];
    private readonly List<Claim> _requested = [];
    private readonly RowKind _kind;
    private readonly IContentAudit? _content;
    private readonly int _nodeBytesMax;

    /// <param name="row">A result of <see cref="ReadManifest"/>.</param>
    /// <param name="content">Null if any elements are valid, as in a list.</param>
    /// <param name="nodeBytesMax">No branch may refer to a longer node.</param>
    public TreeAudit(LargeRow row, IContentAudit? content, int nodeBytesMax)
    {
        _kind = row.Kind;
        _content = content;
        _nodeBytesMax = nodeBytesMax;
        TreeRoots roots = row.Manifest!.Trees!;
        if (!roots.Side.IsEmpty)
            _unread.Push(new Claim(roots.Side, IsSide: true, FirstKey: null));
        if (!roots.Main.IsEmpty)
            _unread.Push(new Claim(roots.Main, IsSide: false, FirstKey: null));
    }

    /// <summary>
    /// The properties that a parent claims for a subtree. For a root, the first key and the entry count are unknown.
    /// </summary>
    private readonly record struct Claim(TreeRoot Subtree, bool IsSide, TreeKey? FirstKey, int Entries = 0)
    {
        public int Level => Subtree.Node.Level;
    }

    /// <summary>
    /// Decodes a manifest, which holds the value's header and the roots of its trees. Returns null if it has a journal
    /// of changes that are not in the trees, or if its header does not match its roots.
    /// </summary>
    public static LargeRow? ReadManifest(ReadOnlySpan<byte> encoded)
    {
        try
        {
            // Any valid version works here, because it is not part of the manifest's bytes.
            return ChunkManifest.IsManifest(encoded) && LargeRow.FromManifest(new Version(1, 0), encoded) is { } row && IsWellFormed(row)
                ? row
                : null;
        }
        catch (InvariantException)
        {
            return null; // a stream's header is malformed
        }
    }

    /// <summary>The nodes to pass to <see cref="TryAccept"/> next. There are none when the audit has passed.</summary>
    public ChunkId[] Next(int countMax, int bytesMax)
    {
        _requested.Clear();
        long bytes = 0;
        while (_requested.Count < countMax && bytes < bytesMax && _unread.TryPeek(out Claim next)
            && (_requested.Count == 0 || next.Level == _requested[0].Level))
        {
            _requested.Add(_unread.Pop());
            bytes += next.Subtree.Node.Id.Length;
        }
        return [.. _requested.Select(static claim => claim.Subtree.Node.Id)];
    }

    /// <summary>
    /// Validates the nodes that <see cref="Next"/> requested. It may run on any thread, but not concurrently.
    /// </summary>
    public bool TryAccept(IReadOnlyList<byte[]> nodes)
    {
        try
        {
            for (int step = 0; step < _requested.Count; step++)
            {
                // Branches go from right to left, so that the leftmost child ends up on top of the stack.
                int index = _requested[0].Level == 0 ? step : _requested.Count - 1 - step;
                if (!IsAsClaimed(_requested[index], nodes[index]))
                    return false;
            }
            return _unread.Count > 0 || _content is null || _content.TryEnd();
        }
        catch (Exception malformed) when (malformed is InvariantException or PageFaultException)
        {
            return false; // the decoders throw these if their bytes end too early
        }
    }

    private static bool IsWellFormed(LargeRow row)
    {
        if (row.Manifest is not { Trees: { } roots, JournalBytes: 0, SkippedJournalBytes: 0, Checkpoint: [] } manifest
            || !row.Header.SequenceEqual(manifest.Header) || row.NeedsNameOrder || !IsWellFormed(roots.Main) || !IsWellFormed(roots.Side))
            return false;
        if (row.Kind == RowKind.Stream)
            return new StreamHeader(row.Header).BlocksLength == roots.Main.Length && !roots.Side.IsEmpty;
        return row.Count > 0 && HasHeaderFor(row, roots.Main.Count) && row.ContentLength == roots.Main.Length
            && roots.Side.IsEmpty == (row.Kind != RowKind.SortedSet);
    }

    private static bool IsWellFormed(TreeRoot root) =>
        root.IsEmpty ? root == default : root.Node is { Id.Length: > 0, Level: <= LevelMax };

    /// <summary>
    /// Whether the header declares this element count. Compares all bits, because <see cref="LargeRow.Count"/> ignores
    /// the high ones.
    /// </summary>
    private static bool HasHeaderFor(LargeRow row, int count)
    {
        ReadOnlySpan<byte> header = row.Header;
        if (row.Kind == RowKind.Hash && HashHeader.Read(header) is { IsIndexed: true } indexed)
            return indexed.Elements == count;
        ulong flag = NameOrder.AppliesTo(row.Kind) ? NameOrder.HeaderFlag : 0;
        return Varint.TryRead(ref header, out ulong number) && count > 0 && number == (((ulong)count << 1) | flag);
    }

    private bool IsAsClaimed(Claim claim, byte[] node)
    {
        if (node.Length <= NodeCodec.HeaderBytes || NodeCodec.LevelOf(node) != claim.Level)
            return false;
        NodeRef total = claim.Level == 0 ? AcceptLeaf(claim, node) : Descend(claim, node);
        TreeRoot claimed = claim.Subtree;
        return total.Count > 0 && total.Length == claimed.Length && total.Count == claimed.Count
            && total.HashSum == claimed.HashSum && (claim.FirstKey is null || claim.FirstKey == total.Key)
            && (uint)claim.Entries <= (uint)total.StreamEntryCount;
    }

    /// <summary>Returns the leaf's totals, which are zero if its content is refused.</summary>
    private NodeRef AcceptLeaf(Claim claim, byte[] leaf)
    {
        ReadOnlyMemory<byte> packed = leaf.AsMemory(NodeCodec.HeaderBytes);
        TreeLayout layout = claim.IsSide ? TreeLayout.SideOf(_kind) : TreeLayout.MainOf(_kind);
        NodeRef total = layout.Summarize(packed.Span);
        return _content is null || _content.TryAccept(packed, claim.IsSide) ? total : default;
    }

    /// <summary>Returns the branch's totals, which are zero if it is malformed.</summary>
    private NodeRef Descend(Claim claim, byte[] branch)
    {
        int count = NodeCodec.ChildCountOf(branch);
        if (count == 0 || count > UnreadNodesMax - _unread.Count)
            return default;
        var children = new NodeRef[count];
        NodeCodec.ReadBranch(branch, children);
        long elements = 0; // lists may repeat a subtree, so a few nodes can overflow a count of 32 bits
        foreach (NodeRef child in Enumerable.Reverse(children))
        {
            if (child.Id.Length <= 0 || child.Id.Length > _nodeBytesMax)
                return default;
            elements += child.Count;
            var address = new NodeAddress(child.Id, claim.Level - 1);
            var subtree = new TreeRoot(address, child.Length, child.Count, child.HashSum);
            _unread.Push(new Claim(subtree, claim.IsSide, child.Key, child.StreamEntryCount));
        }
        return elements == claim.Subtree.Count ? NodeCodec.Summarize(children) : default;
    }
}
