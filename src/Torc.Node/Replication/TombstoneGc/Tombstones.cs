namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// The entry point for a shard's tombstone collection. <see cref="WatermarkScheduler"/> starts attempts to raise GC
/// watermarks, <see cref="WatermarkParticipant"/> takes part in every node's attempts, and
/// <see cref="YoungTombstones"/> and <see cref="TombstoneSweep"/> remove the tombstones that a watermark has made
/// unnecessary. A GC watermark is the timestamp up to which the nodes have agreed to collect tombstones.
/// </summary>
public sealed class Tombstones
{
    private readonly ShardForTombstoneGc _shard;

    internal Tombstones(ShardForTombstoneGc shard)
    {
        _shard = shard;
        Participant = new WatermarkParticipant(shard);
        Scheduler = new WatermarkScheduler(shard);
        Sweep = new TombstoneSweep(shard);
        YoungTombstones = new YoungTombstones(shard);
    }

    /// <summary>The number of tombstones collected since the process started.</summary>
    public long Collected => Sweep.Collected + YoungTombstones.Collected;

    /// <summary>
    /// Returns the wall-clock time up to which a partition's tombstones are collected, or 0 if it has no GC watermark.
    /// The caller must hold the shard's lock.
    /// </summary>
    public long WatermarkMs(int partition) => (long)(_shard.GcWatermarks.InEffect(partition) >> Version.CounterBits);

    internal WatermarkParticipant Participant { get; }

    internal WatermarkScheduler Scheduler { get; }

    internal TombstoneSweep Sweep { get; }

    /// <summary>The recently arrived tombstones, which other replicas may not have yet.</summary>
    internal YoungTombstones YoungTombstones { get; }

    /// <summary>Called each tick.</summary>
    internal void Run()
    {
        YoungTombstones.OnTick();
        Scheduler.Run();
        Sweep.Run();
    }

    /// <summary>Called when the local replica of a partition falls out of sync.</summary>
    internal void OnOutOfSync(ushort partition)
    {
        _shard.GcWatermarks.OnOutOfSync(partition);
        Abandon(partition);
    }

    /// <summary>
    /// Cancels a partition's watermark agreement and collection. The watermark that is in effect stays.
    /// </summary>
    internal void Abandon(ushort partition)
    {
        Participant.Abandon(partition);
        YoungTombstones.Abandon(partition);
        Sweep.Abandon(partition);
    }
}
