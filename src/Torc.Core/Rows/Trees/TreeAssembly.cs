using Torc.Core.Rows.Chunks;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// Builds the trees of a new collection from elements that arrive in the order of each tree, so that the collection is
/// never in memory as a whole. It may run on any thread, but is not thread-safe.
/// </summary>
public sealed class TreeAssembly
{
    private readonly TreeBuilder _main, _side;

    public TreeAssembly(RowKind kind, TreeShape shape)
    {
        _main = new TreeBuilder(TreeLayout.MainOf(kind), shape, (id, bytes) => Nodes.Enqueue((id, bytes)));
        _side = new TreeBuilder(TreeLayout.SideOf(kind), shape, (id, bytes) => Nodes.Enqueue((id, bytes)));
    }

    /// <summary>The finished nodes, which the caller takes and stores.</summary>
    public Queue<(ChunkId Id, byte[] Bytes)> Nodes { get; } = new();

    public void AddElements(ReadOnlySpan<byte> packed) => _main.Add(packed);

    /// <summary>Adds members of a sorted set to its name index.</summary>
    public void AddNames(ReadOnlySpan<byte> packed) => _side.Add(packed);

    public TreeRoots End() => new(_main.End(), _side.End());
}
