namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// The entry point for a shard's tombstone collection. <see cref="TombstoneLists"/> notes each tombstone,
/// <see cref="WatermarkScheduler"/> starts attempts to raise GC watermarks, <see cref="WatermarkParticipant"/> takes
/// part in every node's attempts, and <see cref="TombstoneCollector"/> removes the tombstones that a watermark has made
/// unnecessary. A GC watermark is the timestamp up to which the nodes have agreed to collect tombstones.
/// </summary>
public sealed class Tombstones
{
    private readonly ShardForTombstoneGc _shard;
    private readonly CollectionBackpressure _backpressure;

    internal Tombstones(ShardForTombstoneGc shard)
    {
        _shard = shard;
        _backpressure = new CollectionBackpressure(shard);
        Lists = new TombstoneLists(shard);
        Sweep = new TombstoneSweep(shard);
        Pressure = new TombstonePressure(shard);
        Absent = new AbsentNodes(shard);
        SlowTransactions = new SlowTransactions(shard);
        Rejoins = new Rejoins(shard);
        Scheduler = new WatermarkScheduler(shard);
        Participant = new WatermarkParticipant(shard);
        Collector = new TombstoneCollector(shard);
    }

    /// <summary>The number of tombstones collected since the process started.</summary>
    public long Collected => Collector.Collected;

    /// <summary>The entries in the lists of tombstones. The caller must hold the shard's lock.</summary>
    public long Listed => Lists.Count;

    /// <inheritdoc cref="WatermarkScheduler.OverdueMs"/>
    public long OverdueMs => Scheduler.OverdueMs;

    /// <summary>
    /// Returns the wall-clock time up to which a partition's tombstones are collected, or 0 if it has no GC watermark.
    /// The caller must hold the shard's lock.
    /// </summary>
    public long WatermarkMs(int partition) => (long)(_shard.GcWatermarks.InEffect(partition) >> Version.CounterBits);

    internal TombstoneLists Lists { get; }

    internal TombstoneSweep Sweep { get; }

    internal TombstonePressure Pressure { get; }

    internal AbsentNodes Absent { get; }

    internal SlowTransactions SlowTransactions { get; }

    internal Rejoins Rejoins { get; }

    internal WatermarkScheduler Scheduler { get; }

    internal WatermarkParticipant Participant { get; }

    internal TombstoneCollector Collector { get; }

    /// <summary>Asks for a new watermark within the tombstone age, even if the partition has no tombstones.</summary>
    internal void RequestWatermark(ushort partition) => Scheduler.Request(partition);

    /// <summary>Called each tick.</summary>
    internal void Run()
    {
        Pressure.OnTick();
        Absent.OnTick();
        Rejoins.OnTick();
        Collector.OnTick();
        Sweep.Run();
        Scheduler.Run();
        _backpressure.OnTick();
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
        Collector.Abandon(partition);
        Rejoins.Forget(partition);
        Lists.Find(partition)?.MarkStragglers();
    }
}
