using Torc.Core.Rows.Chunks;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// Caches the clean B+ tree nodes of a shard's disk-backed collections, with clock eviction. Nodes are immutable and
/// content-addressed, so any of them can be evicted at any time, and none is ever stale. Dirty nodes belong to their
/// trees. A turn is one batch of requests that the shard handles under its lock.
/// </summary>
public sealed class NodeCache(TreeShape shape)
{
    private const int BufferUnitBytes = 512;
    private const int PoolShareDivisor = 32;
    private const long PooledBytesMax = 4 << 20;

    /// <summary>A turn that evicts more than the cache size divided by this number is treated as a scan.</summary>
    private const int ScanShareDivisor = 4;
    private const long ScanBytesMax = 8 << 20;
    private const int ScannedLeavesKept = 16;

    private readonly Dictionary<ChunkId, TreeNode> _byId = [];
    private readonly Queue<ChunkId> _scanned = new();
    private readonly List<TreeNode> _clock = [];
    private readonly BufferPool<byte> _buffers = new(Math.Min(BufferUnitBytes, shape.LeafBytesMax), 1);
    // ChildBytes also counts the node that a reference points to, so the reference alone is estimated as half.
    private readonly BufferPool<NodeRef> _branches = new(shape.ChildrenMax / 4, TreeNode.ChildBytes / 2);
    private long _nodeBytes;
    private long _turnEvictedBytes;
    private int _hand;

    public TreeShape Shape => shape;

    public long Bytes => _nodeBytes + _buffers.Bytes + _branches.Bytes;

    public long BytesMax { get; private set; } = long.MaxValue;

    /// <summary>
    /// Whether writes are left in their row's journal and applied to the trees later, because dirty nodes have used up
    /// their memory or the process is above its limit.
    /// </summary>
    public bool IsThrottlingWrites { get; set; }

    /// <summary>
    /// Called with the size of each new leaf. Returns true to defer further changes immediately. A write can allocate
    /// twenty times its own size, so checking at the end of the turn would be too late.
    /// </summary>
    public Func<long, bool> ShouldThrottle { get; init; } = static _ => false;

    /// <summary>
    /// Returns whether the process can grow by a number of bytes. If not, the host begins to make room for them.
    /// </summary>
    public Func<long, bool> TryReserveMemory { get; init; } = static _ => true;

    /// <summary>The most memory that one command may use for its reply, or for the nodes that it changes.</summary>
    public long CommandBytesMax { get; set; } = long.MaxValue;

    /// <summary>Leaves that were found in memory.</summary>
    public long Hits { get; internal set; }

    /// <summary>Leaves that had to be read from the log.</summary>
    public long Misses { get; private set; }

    public long Evictions { get; private set; }

    /// <summary>How the currently running code handles nodes that are not in memory.</summary>
    public NodeAccess Access { get; set; }

    /// <summary>Evicts nodes down to a new limit. No span of a node may be in use.</summary>
    public void EvictDownTo(long bytesMax)
    {
        BytesMax = bytesMax;
        Trim();
        _turnEvictedBytes = 0;
        _scanned.Clear();
        _buffers.EndTurn();
        _branches.EndTurn();
    }

    /// <summary>Caches a node that has been read.</summary>
    public void Add(ChunkId id, ReadOnlySpan<byte> stored)
    {
        if (!_byId.ContainsKey(id))
            Decode(id, stored);
    }

    public void Remove(ChunkId id)
    {
        if (_byId.TryGetValue(id, out TreeNode? node))
            Evict(node);
    }

    /// <summary>Returns the stored form of a node, or null if it is not cached.</summary>
    public byte[]? Encode(ChunkId id)
    {
        if (Find(id) is not { } node)
            return null;
        if (node.Level == 0)
            return node.Bytes.AsSpan(0, NodeCodec.HeaderBytes + node.Size).ToArray();
        using var branch = new ByteWriter();
        NodeCodec.WriteBranch(branch, node.Level, node.ChildRefs);
        return branch.Written.ToArray();
    }

    internal TreeNode? Find(ChunkId id) => _byId.GetValueOrDefault(id);

    /// <summary>Decodes and caches a stored node. Its first byte is 0 for a leaf.</summary>
    internal TreeNode Decode(ChunkId id, ReadOnlySpan<byte> stored)
    {
        // Buffers are not reused within a turn. A scan therefore evicts its own leaves, which are young enough for the
        // cheapest garbage collection to free them, and leaves the rest of the cache alone.
        if (_turnEvictedBytes > Math.Min(BytesMax / ScanShareDivisor, ScanBytesMax))
            NoteScanned(id, isLeaf: stored[0] == 0);
        Trim(); // trim first, so that the new node cannot be evicted before the caller reads it
        TreeNode node;
        if (stored[0] == 0)
        {
            node = NewLeaf(stored[NodeCodec.HeaderBytes..], spareBytes: 0);
            Misses++;
        }
        else
        {
            node = NewBranch(NodeCodec.LevelOf(stored), NodeCodec.ChildCountOf(stored));
            NodeCodec.ReadBranch(stored, node.ChildRefs);
        }
        Adopt(node, id);
        return node;
    }

    /// <summary>Adds a node to the cache after it has been read from or written to the log.</summary>
    internal void Adopt(TreeNode node, ChunkId id)
    {
        node.Id = id;
        if (!_byId.TryAdd(id, node))
        {
            Release(node);
            return;
        }
        node.Slot = _clock.Count;
        _clock.Add(node);
        _nodeBytes += node.MemoryBytes;
    }

    internal TreeNode NewLeaf(ReadOnlySpan<byte> packed, int spareBytes)
    {
        byte[] bytes = RentBytes(packed.Length + spareBytes);
        packed.CopyTo(bytes.AsSpan(NodeCodec.HeaderBytes));
        IsThrottlingWrites = IsThrottlingWrites || ShouldThrottle(bytes.Length);
        return new TreeNode(level: 0) { Bytes = bytes, Size = packed.Length };
    }

    internal TreeNode NewBranch(int level, int size) => new(level) { Children = RentChildren(size + 1), Size = size };

    internal byte[] RentBytes(int packedBytes) => _buffers.Rent(NodeCodec.HeaderBytes + packedBytes);

    internal NodeRef[] RentChildren(int size) => _branches.Rent(size);

    /// <summary>Returns the buffer of an uncached node to the pool.</summary>
    internal void Release(TreeNode node)
    {
        long pooledMax = Math.Min(BytesMax / PoolShareDivisor, PooledBytesMax);
        if (node.Bytes is not null)
            _buffers.Return(node.Bytes, pooledMax);
        else
            _branches.Return(node.Children!, pooledMax / 2);
        node.Bytes = null;
        node.Children = null;
    }

    private void NoteScanned(ChunkId id, bool isLeaf)
    {
        if (isLeaf)
            _scanned.Enqueue(id);
        if (_scanned.Count > ScannedLeavesKept)
            Remove(_scanned.Dequeue());
    }

    private void Trim()
    {
        while (_clock.Count > 0 && Bytes > BytesMax)
        {
            _hand = _hand + 1 < _clock.Count ? _hand + 1 : 0;
            TreeNode node = _clock[_hand];
            if (node.IsReferenced)
            {
                node.IsReferenced = false;
                continue;
            }
            _turnEvictedBytes += node.MemoryBytes;
            Evict(node);
            Evictions++;
        }
    }

    private void Evict(TreeNode node)
    {
        TreeNode last = _clock[^1];
        last.Slot = node.Slot;
        _clock[node.Slot] = last;
        _clock.RemoveAt(_clock.Count - 1);
        _byId.Remove(node.Id);
        _nodeBytes -= node.MemoryBytes;
        Release(node);
    }
}
