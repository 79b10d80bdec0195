using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Compares each key's chunks with its row. It deletes the chunks that the row no longer refers to, after a grace
/// period, and starts a repair if the row lacks any. The first sweep after a start discovers which chunks exist. Chunks
/// are the pieces of a large value. A key's owner object maps each of them to the time until which it is retained.
/// </summary>
internal sealed class ChunkSweep(ShardForChunks shard, bool discovers) : PendingIo(shard), IScanVisitor
{
    public const int IntervalMs = 1_000;

    private const int ChunksPerStep = 16;

    /// <summary>Deletion has to outpace the writers, who may fill many chunks in one turn.</summary>
    private const int DeletesPerYield = 64;

    private ushort _partition;

    /// <summary>
    /// How long a chunk is retained after the row stops referring to it, because another replica or a client may be
    /// about to ask for it.
    /// </summary>
    public static int ReleasedGraceMs(ShardCore shard) => 2 * shard.Options.OperationTimeoutMs;

    /// <summary>
    /// How long a chunk is retained if no row has referred to it yet. It is also the most that a reader can extend a
    /// chunk's retention.
    /// </summary>
    public static int UnusedGraceMs(ShardCore shard) => 30 * shard.Options.OperationTimeoutMs;

    public void Visit(in RecordView record)
    {
        var name = new RecordKey(record.Key[ChunkId.Bytes], _partition, record.Key[ChunkOwner.KeyOffset..]);
        Shard.Chunks.Table.OfStorageName(name).Chunks.TryAdd(ChunkId.Read(record.Key), ChunkOwner.InUse);
    }

    protected override IEnumerable<PendingIoWait> Run() => discovers
        ? Discover()
        : Shard.Chunks.Owners.Where(owner => owner.NextSweepMicros <= Shard.Now.MonotonicMicros).ToArray().SelectMany(Sweep);

    private IEnumerable<PendingIoWait> Discover()
    {
        for (_partition = 0; _partition < Shard.ClusterPartitionCount; _partition++)
        {
            foreach (PendingIoWait wait in Scan(KeyspaceSettings.ChunksId, _partition, ChunksPerStep, this))
                yield return wait;
        }
    }

    private IEnumerable<PendingIoWait> Sweep(ChunkOwner owner)
    {
        owner.Readers.Prune();
        if (owner.HasLongFetch)
            owner.Garbage.Postpone();
        while (!Shard.Chunks.Table.TryRemoveUnreadableRecord(owner, CompletedRead, out ColdRead? cold))
        {
            if (cold is null)
                break; // the log is full, and deleting chunks may be the way to free it
            yield return new PendingIoWait(cold);
        }
        while (!TryMark(owner, out ColdRead? cold))
        {
            if (cold is null)
                yield break;
            yield return new PendingIoWait(cold);
        }
        int deleted = 0;
        foreach (ChunkId chunk in owner.Chunks.Keys.Where(chunk => IsCollectable(owner, chunk)).ToArray())
        {
            while (IsCollectable(owner, chunk) && !owner.TryDeleteChunk(this, chunk, out PendingIoWait wait))
                yield return wait;
            if (++deleted % DeletesPerYield == 0)
                yield return PendingIoWait.Yield;
        }
        while (owner.MayBeForgotten && !Shard.Chunks.Table.TryForget(owner, CompletedRead, out ColdRead? cold))
            yield return new PendingIoWait(cold);
        yield return PendingIoWait.Yield;
    }

    /// <summary>
    /// Whether a chunk may be deleted. Its retention time must have run out before TryMark last compared the chunks
    /// with the row. A reference made since then would have renewed that time (<see cref="ChunkOwner.Retain"/>,
    /// <see cref="ChunkOwner.MarkInUse"/>).
    /// </summary>
    private bool IsCollectable(ChunkOwner owner, ChunkId chunk) =>
        owner.Chunks.TryGetValue(chunk, out long until)
        && until < Shard.Deadline(owner.Readers.MayNeed(chunk) ? -UnusedGraceMs(Shard) : 0)
        && until < owner.MarkedMicros;

    /// <summary>
    /// Marks the chunks that the row refers to. Returns false if the row must first be read from disk, or if the needed
    /// chunks cannot be determined now.
    /// </summary>
    private bool TryMark(ChunkOwner owner, out ColdRead? cold)
    {
        FindOutcome found = owner.FindRow(CompletedRead, out RecordView record, out cold);
        if (found is FindOutcome.Cold or FindOutcome.Damaged || owner.IsRunning<ChunkFetch>() || owner.IsPinned)
            return false;
        LocalRows.TryDecode(record, out RowView view);
        var row = view.Large as LargeRow;
        HashSet<ChunkId> used = [.. row?.Journal?.AllChunks ?? []];
        bool hasAllChunks = used.All(owner.Chunks.ContainsKey);
        bool isUnchanged = view.MaxVersion == owner.SeenVersion;
        if (WaitsForTransaction(owner, isIntact: row is not null && hasAllChunks && !owner.IsDamaged))
        {
            // The repair cannot wait, because the transaction may need replicas that must first copy this row.
            if (row is not null && (!hasAllChunks || owner.IsDamaged))
                Shard.Chunks.Checkpoint(owner, row);
            return false;
        }
        used.UnionWith(owner.Tasks.OfType<RowCheckpoint>().SelectMany(static checkpoint => checkpoint.Chunks));
        // When space is short, chunks that no row has referred to yet get only the short grace period, because they may
        // be left over from a refused upload.
        bool isOutOfSpace = Shard.Chunks.SpaceError is not null;
        // A negative grace period frees the chunks in this sweep.
        int graceMs = row is null && !view.IsChunked && Shard.Chunks.AreFreedEagerly ? -1 : ReleasedGraceMs(Shard);
        foreach ((ChunkId chunk, long until) in owner.Chunks)
            owner.Chunks[chunk] = used.Contains(chunk) ? ChunkOwner.InUse
                : until == ChunkOwner.InUse || isOutOfSpace ? Math.Min(until, Shard.Deadline(graceMs)) : until;
        owner.MeasureGarbage(row, used);
        owner.NeedsIdleCheckpoint = row is not null && Shard.Chunks.NeedsIdleCheckpoint(row);
        // Whether FLUSHDB or FLUSHALL has deleted the row.
        bool isFlushed = !view.IsAbsent && view.MaxVersion <= Shard.FlushWatermarkOf(owner.Key.Keyspace, owner.Key.Partition);
        if (row is null)
            owner.ClearDamage();
        // After a restart, no lease shows that the row of a prepared transaction needs the owner's tree nodes.
        owner.IsUnused = owner.IsIdle && !view.IsChunked && (owner.IsDetached || owner.SeenLockHolder is null);
        (owner.SeenVersion, owner.MarkedMicros) = (view.MaxVersion, Shard.Now.MonotonicMicros);
        owner.NextSweepMicros = hasAllChunks && isUnchanged && !isFlushed && used.Count == owner.Chunks.Count
            && !owner.NeedsIdleCheckpoint && !owner.IsCheckpointing
            ? Shard.Deadline(UnusedGraceMs(Shard))
            : 0;
        // A checkpoint writes the value as chunks again, which restores missing chunks and frees outdated ones.
        if (row is not null && (!hasAllChunks || owner.IsDamaged || (isUnchanged && owner.NeedsIdleCheckpoint)))
            Shard.Chunks.Checkpoint(owner, row);
        return true;
    }

    /// <summary>
    /// Whether the sweep must skip a key, because the row of a pending transaction may need chunks that the current row
    /// does not. A busy key is nearly always locked, so the first sweep that meets a transaction goes ahead. That is
    /// safe because preparing the transaction has marked its chunks as in use, so this sweep can only start their grace
    /// period, and no later one deletes them before the transaction has ended.
    /// </summary>
    private bool WaitsForTransaction(ChunkOwner owner, bool isIntact)
    {
        if (owner.IsDetached)
            return false;
        ulong dbKeyHash = Promises.DbKeyHashOf(owner.Key);
        object? holder = Shard.Locks.HolderOf(dbKeyHash), earlier = owner.SeenLockHolder;
        owner.SeenLockHolder = holder;
        return Shard.LegacyBatches.BlocksPromise(dbKeyHash, RequestId.None) // the older commit protocol
            || (holder is not null && (holder == earlier || !isIntact));
    }
}
