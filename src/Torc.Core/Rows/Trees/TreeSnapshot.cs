using Torc.Core.Rows.Chunks;

namespace Torc.Core.Rows.Trees;

/// <summary>The nodes that a checkpoint has to store, children before their parents.</summary>
public interface INodeSequence
{
    ChunkId Id { get; }

    ReadOnlySpan<byte> Bytes { get; }

    /// <summary>Valid once <see cref="MoveNext"/> has returned false.</summary>
    TreeRoots Roots { get; }

    /// <summary>Goes to the next node. The caller must have stored the previous one.</summary>
    bool MoveNext();
}

/// <summary>
/// Enumerates the dirty nodes of a value's two B+ trees (the main tree and the secondary, or side, tree) as they were
/// frozen for a checkpoint. Each node becomes clean, and moves to the cache, when it has been stored.
/// </summary>
internal sealed class TreeSnapshot : INodeSequence
{
    private readonly PagedValue _value;
    private readonly (NodeRef Root, int Height) _main, _side;
    private readonly Stack<(TreeNode Node, int NextChild)> _path = new();
    private readonly ByteWriter _branch = ByteWriter.Small();
    private TreeNode? _current;

    public TreeSnapshot(PagedValue value)
    {
        _value = value;
        _main = value.Main.State;
        _side = value.Side.State;
        PushIfDirty(_side.Root);
        PushIfDirty(_main.Root);
    }

    public ChunkId Id { get; private set; }

    public ReadOnlySpan<byte> Bytes =>
        _current!.Level == 0 ? _current.Bytes.AsSpan(0, NodeCodec.HeaderBytes + _current.Size) : _branch.Written;

    public TreeRoots Roots => new(RootOf(_main), RootOf(_side));

    public bool MoveNext()
    {
        if (_current is not null)
        {
            _value.FrozenBytes = Math.Max(_value.FrozenBytes - _current.MemoryBytes, 0);
            _value.Cache.Adopt(_current, Id);
        }
        _current = NextWithCleanChildren();
        if (_current is null)
        {
            _value.FrozenBytes = 0;
            _branch.Dispose();
            return false;
        }
        _branch.Clear();
        if (_current.Level > 0)
            NodeCodec.WriteBranch(_branch, _current.Level, _current.ChildRefs);
        Id = ChunkId.Of(Bytes);
        return true;
    }

    private static TreeRoot RootOf((NodeRef Root, int Height) tree) =>
        new(new NodeAddress(tree.Root.Id, tree.Height), tree.Root.Length, tree.Root.Count, tree.Root.HashSum);

    private TreeNode? NextWithCleanChildren()
    {
        while (_path.TryPop(out (TreeNode Node, int NextChild) top))
        {
            if (top.Node.Level == 0 || top.NextChild == top.Node.Size)
                return top.Node;
            _path.Push((top.Node, top.NextChild + 1));
            PushIfDirty(top.Node.ChildRefs[top.NextChild]);
        }
        return null;
    }

    private void PushIfDirty(in NodeRef subtree)
    {
        if (subtree.Node is { IsDirty: true } node)
            _path.Push((node, 0));
    }
}
