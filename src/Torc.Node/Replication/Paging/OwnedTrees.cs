using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;
using Torc.Storage;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Manages the tree nodes that this replica stores for one paged collection, whose nodes are read from disk on demand.
/// The nodes are not listed in memory, because there can be millions. Trees other than the row's current ones are
/// remembered by their roots, as leases. A sweep is a garbage collection pass that deletes unreachable nodes.
/// </summary>
internal sealed class OwnedTrees(ChunkOwner owner) : IChunkStore
{
    /// <summary>How long a key's only replica treats a node as lost before it searches for the node again.</summary>
    private const int LostMs = 1_000;

    private const int GarbageDivisor = 8;

    private readonly GarbageShare _garbage = new(owner.Shard);
    private readonly NodeSource _source = new(owner.Shard, owner.StorageName);
    private readonly Dictionary<ChunkId, TreeNodeLoad> _loads = [];
    private readonly Dictionary<ChunkId, long> _lostUntilMicros = [];
    private TreeRoots? _staged;
    private long _leasedBytes; // the size of the trees that were leased last
    private long _receivedBytes; // the size of the nodes that were fetched or uploaded for the key's next row

    /// <summary>
    /// Protects all nodes of some trees until it expires. After that, the nodes that no other tree shares are garbage.
    /// </summary>
    /// <param name="Roots">The trees.</param>
    /// <param name="UntilMicros">The end of the lease.</param>
    /// <param name="IsComplete">No node is known to be missing.</param>
    public readonly record struct Lease(TreeRoots Roots, long UntilMicros, bool IsComplete);

    public ChunkOwner Owner => owner;

    public bool HoldsTreeNodes => true;

    public List<Lease> Leases { get; } = [];

    /// <summary>
    /// The garbage collection walks in progress, which must be notified of every node that is stored or claimed.
    /// </summary>
    public List<NodeMarks> Marks { get; } = [];

    /// <summary>The estimated size of the nodes that only replaced trees use.</summary>
    public long GarbageBytes
    {
        get;
        set
        {
            field = value;
            ReportGarbage();
        }
    }

    /// <summary>Marking takes time in proportion to the value, so it has to find enough garbage.</summary>
    public bool IsWorthSweeping => GarbageBytes >= _leasedBytes / GarbageDivisor || Shard.Chunks.SpaceError is not null;

    /// <summary>
    /// No tree node is deleted before this time, because a peer is reading or writing a tree piece by piece.
    /// </summary>
    public long InUseUntilMicros { get; set; }

    /// <summary>Nor before this time, because the next fetch will continue with the nodes of a failed one.</summary>
    public long PartialFetchUntilMicros { get; set; }

    /// <summary>Whether no tree node may be deleted now.</summary>
    public bool IsInUse => Shard.Now.MonotonicMicros < Math.Max(InUseUntilMicros, PartialFetchUntilMicros);

    /// <summary>
    /// The earliest time for the next attempt to convert the row to trees, after an attempt has started or failed.
    /// </summary>
    public long NextPagingMicros { get; set; }

    /// <summary>The number of consecutive fetches of an incoming row's trees that lacked a node.</summary>
    public int FailedFetches { get; set; }

    /// <summary>The missing node that made the row count as damaged, if any.</summary>
    public ChunkId? MissingNode { get; set; }

    /// <summary>
    /// The trees that a RENAME, COPY or MOVE is about to store under this key, and whose nodes
    /// <see cref="TreeStaging"/> has all found on this replica. The commit skips their subtrees when it checks for
    /// missing nodes. Null once their lease has expired or was marked incomplete.
    /// </summary>
    public TreeRoots? Staged => Leases.Exists(lease =>
        lease.IsComplete && lease.Roots == _staged && Shard.Now.MonotonicMicros < lease.UntilMicros) ? _staged : null;

    public bool IsIdle =>
        Leases.Count == 0 && Marks.Count == 0 && !IsInUse && Shard.Now.MonotonicMicros > NextPagingMicros;

    private ShardForChunks Shard => owner.Shard;

    /// <summary>Protects trees for the given time, after which their unshared nodes are deleted.</summary>
    public void AddLease(TreeRoots roots, int ms, bool isComplete = true)
    {
        if (Leases.Count == 0)
            Shard.Paging.Collector.Add(owner);
        _leasedBytes = roots.Length;
        int index = Leases.FindIndex(lease => lease.Roots == roots);
        if (index < 0)
            Leases.Add(new Lease(roots, Shard.Deadline(ms), isComplete));
        else
            Leases[index] = new Lease(roots, Shard.Deadline(ms), isComplete);
    }

    /// <summary>
    /// Leases complete trees that a transaction is about to store as this key's value, perhaps after editing them.
    /// </summary>
    public void Stage(TreeRoots roots)
    {
        _staged = roots;
        AddLease(roots, ChunkSweep.UnusedGraceMs(Shard));
    }

    /// <summary>Schedules the collection of trees that the row no longer uses.</summary>
    public void Retire(TreeRoots roots, long garbageBytes)
    {
        AddLease(roots, ChunkSweep.ReleasedGraceMs(Shard), isComplete: !owner.IsDamaged);
        GarbageBytes += garbageBytes;
    }

    /// <summary>
    /// Called when the key's row has been replaced or deleted. The garbage is the size of the old trees, minus the part
    /// of the new trees that this replica already had. A replica that catches up keeps most of its nodes, and counting
    /// those would throttle writers and make compaction copy segments that are full of data.
    /// </summary>
    public void OnReplaced(TreeRoots? before, TreeRoots? after)
    {
        long receivedBytes = before == after ? 0 : _receivedBytes; // a running fetch may be for a later row
        _receivedBytes -= receivedBytes;
        long keptBytes = Math.Max(0, (after?.Length ?? 0) - receivedBytes);
        if (before is not null)
            Retire(before, Math.Max(0, before.Length - keptBytes));
    }

    /// <summary>Reports the garbage to the store, unless writers would gain nothing by waiting for it.</summary>
    public void ReportGarbage() =>
        _garbage.ReleasedBytes = IsWorthSweeping && !IsInUse && !owner.HasLongFetch ? GarbageBytes : 0;

    public bool HasComplete(TreeRoots roots) => Leases.Exists(lease => lease.IsComplete && lease.Roots == roots);

    /// <summary>Protects a node from the sweeps that are under way. Call it before relying on a stored node.</summary>
    public void Claim(ChunkId node)
    {
        foreach (NodeMarks marks in Marks)
            marks.Claim(node);
    }

    public bool TryView(PendingIo task, ChunkId node, out ReadOnlySpan<byte> bytes, out PendingIoWait wait)
    {
        wait = default;
        if (Shard.Store.ReadNow(_source.KeyOf(node), node.Length, mayBlock: false, out bytes) == FindOutcome.Found)
            return true;
        FindOutcome found =
            Shard.Store.Find(_source.KeyOf(node), task.CompletedRead, out RecordView record, out ColdRead? cold);
        bytes = found == FindOutcome.Found ? record.Row : default;
        wait = new PendingIoWait(cold);
        return found != FindOutcome.Cold;
    }

    public void OnRead(ChunkId id) =>
        InUseUntilMicros = Math.Max(InUseUntilMicros, Shard.Deadline(ChunkSweep.ReleasedGraceMs(Shard)));

    public bool TryPut(PendingIo task, ChunkId node, ReadOnlySpan<byte> bytes, out PendingIoWait wait)
    {
        Claim(node);
        if (!owner.TryRecordName(task, out wait) || !TryView(task, node, out ReadOnlySpan<byte> stored, out wait))
            return false;
        if (!stored.IsEmpty)
            return true;
        bool isStored = owner.TryStore(task, _source.KeyOf(node), bytes);
        _receivedBytes += isStored && task is not TreeCheckpoint ? bytes.Length : 0;
        return isStored;
    }

    /// <summary>Deletes a node. Returns false if the task has to wait and retry.</summary>
    public bool TryDelete(PendingIo task, ChunkId node, out bool wasStored, out PendingIoWait wait)
    {
        wait = default;
        wasStored = true;
        Shard.Paging.Cache.Remove(node);
        if (Shard.Store.TryForgetWithoutBlocking(_source.KeyOf(node), node.Length))
            return true;
        FindOutcome found = Shard.Store.Find(_source.KeyOf(node), task.CompletedRead, out _, out ColdRead? cold);
        wait = new PendingIoWait(cold);
        wasStored = found != FindOutcome.NotFound;
        return found != FindOutcome.Cold && Shard.Store.Forget(_source.KeyOf(node)) == PutOutcome.Done;
    }

    /// <summary>
    /// Reads a node into the cache, and returns what a command has to wait for: the disk read, or the next turn if the
    /// node has arrived already. Returns null if the load is waiting for other replicas.
    /// </summary>
    public ColdRead? Load(ChunkId node, bool holdsRecordView)
    {
        if (_loads.TryGetValue(node, out TreeNodeLoad? load))
            return load.Awaited;
        _loads.Add(node, load = new TreeNodeLoad(owner, node));
        if (holdsRecordView) // the load would invalidate the caller's view into the store, so only schedule it
            owner.Start(load);
        else
            owner.RunNow(load);
        return load.IsOver ? PendingIoWait.Yield.DiskRead : load.Awaited;
    }

    public void OnLoaded(ChunkId node) => _loads.Remove(node);

    public bool IsLost(ChunkId node) => Shard.Now.MonotonicMicros < _lostUntilMicros.GetValueOrDefault(node);

    /// <summary>
    /// Called when no reachable replica has one of the row's nodes. If this is the only replica, just the commands that
    /// need the node fail. Otherwise the row is treated as a corrupt record, so that repair replaces it.
    /// </summary>
    public void OnLost(ChunkId node, LargeRow row)
    {
        // The target of a move does not count, because it has no copy of its own with which to repair the row.
        if (Shard.View.Map!.ReplicasOf(owner.Key.Partition) is [var only] && only == Shard.View.Self)
        {
            _lostUntilMicros[node] = Shard.Deadline(LostMs);
            return;
        }
        MissingNode = node;
        row.Suspend();
        owner.OnUnreadable();
    }

    /// <summary>Marks all leased trees as incomplete, because any of them may share a node that is missing.</summary>
    public void DistrustLeases()
    {
        for (int index = 0; index < Leases.Count; index++)
            Leases[index] = Leases[index] with { IsComplete = false };
    }
}
