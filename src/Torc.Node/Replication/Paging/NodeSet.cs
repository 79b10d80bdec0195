using Torc.Core.Rows.Chunks;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// A set of tree node IDs that takes eight bytes per ID. It is filled, sealed, and then searched. It keeps a salted
/// hash of each ID, so that a client cannot choose values whose nodes collide.
/// </summary>
internal sealed class NodeSet(ulong salt)
{
    private const int UnsealedMin = 1 << 16;

    private readonly List<ulong> _hashes = [];
    private int _sealedCount;

    public int Count => _hashes.Count;

    /// <summary>
    /// Whether enough IDs were added since the last <see cref="Seal"/> to make deduplication worthwhile.
    /// </summary>
    public bool NeedsDeduplication => _hashes.Count > (2 * _sealedCount) + UnsealedMin;

    public ulong HashOf(ChunkId node)
    {
        Span<byte> bytes = stackalloc byte[ChunkId.Bytes];
        node.Write(bytes);
        return StableHash.Hash64(bytes, salt);
    }

    public void Add(ChunkId node) => _hashes.Add(HashOf(node));

    /// <summary>Sorts the set and drops duplicates. Any thread may run it.</summary>
    public void Seal()
    {
        _hashes.Sort();
        int kept = 0;
        for (int index = 0; index < _hashes.Count; index++)
        {
            if (kept == 0 || _hashes[index] != _hashes[kept - 1])
                _hashes[kept++] = _hashes[index];
        }
        _hashes.RemoveRange(kept, _hashes.Count - kept);
        _sealedCount = kept;
    }

    public bool Contains(ChunkId node) => _hashes.BinarySearch(HashOf(node)) >= 0;
}
