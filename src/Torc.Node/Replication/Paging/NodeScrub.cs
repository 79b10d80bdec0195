using Torc.Core.Maps;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Chunks;
using Torc.Storage;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Checks a partition's stored tree nodes against its paged rows (collections stored as trees), after a restart, a
/// FLUSHDB or an interrupted write of a tree. It deletes the orphaned nodes that the garbage collector
/// (<see cref="NodeCollector"/>) cannot know of, and fetches missing nodes from other replicas. It has to read every
/// node, so it runs slowly while it finds no garbage.
/// </summary>
/// <param name="shard">The shard.</param>
/// <param name="isLogDamaged">The initial value of <see cref="IsLogDamaged"/>.</param>
internal sealed class NodeScrub(ShardForChunks shard, bool isLogDamaged)
{
    private const int NodesPerStep = 16;

    private readonly SortedDictionary<ushort, long> _dueMicros = [];
    private readonly HashSet<ushort> _scrubbed = [];
    private PendingIo? _running;
    private bool _hasStarted;

    /// <summary>
    /// Recovery has skipped corrupt records. A row may then have lost all of its nodes, or the record that says where
    /// its chunks are (<see cref="OwnerRecord"/>), so the rows are read too, once. Set it only before the first tick.
    /// </summary>
    public bool IsLogDamaged { get; set; } = isLogDamaged;

    public bool IsIdle => _hasStarted && _dueMicros.Count == 0 && _running is not { IsOver: false };

    /// <summary>
    /// Schedules a scrub of a partition. It is delayed, so that the retry of an interrupted write of a tree can still
    /// reuse the nodes that the first attempt stored.
    /// </summary>
    public void Request(ushort partition)
    {
        if (shard.Store.Counts(KeyspaceSettings.TreeNodesId, partition).Records > 0
            || (IsLogDamaged && !_hasStarted && shard.ShardOf(partition) == shard.Index))
            Schedule(partition);
    }

    public void OnTick()
    {
        for (int partition = 0; !_hasStarted && partition < shard.ClusterPartitionCount; partition++)
            Request((ushort)partition);
        _hasStarted = true;
        if (_dueMicros.Count == 0 || _running is { IsOver: false } || shard.View.Map is null)
            return;
        (ushort next, long dueMicros) = _dueMicros.MinBy(static due => due.Value);
        if (dueMicros > shard.Now.MonotonicMicros)
            return;
        _dueMicros.Remove(next);
        _running = new Pass(shard, next, readsRows: IsLogDamaged && _scrubbed.Add(next)).Start();
    }

    /// <summary>
    /// Schedules another pass, because this one lacked the storage space to fetch a row's missing nodes. That row may
    /// have no nodes at all, so the next pass must scan the rows as well as the nodes.
    /// </summary>
    private void Repeat(ushort partition)
    {
        _scrubbed.Remove(partition);
        Schedule(partition);
    }

    private void Schedule(ushort partition) =>
        _dueMicros.TryAdd(partition, shard.Deadline(2 * ChunkSweep.ReleasedGraceMs(shard)));

    private sealed class Pass(ShardForChunks shard, ushort partition, bool readsRows) : PendingIo(shard), IScanVisitor
    {
        private readonly List<byte[]> _names = [];
        // For each key, the nodes that its trees reach (the marks), and how many of those the scan has found.
        private readonly Dictionary<ChunkOwner, (NodeMarks Marks, int Seen)> _keys = [];
        private bool _hasDeleted; // whether the current step has deleted a node

        public void Visit(in RecordView record) => _names.Add(record.Key.ToArray());

        protected override IEnumerable<PendingIoWait> Run()
        {
            foreach (PendingIoWait wait in Scan(KeyspaceSettings.TreeNodesId, partition, NodesPerStep, this, CheckVisited))
                yield return wait;
            foreach ((ChunkOwner owner, (NodeMarks marks, int seen)) in _keys)
            {
                if (!marks.IsComplete || marks.IsFlushed)
                    Shard.Paging.Scrub.Request(partition);
                foreach (PendingIoWait wait in marks.HasMissingBranch || seen < marks.ReachedCount ? FetchMissing(owner) : [])
                    yield return wait;
                marks.Dispose();
            }
            foreach (PendingIoWait wait in readsRows ? CompleteRowsWithoutNodes() : [])
                yield return wait;
        }

        private IEnumerable<PendingIoWait> CheckVisited()
        {
            _hasDeleted = false;
            foreach (PendingIoWait wait in _names.SelectMany(Check))
                yield return wait;
            _names.Clear();
            long nextMicros = _hasDeleted ? 0 : Shard.Deadline(Shard.Options.TickIntervalMs / 2);
            yield return PendingIoWait.Yield;
            while (Shard.Now.MonotonicMicros < nextMicros)
                yield return PendingIoWait.NextTickOrLogWrite;
        }

        private IEnumerable<PendingIoWait> CompleteRowsWithoutNodes()
        {
            var chunked = new ChunkedKeys(this, partition);
            foreach (PendingIoWait wait in chunked.Run())
                yield return wait;
            foreach ((byte keyspace, byte[] name) in chunked.Found)
            {
                // Once the key has an owner, ChunkSweep notices any missing chunks.
                ChunkOwner owner = Shard.Chunks.OwnerOf(new RecordKey(keyspace, partition, name));
                if (_keys.ContainsKey(owner))
                    continue;
                // Unused, but keeps the key's state from being discarded as idle during the fetch.
                using var marks = new NodeMarks(owner);
                foreach (PendingIoWait wait in FetchMissing(owner))
                    yield return wait;
            }
        }

        private IEnumerable<PendingIoWait> Check(byte[] name)
        {
            ChunkId node = ChunkId.Read(name);
            ChunkOwner owner = Shard.Chunks.Table.OfStorageName(
                new RecordKey(name[ChunkId.Bytes], partition, name.AsSpan(ChunkOwner.KeyOffset)));
            // Marks become unusable when concurrent work has reserved (claimed) too many nodes, so compute them again.
            if (!_keys.TryGetValue(owner, out (NodeMarks Marks, int Seen) known) || known.Marks.HasTooManyClaims)
            {
                known.Marks?.Dispose();
                known = (new NodeMarks(owner), known.Seen);
                _keys[owner] = known;
                foreach (PendingIoWait wait in known.Marks.Walk(this, expiresLeases: false))
                    yield return wait;
            }
            (NodeMarks marks, int seen) = known;
            _keys[owner] = (marks, seen + (marks.IsComplete && marks.Reaches(node) ? 1 : 0));
            bool wasStored = false;
            while (!marks.MustKeep(node) && !owner.Trees.TryDelete(this, node, out wasStored, out PendingIoWait wait))
                yield return wait;
            _hasDeleted |= wasStored;
        }

        /// <summary>
        /// Fetches the row's missing nodes from other replicas. Usually none are missing, and the scan found fewer
        /// nodes than expected only because the garbage collector has deleted those of a replaced tree in the meantime.
        /// </summary>
        private IEnumerable<PendingIoWait> FetchMissing(ChunkOwner owner)
        {
            if (owner.IsDetached)
                yield break;
            while (Shard.Rows.Read(owner.Key, CompletedRead, Shard.Outbox, out _, out ColdRead? cold) == FindOutcome.Cold)
                yield return new PendingIoWait(cold);
            if (owner.Row is not LargeRow { Manifest.Trees: { } roots } row || owner.IsDamaged)
                yield break;
            var fetch = new TreeFetch(this, owner);
            foreach (PendingIoWait wait in fetch.Run(roots))
            {
                // The lease keeps these trees from being garbage collected during the fetch.
                owner.Trees.AddLease(roots, ChunkSweep.ReleasedGraceMs(Shard), isComplete: false);
                yield return wait;
            }
            if (fetch.Missing is not null && Shard.Chunks.SpaceError is not null)
                Shard.Paging.Scrub.Repeat(partition);
            if (fetch.Missing is { } node && Shard.Chunks.SpaceError is null && owner.Row == row && row.IsPaged)
                owner.Trees.OnLost(node, row);
        }
    }
}
