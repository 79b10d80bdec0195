using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// The event that a <see cref="PendingIo"/> waits for: a disk read, background work, replies from peers, or by default
/// the next progress of the log or the next tick.
/// </summary>
internal readonly record struct PendingIoWait(ColdRead? DiskRead, bool IsForPeers = false)
{
    public static PendingIoWait NextTickOrLogWrite => default;

    /// <summary>Waits for peers. The operation that receives a peer's reply resumes the task.</summary>
    public static PendingIoWait ForPeers => new(null, IsForPeers: true);

    /// <summary>Lets the shard's other work run first.</summary>
    public static PendingIoWait Yield => InBackground(static () => { });

    /// <summary>
    /// Waits for work that runs outside the shard's lock. The work is scheduled as if it were a disk read.
    /// </summary>
    public static PendingIoWait InBackground(Action work, bool buildsValue = false) => new(ColdRead.Offload(work, buildsValue));
}

/// <summary>
/// A long-running task of a shard, written as an iterator that yields whenever it has to wait, because a shard cannot
/// block or await. Any state may have changed when the iterator resumes.
/// </summary>
internal abstract class PendingIo(ShardForChunks shard) : IResumable
{
    private IEnumerator<PendingIoWait>? _steps;

    public ShardForChunks Shard => shard;

    public bool IsOver { get; private set; }

    /// <summary>The purpose with which the task stores chunks and tree nodes.</summary>
    public virtual WritePurpose Purpose => WritePurpose.Ordinary;

    /// <summary>The completed disk read with which the task was last resumed.</summary>
    public ColdRead? CompletedRead { get; private set; }

    /// <summary>The disk read that the task is waiting for, which other work may wait for too.</summary>
    public ColdRead? Awaited => IsOver ? null : _steps?.Current.DiskRead;

    /// <summary>
    /// Schedules the task. It does not run at once, because the caller may hold a view into the store's memory, which
    /// the task's own calls to the store would invalidate.
    /// </summary>
    public PendingIo Start()
    {
        shard.Park(this, PendingIoWait.Yield.DiskRead);
        return this;
    }

    public void Resume(ColdRead? finished)
    {
        CompletedRead = finished;
        _steps ??= Run().GetEnumerator();
        IsOver = !_steps.MoveNext();
        if (!IsOver && !_steps.Current.IsForPeers)
            shard.Park(this, _steps.Current.DiskRead);
    }

    /// <summary>
    /// Visits the records of a partition in steps. By default, it yields to other work after each step.
    /// </summary>
    public IEnumerable<PendingIoWait> Scan(
        byte keyspace, ushort partition, int recordsPerStep, IScanVisitor visitor,
        Func<IEnumerable<PendingIoWait>>? afterStep = null)
    {
        for (ulong from = 0; shard.Store.Counts(keyspace, partition).Records > 0;)
        {
            ScanOutcome outcome = shard.Store.Scan(
                keyspace, partition, from, recordsPerStep, CompletedRead, visitor, out ulong end, out ColdRead? cold);
            if (outcome == ScanOutcome.Cold) // the records must first be read from disk
            {
                yield return new PendingIoWait(cold);
                continue;
            }
            foreach (PendingIoWait wait in afterStep?.Invoke() ?? [PendingIoWait.Yield])
                yield return wait;
            if ((from = end) == 0)
                break;
        }
    }

    /// <summary>The peers that a <see cref="ChunkSearch"/> asks, in order, until it has every chunk.</summary>
    public virtual IEnumerable<ushort> SourcesFor(ChunkOwner key) => ChunkCall.OtherLiveReplicasOf(key);

    /// <summary>
    /// Whether the task may send a peer a keep-alive and wait for the reply. Keep-alives stop peers from deleting an
    /// old version of a value while this task is still copying it.
    /// </summary>
    public virtual bool MayWaitFor(ushort peer) => true;

    protected abstract IEnumerable<PendingIoWait> Run();
}
