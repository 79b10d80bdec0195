using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// What a <see cref="PendingIo"/> waits for: a disk read, work outside of the turn, other nodes, or by default the next
/// progress of the log or the next tick.
/// </summary>
internal readonly record struct PendingIoWait(ColdRead? Cold, bool IsForPeers = false)
{
    public static PendingIoWait Later => default;

    /// <summary>Whoever gets their answers resumes the errand.</summary>
    public static PendingIoWait ForPeers => new(null, IsForPeers: true);

    /// <summary>Others have their turn first.</summary>
    public static PendingIoWait ForOthers => Aside(static () => { });

    /// <summary>See <see cref="ColdRead.Aside"/>.</summary>
    public static PendingIoWait Aside(Action work, bool buildsValue = false) => new(ColdRead.Aside(work, buildsValue));
}

/// <summary>
/// Shard work that spans many turns, written as one iterator that yields whenever it has to wait, because a shard
/// cannot block or await. Any state may have changed when the iterator resumes.
/// </summary>
internal abstract class PendingIo(Shard shard) : IResumable
{
    private IEnumerator<PendingIoWait>? _steps;

    public Shard Shard => shard;

    public bool IsOver { get; private set; }

    /// <summary>The read that it waited for last.</summary>
    public ColdRead? Finished { get; private set; }

    /// <summary>The read that it is waiting for now, which others may wait for too.</summary>
    public ColdRead? Awaited => IsOver ? null : _steps?.Current.Cold;

    /// <summary>It begins in a later turn: who starts it may be looking at a record.</summary>
    public PendingIo Start()
    {
        shard.Park(this, PendingIoWait.ForOthers.Cold);
        return this;
    }

    public void Resume(ColdRead? finished)
    {
        Finished = finished;
        _steps ??= Run().GetEnumerator();
        IsOver = !_steps.MoveNext();
        if (!IsOver && !_steps.Current.IsForPeers)
            shard.Park(this, _steps.Current.Cold);
    }

    /// <summary>Visits the records of a partition in steps. By default, others get a turn after each step.</summary>
    public IEnumerable<PendingIoWait> Scan(
        byte keyspace, ushort partition, int recordsPerStep, IScanVisitor visitor,
        Func<IEnumerable<PendingIoWait>>? afterStep = null)
    {
        for (ulong from = 0; shard.Store.Counts(keyspace, partition).Records > 0;)
        {
            ScanOutcome outcome = shard.Store.Scan(
                keyspace, partition, from, recordsPerStep, Finished, visitor, out ulong end, out ColdRead? cold);
            if (outcome == ScanOutcome.Cold)
            {
                yield return new PendingIoWait(cold);
                continue;
            }
            foreach (PendingIoWait wait in afterStep?.Invoke() ?? [PendingIoWait.ForOthers])
                yield return wait;
            if ((from = end) == 0)
                break;
        }
    }

    /// <summary>The peers that a <see cref="ChunkSearch"/> asks, in order, until it has every chunk.</summary>
    public virtual IEnumerable<ushort> SourcesFor(ChunkOwner key) => ChunkCall.NodesOf(key);

    /// <summary>Whether the task may wait for a peer from which it needs no chunk right now.</summary>
    public virtual bool MayWaitFor(ushort peer) => true;

    protected abstract IEnumerable<PendingIoWait> Run();
}
