// Builds the trees of a collection that arrives in batches and may be larger than memory. A tree is built from elements
// in its own order, which is not the order in which a hash, a set or a sorted set arrives. The batches therefore wait
// in a scratch file (SortedRuns), and the nodes are produced from there as they are enumerated.

using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;
using Torc.Core.Rows.Trees;

namespace Torc.Core.Spooling;

/// <param name="kind">A plain list, a set, a sorted set, a stream, or a hash without field TTLs.</param>
/// <param name="file">A seekable stream that stays open for as long as the collection is used.</param>
public sealed class SpooledCollection(RowKind kind, Stream file)
{
    private readonly SortedRuns _main = new(file, TreeLayout.MainOf(kind));
    private readonly SortedRuns _byName = new(file, TreeLayout.SideOf(kind)); // used only for sorted sets
    private ReadOnlyMemory<byte> _groups;
    private long _elementBytes, _lastBlock;

    public RowKind Kind => kind;

    /// <summary>The number of elements or stream entries.</summary>
    public int Count { get; private set; }

    /// <summary>The ID of a stream's first entry.</summary>
    public StreamId FirstId { get; private set; }

    /// <summary>The ID of a stream's last entry.</summary>
    public StreamId LastId { get; private set; }

    /// <summary>The value's header, once the collection has ended.</summary>
    public ReadOnlyMemory<byte> Header { get; private set; }

    /// <summary>The length of the content that follows the header.</summary>
    public long ContentLength => _elementBytes + _groups.Length;

    /// <summary>The roots of the trees, which are valid after <see cref="Nodes"/> has been enumerated.</summary>
    public TreeRoots Roots { get; private set; } = new(default, default);

    /// <summary>
    /// Adds a batch. Returns false if the element count would overflow, or if a stream's IDs do not increase.
    /// </summary>
    /// <param name="batch">The next elements, encoded as a valid value of the collection's type.</param>
    public bool TryAdd(ReadOnlyMemory<byte> batch)
    {
        int count = kind == RowKind.Stream
            ? new StreamHeader(batch.Span).Count
            : new ElementReader(kind, batch.Span, 0).Remaining;
        if (count == 0)
            return true;
        if (count > int.MaxValue - Count)
            return false;
        ReadOnlyMemory<byte> content = batch[ValuePatch.HeaderBytesOf(kind, batch.Span)..];
        if (kind == RowKind.Stream)
        {
            var stream = new StreamView(batch.Span);
            if (stream.FirstId <= LastId)
                return false;
            FirstId = Count == 0 ? stream.FirstId : FirstId;
            LastId = stream.LastId;
            _lastBlock = _elementBytes + stream.LastBlockOffset;
            content = content[..^stream.Groups.Length];
        }
        _main.Add(NameOrder.AppliesTo(kind) ? NameOrder.Sort(kind, [content]) : [content]);
        if (kind == RowKind.SortedSet)
            _byName.Add(NameOrder.Sort(kind, [content]));
        Count += count;
        _elementBytes += content.Length;
        return true;
    }

    /// <summary>
    /// Finishes a collection other than a stream. Returns false if it is empty or has a duplicate field or member.
    /// </summary>
    public bool TryEnd()
    {
        using var header = new ByteWriter();
        ElementWriter.WriteHeader(header, Count);
        Header = NameOrder.WithFlag(kind, header.Written); // marks a hash or a set as sorted by name hash
        return Count > 0 && (kind.IsPlainList() || !(kind == RowKind.SortedSet ? _byName : _main).HasDuplicates());
    }

    /// <param name="rest">A stream without entries, which has this stream's counters and consumer groups.</param>
    public void EndStream(ReadOnlySpan<byte> rest)
    {
        var empty = new StreamHeader(rest);
        using var header = new ByteWriter();
        (empty with { BlocksLength = _elementBytes, LastBlockOffset = _lastBlock, Count = Count }).Write(header);
        Header = header.Written.ToArray();
        _groups = rest[empty.EncodedLength..].ToArray();
    }

    /// <summary>
    /// Reads the content that follows the header. Each buffer is valid only until the enumerator advances.
    /// </summary>
    public IEnumerable<ReadOnlyMemory<byte>> Pieces() => _main.Merge().Append(_groups);

    /// <summary>
    /// Builds and returns the encoded B+ tree nodes: those of the main tree of elements, and of the side tree with a
    /// sorted set's name index or a stream's consumer groups.
    /// </summary>
    public IEnumerable<byte[]> Nodes(TreeShape shape)
    {
        var built = new Queue<byte[]>();
        var main = new TreeBuilder(TreeLayout.MainOf(kind), shape, (_, node) => built.Enqueue(node));
        var side = new TreeBuilder(TreeLayout.SideOf(kind), shape, (_, node) => built.Enqueue(node));
        IEnumerable<ReadOnlyMemory<byte>> sideElements =
            kind == RowKind.Stream ? [PagedStream.PackGroups(_groups.Span, shape)] : _byName.Merge();
        foreach (byte[] node in Build(main, _main.Merge()).Concat(Build(side, sideElements)))
            yield return node;
        Roots = new TreeRoots(main.End(), side.End());
        foreach (byte[] node in built)
            yield return node;

        IEnumerable<byte[]> Build(TreeBuilder tree, IEnumerable<ReadOnlyMemory<byte>> pieces)
        {
            foreach (ReadOnlyMemory<byte> piece in pieces)
            {
                tree.Add(piece.Span);
                while (built.TryDequeue(out byte[]? node))
                    yield return node;
            }
        }
    }
}
