using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;
using Torc.Storage;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Retains and reads the stored nodes of a paged row's snapshot. Unlike <see cref="NodeSource"/>, it never reports a
/// missing node as damage, because the row itself may no longer use that node.
/// </summary>
/// <remarks>
/// The snapshot shares its dirty nodes with the row. A checkpoint stores those that the row still has, and they can
/// then be evicted. One checkpoint may be running already, so the trees of the next two are leased as well. The nodes
/// of a failed checkpoint are in no tree that could be leased, so in that case all of the key's nodes are retained.
/// </remarks>
internal sealed class SnapshotNodes(ShardForChunks shard, LargeRow row, bool readsAhead) : INodeSource
{
    private const int TreesMax = 3;
    private const int ReadAheadNodes = 16;
    private const int FetchedNodesMax = 64;

    private readonly NodeSource _stored = (NodeSource)row.Replay!.Source;
    private readonly List<TreeRoots> _trees = [row.Manifest!.Trees!];
    private readonly Dictionary<ChunkId, byte[]> _fetched = [];
    private readonly List<ChunkId> _readLeaves = [];
    private bool _retainsAllNodes;
    private long _renewalMicros;

    public NodeAccess Access => new(MayFault: true, ReadAhead: readsAhead ? ReadAheadNodes : 0);

    public PageFault Read(ChunkId id, bool mayBlock, out ReadOnlySpan<byte> bytes)
    {
        if (_fetched.TryGetValue(id, out byte[]? fetched))
            bytes = fetched;
        else if (shard.Store.ReadNow(_stored.KeyOf(id), id.Length, mayBlock, out bytes) != FindOutcome.Found)
            return PageFault.Cold;
        if (bytes[0] == 0)
            _readLeaves.Add(id);
        return PageFault.None;
    }

    /// <summary>Reads nodes from disk, or else from other replicas.</summary>
    public IEnumerable<PendingIoWait> Fetch(PendingIo task, IReadOnlyList<ChunkId> nodes)
    {
        var search = new ChunkSearch(task, _stored.Trees, [.. nodes]);
        foreach (PendingIoWait wait in search.Run(storesLocally: false))
            yield return wait;
        foreach ((int index, byte[]? bytes) in search.Found.Index())
        {
            if (bytes is not null)
                _fetched[nodes[index]] = bytes;
        }
    }

    public bool HasFetched(ChunkId node) => _fetched.ContainsKey(node);

    /// <summary>Call it only between pieces. Until then, fetched nodes stay, so that a piece makes progress.</summary>
    public void TrimFetched()
    {
        if (_fetched.Count > FetchedNodesMax)
            _fetched.Clear();
    }

    /// <summary>Removes the leaves that only this scan needed, so that it does not displace the cache.</summary>
    public void EvictReadLeaves()
    {
        _readLeaves.ForEach(shard.Paging.Cache.Remove);
        _readLeaves.Clear();
    }

    public void OnCheckpointEnded(LargeRow checkpointed, TreeRoots? trees)
    {
        if (checkpointed != row || _trees.Count == TreesMax)
            return;
        if (trees is null)
            _retainsAllNodes = true;
        else
            _trees.Add(trees);
        _renewalMicros = 0;
        RenewLeases();
    }

    public void RenewLeases()
    {
        if (shard.Now.MonotonicMicros < _renewalMicros)
            return;
        int leaseMs = ChunkSweep.ReleasedGraceMs(shard);
        _renewalMicros = shard.Deadline(leaseMs / 4);
        OwnedTrees owned = _stored.Trees;
        foreach (TreeRoots trees in _trees)
            owned.AddLease(trees, leaseMs, isComplete: owned.HasComplete(trees));
        if (_retainsAllNodes)
            owned.InUseUntilMicros = Math.Max(owned.InUseUntilMicros, shard.Deadline(leaseMs));
    }
}
