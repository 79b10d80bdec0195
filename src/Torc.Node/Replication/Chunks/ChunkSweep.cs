using Torc.Core.Cells;
using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Large;
using Torc.Core.Maps;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Compares each key's chunks with its row. It deletes the chunks that the row no longer refers to, after a grace
/// period, and starts a repair if the row lacks any. The first sweep after a start discovers which chunks exist.
/// </summary>
internal sealed class ChunkSweep(Shard shard, bool surveys) : PendingIo(shard), IScanVisitor
{
    public const int IntervalMs = 1_000;

    private const int ChunksPerTurn = 16;

    private ushort _partition;

    /// <summary>
    /// How long a chunk is retained after the row stops referring to it, because another replica or a client may be
    /// about to ask for it.
    /// </summary>
    public static int FormerMs(Shard shard) => 2 * shard.Options.OperationTimeoutMs;

    /// <summary>
    /// How long a chunk is retained if no row has referred to it yet. It is also the most that a reader can extend a
    /// chunk's retention.
    /// </summary>
    public static int UnusedMs(Shard shard) => 30 * shard.Options.OperationTimeoutMs;

    public void Visit(in RecordView record) =>
        Shard.Chunks.OwnerOf(new RecordKey(record.Key[ChunkId.Bytes], _partition, record.Key[ChunkOwner.NameAt..]))
            .Chunks.TryAdd(ChunkId.Read(record.Key), ChunkOwner.InUse);

    protected override IEnumerable<PendingIoWait> Run() => surveys
        ? Survey()
        : Shard.Chunks.Owners.Where(owner => owner.DueMicros <= Shard.Now.MonotonicMicros).ToArray().SelectMany(Sweep);

    private IEnumerable<PendingIoWait> Survey()
    {
        for (_partition = 0; _partition < Shard.ClusterPartitionCount; _partition++)
        {
            foreach (PendingIoWait wait in Scan(KeyspaceSettings.PartsId, _partition, ChunksPerTurn, this))
                yield return wait;
        }
    }

    private IEnumerable<PendingIoWait> Sweep(ChunkOwner owner)
    {
        while (!TryMark(owner, out ColdRead? cold))
        {
            if (cold is null)
                yield break;
            yield return new PendingIoWait(cold);
        }
        int forgotten = 0;
        foreach (ChunkId part in owner.Chunks.Keys.Where(part => IsOld(owner, part)).ToArray())
        {
            while (IsOld(owner, part) && !owner.TryForget(this, part, out PendingIoWait wait))
                yield return wait;
            if (++forgotten % ChunksPerTurn == 0)
                yield return PendingIoWait.ForOthers;
        }
        if (owner.IsIdle)
            Shard.Chunks.Forget(owner);
        yield return PendingIoWait.ForOthers;
    }

    /// <summary>
    /// Whether a chunk may be deleted. Every new reference to a chunk renews its retention time
    /// (<see cref="ChunkOwner.Retain"/>, <see cref="ChunkOwner.Use"/>), so a chunk whose time precedes the last mark
    /// phase is unreferenced.
    /// </summary>
    private bool IsOld(ChunkOwner owner, ChunkId part) =>
        owner.Chunks.TryGetValue(part, out long until)
        && until < Shard.Deadline(Shard.Now.MonotonicMicros < owner.ReadUntilMicros ? -UnusedMs(Shard) : 0)
        && until < owner.MarkedMicros;

    /// <summary>
    /// Marks the chunks that the row refers to. Returns false if the row must first be read from disk, or if the needed
    /// chunks cannot be determined now.
    /// </summary>
    private bool TryMark(ChunkOwner owner, out ColdRead? cold)
    {
        FindOutcome found = Shard.Store.Find(owner.Key, Finished, out RecordView record, out cold);
        if (found is FindOutcome.Cold or FindOutcome.Damaged || owner.IsGathering || Shard.Batches.BlocksPromise(Promises.GateOf(owner.Key), RequestId.None))
            return false;
        if (Shard.Locks.HolderOf(Promises.GateOf(owner.Key)) is not null)
            return false; // a transaction may be about to write a row with these chunks
        LocalRows.TryDecode(record, out RowView view);
        var row = view.Large as LargeRow;
        HashSet<ChunkId> used = [.. row?.Journal?.All ?? []];
        // A partly uploaded value that was refused may be using up the space.
        bool isShort = Shard.Chunks.Shortage is not null;
        int formerMs = row is null && !view.IsChunked && Shard.Chunks.AreFreedEagerly ? -1 : FormerMs(Shard);
        foreach ((ChunkId part, long until) in owner.Chunks)
            owner.Chunks[part] = used.Contains(part) ? ChunkOwner.InUse
                : until == ChunkOwner.InUse || isShort ? Math.Min(until, Shard.Deadline(formerMs)) : until;
        bool isWhole = used.All(owner.Chunks.ContainsKey), rests = view.MaxVersion == owner.SeenVersion;
        bool isFlushed = !view.IsAbsent && view.MaxVersion <= Shard.FlushWatermarkOf(owner.Key.Keyspace, owner.Key.Partition);
        if (row is null)
            owner.ClearDamage();
        (owner.SeenVersion, owner.MarkedMicros) = (view.MaxVersion, Shard.Now.MonotonicMicros);
        owner.DueMicros = isWhole && rests && !isFlushed && used.Count == owner.Chunks.Count ? Shard.Deadline(UnusedMs(Shard)) : 0;
        if (row is not null && (!isWhole || owner.IsDamaged || (rests && Shard.Chunks.IsDueAtRest(row))))
            Shard.Chunks.Checkpoint(owner, row);
        return true;
    }
}
