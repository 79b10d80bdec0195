using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// Converts a snapshot of an in-memory value to on-disk B+ trees: the main tree of elements, and a side tree with a
/// sorted set's name index or a stream's consumer groups. It may run on any thread, but is not thread-safe.
/// </summary>
public sealed class TreeConversion : INodeSequence
{
    private const int PieceBytes = 64 << 10;

    private readonly Queue<(ChunkId Id, byte[] Bytes)> _built = new();
    private readonly IEnumerator<int> _steps;
    private (ChunkId Id, byte[] Bytes) _current;

    /// <param name="kind">The value's type.</param>
    /// <param name="snapshot">The value.</param>
    /// <param name="shape">The sizes of the nodes.</param>
    /// <param name="needsSorting">
    /// The value is a hash or a set that is not yet sorted by the hashes of its names (<see cref="NameOrder"/>).
    /// </param>
    public TreeConversion(RowKind kind, ContentSnapshot snapshot, TreeShape shape, bool needsSorting) =>
        _steps = Build(kind, snapshot.Pieces, shape, needsSorting).GetEnumerator();

    /// <summary>Converts a valid contiguous value, and sorts it if it is a hash or a set.</summary>
    public TreeConversion(RowKind kind, ReadOnlyMemory<byte> value, TreeShape shape) =>
        _steps = Build(kind, PiecesOf(kind, value), shape, needsSorting: false).GetEnumerator();

    public ChunkId Id => _current.Id;

    public ReadOnlySpan<byte> Bytes => _current.Bytes;

    public TreeRoots Roots { get; private set; } = new(default, default);

    /// <summary>Whether <see cref="MoveNext"/> has a node at hand, or would have to build one.</summary>
    public bool HasQueuedNode => _built.Count > 0;

    /// <summary>
    /// Builds nodes in advance until <paramref name="count"/> are queued. This is the expensive part.
    /// </summary>
    public void BuildAhead(int count)
    {
        while (_built.Count < count && _steps.MoveNext())
        {
        }
    }

    public bool MoveNext()
    {
        BuildAhead(1);
        return _built.TryDequeue(out _current);
    }

    private static List<ReadOnlyMemory<byte>> PiecesOf(RowKind kind, ReadOnlyMemory<byte> value)
    {
        ReadOnlyMemory<byte> content = value[ValuePatch.HeaderBytesOf(kind, value.Span)..];
        if (NameOrder.AppliesTo(kind))
            return [.. NameOrder.Sort(kind, [content])];
        int end = kind == RowKind.Stream ? (int)new StreamHeader(value.Span).BlocksLength : content.Length;
        List<ReadOnlyMemory<byte>> pieces = [];
        PackedElement element = default;
        for (int start = 0; TreeLayout.MainOf(kind).MoveNext(ref element, content.Span[..end]);)
        {
            if (element.End - start < PieceBytes && element.End < end)
                continue;
            pieces.Add(content[start..element.End]);
            start = element.End;
        }
        if (kind == RowKind.Stream)
            pieces.Add(content[end..]);
        return pieces;
    }

    private IEnumerable<int> Build(RowKind kind, List<ReadOnlyMemory<byte>> pieces, TreeShape shape, bool needsSorting)
    {
        var main = new TreeBuilder(TreeLayout.MainOf(kind), shape, (id, bytes) => _built.Enqueue((id, bytes)));
        var side = new TreeBuilder(TreeLayout.SideOf(kind), shape, (id, bytes) => _built.Enqueue((id, bytes)));
        IEnumerable<ReadOnlyMemory<byte>> elements =
            kind == RowKind.Stream ? pieces.SkipLast(1) : needsSorting ? NameOrder.Sort(kind, pieces) : pieces;
        foreach (ReadOnlyMemory<byte> piece in elements)
        {
            main.Add(piece.Span);
            yield return _built.Count;
        }
        IEnumerable<ReadOnlyMemory<byte>> sideElements = kind switch
        {
            RowKind.Stream => [PagedStream.PackGroups(pieces[^1].Span, shape)],
            RowKind.SortedSet => NameOrder.Sort(kind, pieces),
            _ => [],
        };
        foreach (ReadOnlyMemory<byte> piece in sideElements)
        {
            side.Add(piece.Span);
            yield return _built.Count;
        }
        Roots = new TreeRoots(main.End(), side.End());
    }
}
