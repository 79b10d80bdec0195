using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Paging;

namespace Torc.Commands.Restore.Reading;

/// <summary>
/// A paged value in a backup: a large collection that is stored as tree nodes plus a journal of later edits. Opening it
/// replays the journal, so it holds the changed tree nodes or their edits in memory, as the server did, along with a
/// small cache. All other nodes are read from the logs on demand, on one thread at a time.
/// </summary>
public sealed class SavedTrees : IPagedContent, INodeSource
{
    private const int CacheBytes = 8 << 20;
    private const int PieceBytes = 256 << 10;

    private readonly LargeRow _row;
    private readonly SavedChunks _chunks;
    private readonly NodeCache _cache = new(new PagingOptions().Shape);
    private readonly Dictionary<ChunkId, byte[]> _changed = [];
    private readonly Dictionary<ChunkId, (ChunkId Base, LeafEdit Edits)> _edited = [];
    private TreeRoots _roots = null!;

    private SavedTrees(LargeRow row, SavedChunks chunks)
    {
        _row = row;
        _chunks = chunks;
    }

    public long ContentLength => _row.ContentLength;

    /// <exception cref="IOException">A node has become unreadable.</exception>
    public IEnumerable<ReadOnlyMemory<byte>> Pieces()
    {
        byte[] buffer = new byte[Math.Min(PieceBytes, ContentLength)];
        for (long offset = 0; offset < ContentLength; offset += buffer.Length)
        {
            Memory<byte> piece = buffer.AsMemory(0, (int)Math.Min(buffer.Length, ContentLength - offset));
            try
            {
                _row.CopyContent(offset, piece.Span);
            }
            catch (PageFaultException)
            {
                throw Unreadable();
            }
            _cache.EvictDownTo(CacheBytes);
            yield return piece;
        }
    }

    /// <summary>The value with its journal applied. Enumerating its nodes fails as <see cref="Pieces"/> does.</summary>
    public ValueTrees ForUpload() => new(
        Walk(readsLeaves: true).Select(node => node.Bytes ?? throw Unreadable()),
        () => ValueTrees.ManifestOf(_row.Kind, _row.Header.ToArray(), _roots, ContentLength));

    PageFault INodeSource.Read(ChunkId id, bool mayBlock, out ReadOnlySpan<byte> bytes)
    {
        bytes = Find(id);
        return bytes.IsEmpty ? PageFault.Damaged : PageFault.None;
    }

    /// <summary>Returns null if a tree node or a journal chunk is missing from all logs.</summary>
    /// <param name="row">A paged row that nothing else uses.</param>
    /// <param name="chunks">The chunks and nodes of its key.</param>
    internal static SavedTrees? Open(LargeRow row, SavedChunks chunks)
    {
        var trees = new SavedTrees(row, chunks);
        return trees.TryReplay() && trees.Walk(readsLeaves: false).All(trees.Exists) ? trees : null;
    }

    /// <summary>The whole value in one piece.</summary>
    internal byte[] Flatten()
    {
        byte[] value = new byte[_row.Header.Length + ContentLength];
        _row.Header.CopyTo(value);
        int filled = _row.Header.Length;
        foreach (ReadOnlyMemory<byte> piece in Pieces())
        {
            piece.CopyTo(value.AsMemory(filled));
            filled += piece.Length;
        }
        return value;
    }

    private static IOException Unreadable() => new("a part of a large value cannot be read from the local copy of the "
        + "backup. Check the disk of the work directory");

    private bool TryReplay()
    {
        _cache.EvictDownTo(CacheBytes);
        try
        {
            for (_row.Open(_cache, this); !_row.IsLoaded; _cache.EvictDownTo(CacheBytes))
            {
                if (_row.StepReplay() != ReplayStep.NeedsChunk)
                    continue;
                (ChunkId chunk, int offset) = _row.Replay!.NextChunk(_row.Manifest!);
                if (_chunks.FindChunk(chunk) is not { } bytes)
                    return false;
                _row.Replay.AddBytes(bytes.AsSpan(offset));
            }
            INodeSequence changed = _row.Replay!.Freeze(_row.Manifest!).Nodes;
            for (; changed.MoveNext(); _cache.EvictDownTo(CacheBytes))
            {
                if (changed.Origin is { } origin)
                    _edited[changed.Id] = origin;
                else
                    _changed[changed.Id] = changed.Bytes.ToArray();
            }
            _roots = changed.Roots;
            return true;
        }
        catch (PageFaultException)
        {
            return false;
        }
    }

    private IEnumerable<(NodeAddress Address, byte[]? Bytes)> Walk(bool readsLeaves)
    {
        var unvisited = new Stack<NodeAddress>(_roots.Nodes);
        while (unvisited.TryPop(out NodeAddress node))
        {
            byte[]? bytes = node.Level > 0 || readsLeaves ? Find(node.Id) : null;
            foreach (NodeAddress child in Enumerable.Reverse(bytes is null ? [] : NodeCodec.ChildrenOf(bytes)))
                unvisited.Push(child);
            yield return (node, bytes);
        }
    }

    private bool Exists((NodeAddress Address, byte[]? Bytes) node) => node.Address.Level > 0
        ? node.Bytes is not null
        : _changed.ContainsKey(node.Address.Id) || _edited.ContainsKey(node.Address.Id)
            || _chunks.HasNode(node.Address.Id);

    private byte[]? Find(ChunkId node)
    {
        if (!_edited.TryGetValue(node, out (ChunkId Base, LeafEdit Edits) origin))
            return _changed.GetValueOrDefault(node) ?? _chunks.FindNode(node);
        if (_chunks.FindNode(origin.Base) is not { } stored)
            return null;
        using var leaf = new ByteWriter();
        leaf.Write(stored);
        origin.Edits.Apply(leaf, 0);
        return leaf.Written.ToArray();
    }
}
