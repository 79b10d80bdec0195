using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Large;
using Torc.Core.Cells.Streams;

namespace Torc.Core.Cells.Trees;

/// <summary>
/// Checks trees that came from a client, depth first: every leaf has whole elements, and every node has the level and
/// the totals that its parent claims. It checks neither the order of the elements nor what is inside them.
/// </summary>
public sealed class TreeAudit
{
    private readonly Stack<Claim> _unread = [];
    private readonly List<Claim> _asked = [];

    public TreeAudit(RowKind kind, TreeRoots roots)
    {
        if (!roots.Side.IsEmpty)
            _unread.Push(new Claim(TreeLayout.SideOf(kind), roots.Side));
        if (!roots.Main.IsEmpty)
            _unread.Push(new Claim(TreeLayout.MainOf(kind), roots.Main));
    }

    private readonly record struct Claim(TreeLayout Layout, TreeRoot Subtree);

    /// <summary>Reads the stub of a paged row without a journal. Null unless its header fits its roots.</summary>
    public static LargeRow? ReadStub(ReadOnlySpan<byte> stub)
    {
        try
        {
            return ChunkManifest.IsStub(stub) && LargeRow.OfStub(new Version(1, 0), stub) is { } row && Fits(row)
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
        _asked.Clear();
        for (long bytes = 0; _asked.Count < countMax && bytes < bytesMax && _unread.TryPop(out Claim claim);)
        {
            _asked.Add(claim);
            bytes += claim.Subtree.Node.Id.Length;
        }
        return [.. _asked.Select(static claim => claim.Subtree.Node.Id)];
    }

    /// <summary>Any one thread may call it.</summary>
    public bool TryAccept(IEnumerable<byte[]> nodes) => _asked.Zip(nodes, IsAsClaimed).All(static isRight => isRight);

    private static bool Fits(LargeRow row)
    {
        if (row.Parts is not { Trees: { } roots, JournalBytes: 0, Skipped: 0, Checkpoint: [] } parts
            || !row.Header.SequenceEqual(parts.Header) || row.NeedsNameOrder || !Fits(roots.Main) || !Fits(roots.Side))
            return false;
        if (row.Kind == RowKind.Stream)
            return new StreamHeader(row.Header).BlocksLength == roots.Main.Length && !roots.Side.IsEmpty;
        return row.Count > 0 && row.Count == roots.Main.Count && row.ContentLength == roots.Main.Length
            && roots.Side.IsEmpty == (row.Kind != RowKind.SortedSet);
    }

    private static bool Fits(TreeRoot root) => root.IsEmpty ? root.Count == 0 : root.Node.Id.Length > 0;

    private bool IsAsClaimed(Claim claim, byte[] node)
    {
        TreeRoot claimed = claim.Subtree;
        if (node.Length <= NodeCodec.HeaderBytes || node[0] != claimed.Node.Level)
            return false;
        NodeRef total = node[0] == 0 ? Measure(claim.Layout, node) : Descend(claim.Layout, node);
        return total.Count > 0 && total.Length == claimed.Length && total.Count == claimed.Count
            && total.Sum == claimed.Sum;
    }

    private static NodeRef Measure(TreeLayout layout, byte[] leaf)
    {
        try
        {
            (int count, ulong sum) = layout.Measure(leaf.AsSpan(NodeCodec.HeaderBytes));
            return new NodeRef { Length = leaf.Length - NodeCodec.HeaderBytes, Count = count, Sum = sum };
        }
        catch (PageFaultException)
        {
            return default;
        }
    }

    private NodeRef Descend(TreeLayout layout, byte[] branch)
    {
        var children = new NodeRef[NodeCodec.ChildCountOf(branch)];
        NodeCodec.ReadBranch(branch, children);
        if (children.Length == 0 || Array.Exists(children, static child => child.Id.Length <= 0))
            return default;
        foreach (NodeRef child in Enumerable.Reverse(children))
        {
            var address = new NodeAddress(child.Id, branch[0] - 1);
            _unread.Push(new Claim(layout, new TreeRoot(address, child.Length, child.Count, child.Sum)));
        }
        return NodeCodec.Summarize(children);
    }
}
