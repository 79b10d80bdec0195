using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// The mark phase of garbage collection for one paged collection. It finds the tree nodes that must not be deleted:
/// those reachable from the row or from a leased (temporarily retained) tree, and those that were stored or claimed
/// since this object was created. Only branches are read, which are about 2% of a tree.
/// </summary>
/// <remarks>
/// A running task that writes a new tree (a checkpoint) or copies one from a peer (a fetch), or a prepared transaction,
/// may need nodes that no root reaches yet. So the walk first waits for those to end. Work that starts later protects
/// its nodes through <see cref="Claim"/>.
/// </remarks>
internal sealed class NodeMarks : IDisposable
{
    public const int ClaimsMax = 1 << 17;

    private readonly ChunkOwner _owner;
    private readonly NodeSet _reached;
    private readonly long _createdMicros;
    private readonly HashSet<ulong> _claimed = [];

    public NodeMarks(ChunkOwner owner)
    {
        _owner = owner;
        _createdMicros = Shard.Now.MonotonicMicros;
        _reached = new NodeSet((ulong)_createdMicros);
        owner.Trees.Marks.Add(this);
    }

    /// <summary>The walk has ended and has read every branch of the row. Otherwise nothing may be deleted.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>A branch of the row's own trees is missing.</summary>
    public bool HasMissingBranch { get; private set; }

    /// <summary>FLUSHDB or FLUSHALL has deleted the row, and its record will soon be removed.</summary>
    public bool IsFlushed { get; private set; }

    /// <summary>The trees of the row, or null.</summary>
    public TreeRoots? Current { get; private set; }

    /// <summary>
    /// The leases that had ended when this object was created, which the walk has removed from the key's list. A lease
    /// that ended later is kept, because a fetch that began since may reuse that tree's nodes without claiming them.
    /// </summary>
    public List<OwnedTrees.Lease> ExpiredLeases { get; } = [];

    /// <summary>Too many nodes were claimed to remember them all, so nothing more may be deleted.</summary>
    public bool HasTooManyClaims => _claimed.Count >= ClaimsMax;

    public int ReachedCount => _reached.Count;

    private ShardForChunks Shard => _owner.Shard;

    // Protects a node that other work has stored or is about to rely on.
    public void Claim(ChunkId node)
    {
        if (!HasTooManyClaims)
            _claimed.Add(_reached.HashOf(node));
    }

    public bool Reaches(ChunkId node) => _reached.Contains(node);

    public bool MustKeep(ChunkId node) =>
        !IsComplete || HasTooManyClaims || Reaches(node) || _claimed.Contains(_reached.HashOf(node));

    public IEnumerable<PendingIoWait> Walk(PendingIo task, bool expiresLeases)
    {
        Func<bool> isBlocked = EarlierWork();
        for (long end = Shard.Deadline(ChunkSweep.ReleasedGraceMs(Shard)); isBlocked() && Shard.Now.MonotonicMicros < end;)
            yield return PendingIoWait.NextTickOrLogWrite;
        FindOutcome found;
        while ((found = ReadRoots(task, out ColdRead? cold)) == FindOutcome.Cold)
            yield return new PendingIoWait(cold);
        if (found == FindOutcome.Damaged || isBlocked() || _owner.Trees.IsInUse || _owner.IsPinned)
            yield break;
        List<OwnedTrees.Lease> leases = _owner.Trees.Leases;
        ExpiredLeases.AddRange(leases.Where(lease => expiresLeases && lease.UntilMicros < _createdMicros));
        leases.RemoveAll(ExpiredLeases.Contains);
        NodeAddress[] leased = [.. leases.SelectMany(static lease => lease.Roots.Nodes)];
        HashSet<ChunkId> visited = [];
        foreach (PendingIoWait wait in Mark(task, Current?.Nodes ?? [], visited))
            yield return wait;
        bool hasGap = HasMissingBranch;
        foreach (PendingIoWait wait in Mark(task, leased, visited))
            yield return wait;
        yield return PendingIoWait.InBackground(_reached.Seal);
        IsComplete = !HasMissingBranch;
        HasMissingBranch = hasGap;
    }

    public void Dispose() => _owner.Trees.Marks.Remove(this);

    /// <summary>Returns a check for whether the work that is running on the key now is still unfinished.</summary>
    private Func<bool> EarlierWork()
    {
        ulong dbKeyHash = Promises.DbKeyHashOf(_owner.Key);
        PendingIo[] tasks =
            [.. _owner.Tasks.Where(static task => task is TreeCheckpoint or ChunkFetch or TreeStaging)];
        object? holder = Shard.Locks.HolderOf(dbKeyHash);
        return () => Array.Exists(tasks, static task => !task.IsOver)
            || (holder is not null && Shard.Locks.HolderOf(dbKeyHash) == holder)
            // Also wait while the key belongs to an unfinished transaction of the older commit protocol.
            || Shard.LegacyBatches.BlocksPromise(dbKeyHash, RequestId.None);
    }

    private FindOutcome ReadRoots(PendingIo task, out ColdRead? cold)
    {
        FindOutcome found = _owner.FindRow(task.CompletedRead, out RecordView record, out cold);
        if (found != FindOutcome.Found)
            return found;
        if (!LocalRows.TryDecode(record, out RowView row))
            return FindOutcome.Damaged;
        Current = row.Large?.Manifest?.Trees;
        Version flushed = Shard.FlushWatermarkOf(_owner.Key.Keyspace, _owner.Key.Partition);
        IsFlushed = Current is not null && row.MaxVersion <= flushed;
        return found;
    }

    private IEnumerable<PendingIoWait> Mark(PendingIo task, IEnumerable<NodeAddress> roots, HashSet<ChunkId> visited)
    {
        var reader = new BranchReader(task, _owner.Trees);
        var unvisited = new Stack<NodeAddress>(roots);
        while (unvisited.TryPop(out NodeAddress node))
        {
            _reached.Add(node.Id);
            if (_reached.NeedsDeduplication)
                // Remove duplicates, of which there are many, because leased trees share most of their leaves.
                yield return PendingIoWait.InBackground(_reached.Seal);
            if (node.Level == 0 || !visited.Add(node.Id))
                continue;
            foreach (PendingIoWait wait in reader.Read(node.Id))
                yield return wait;
            HasMissingBranch |= reader.Children.Length == 0;
            Array.ForEach(reader.Children, unvisited.Push);
        }
    }
}
