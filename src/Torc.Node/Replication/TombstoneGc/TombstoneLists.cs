using Torc.Core.Rows;
using Torc.Node.Replication.Paxos;
using Torc.Storage;

namespace Torc.Node.Replication.TombstoneGc;

/// <summary>
/// Lists each partition's tombstones as they are stored. Only tombstones that a replica had when it closed a timestamp
/// are certain to reach all replicas, so only those may be collected under that watermark. A tombstone's version does
/// not show when it arrived, because an expired or evicted row becomes a delete of its own versions. Its position in
/// the list does.
/// </summary>
/// <remarks>
/// The lists are in memory only, and their size is limited. <see cref="TombstoneSweep"/> adds the tombstones from
/// before a restart, and those for which there was no room. Listing a tombstone late, or twice, is always safe.
/// </remarks>
internal sealed class TombstoneLists(ShardForTombstoneGc shard)
{
    /// <summary>Every partition has room for this many, so that one that cannot collect does not stop others.</summary>
    public const int EntriesPerPartitionMin = 512;

    /// <summary>Entries take 24 bytes, so all of them take at most a tenth of the shard's memory.</summary>
    private const int MemoryBytesPerEntry = 256;

    /// <summary>The smoothing window of the moving average of key lengths.</summary>
    private const int MeanWindow = 64;

    private readonly TombstoneList?[] _lists = new TombstoneList?[shard.PartitionsMax];

    /// <summary>The entries of all partitions.</summary>
    public long Count { get; private set; }

    /// <summary>The entries that have been added since the process started.</summary>
    public long Added { get; private set; }

    /// <summary>The stored tombstones that were new deletes, as opposed to expired keys, hints and repairs.</summary>
    public long RecentDeletes { get; private set; }

    public double MeanKeyBytes { get; private set; }

    /// <summary>How far a watermark has to pass the arrival of a tombstone with request IDs.</summary>
    public long RequestHoldMs =>
        Math.Max(0, LifetimeMsOf(RequestId.None) - WatermarkScheduler.UsualLagMs(shard.Options));

    /// <summary>No entry waits beyond this time, unless a clock was wrong.</summary>
    private long HorizonMs => shard.Now.WallMs + (2L * shard.Options.ClockSkewMsMax) + Math.Min(
        shard.Options.TombstoneAgeMs, Math.Max(InDoubtRequests.ClientIdLifetimeMs, shard.Options.UpdateLifetimeMs));

    public TombstoneList? Find(ushort partition) => _lists[partition];

    /// <summary>Returns the position after all of the partition's arrivals so far.</summary>
    public long EndOf(ushort partition) => _lists[partition]?.End ?? 0;

    /// <summary>Whether a scan may add only to the lists below half of <see cref="EntriesPerPartitionMin"/>.</summary>
    public bool IsHalfFull => Count >= CountMax / 2;

    /// <summary>Beyond this, only the lists below <see cref="EntriesPerPartitionMin"/> still grow.</summary>
    public long CountMax =>
        Math.Min(shard.Options.ListedTombstonesMax, shard.Store.Cache.BytesMax / MemoryBytesPerEntry);

    /// <summary>A scan leaves half of the room to new tombstones, which would otherwise need another scan.</summary>
    public bool HasRoomForScan(ushort partition) =>
        (_lists[partition]?.Count ?? 0) < EntriesPerPartitionMin / 2 || !IsHalfFull;

    /// <summary>Loads lists that are about to grow into the CPU cache, so that their misses overlap.</summary>
    public void Prefetch(ReadOnlySpan<ushort> partitions)
    {
        foreach (ushort partition in partitions)
        {
            if (_lists[partition] is { } list)
                CpuCache.Prefetch(list, TombstoneList.ObjectBytes);
        }
        foreach (ushort partition in partitions)
            _lists[partition]?.PrefetchEntries();
    }

    public void OnStored(in RecordKey key, in RowView tombstone)
    {
        RecentDeletes += tombstone.MaxVersion.Stamp >= shard.Rows.RecentStampMin ? 1 : 0;
        if (_lists[key.Partition] is { Count: >= EntriesPerPartitionMin } && Count >= CountMax)
        {
            shard.Tombstones.Sweep.Request(key.Partition);
            return;
        }
        TombstoneList list = Add(key, tombstone);
        // During an agreement, this may be a tombstone that another replica had before it closed the timestamp.
        if (shard.GcWatermarks.Of(key.Partition) is var own && own.ClosedUpTo > own.GcWatermark
            && tombstone.MaxVersion.Stamp <= own.ClosedUpTo)
            list.MarkStragglers();
        // A replica that is catching up may copy a tombstone that its peer is about to collect.
        else if (!shard.IsInSync(key.Partition)
            && tombstone.MaxVersion.Stamp <= shard.GcWatermarks.InEffect(key.Partition))
            list.MarkStragglers();
    }

    /// <summary>Lists a tombstone that a scan has found.</summary>
    public void OnFound(in RecordKey key, in RowView tombstone)
    {
        TombstoneList list = Add(key, tombstone);
        // An agreement in progress collects only what this replica had listed when it closed the timestamp.
        if (shard.GcWatermarks.Of(key.Partition) is var own
            && tombstone.MaxVersion.Stamp <= Math.Max(own.GcWatermark, own.ClosedUpTo))
            list.MarkStragglers();
    }

    public ListedTombstone Take(TombstoneList list)
    {
        Count--;
        return list.Take();
    }

    /// <inheritdoc cref="TombstoneList.Keep"/>
    public void Keep(TombstoneList list, in ListedTombstone entry)
    {
        Count++;
        list.Keep(entry);
    }

    /// <summary>
    /// Keeps an entry whose version no watermark has passed yet. If a wrong clock has put that version far into the
    /// future, the entry is dropped until then, because it would cause one useless agreement after another.
    /// </summary>
    public void KeepUntilPassed(TombstoneList list, in ListedTombstone entry, Version version)
    {
        if (version.WallMs < HorizonMs)
            Keep(list, entry with { CollectableAtMs = version.WallMs + 1 });
        else
            list.DeferredUntilMs = Math.Min(list.DeferredUntilMs, version.WallMs);
    }

    /// <summary>
    /// Treats the entries that wait longer than any request ID lasts as if they had just arrived, and scans for the
    /// dropped ones once the clock or the watermark has reached them.
    /// </summary>
    public void ReviewWrongTimes(ushort partition)
    {
        if (_lists[partition] is not { } list)
            return;
        list.Rewind(HorizonMs, shard.Now.WallMs + RequestHoldMs);
        if (list.DeferredUntilMs > Math.Max(shard.Now.WallMs, shard.Tombstones.WatermarkMs(partition)))
            return;
        list.DeferredUntilMs = long.MaxValue;
        shard.Tombstones.Sweep.Request(partition);
    }

    /// <summary>Empties the list of a partition whose rows have left this node.</summary>
    public void Clear(ushort partition)
    {
        if (_lists[partition] is not { Count: > 0 } list)
            return;
        while (list.Count > 0)
            Take(list);
        list.BeginCollection(shard.Now.MonotonicMicros);
        list.Trim();
    }

    /// <summary>Returns how long a tombstone has to record a request ID, because the request may be repeated.</summary>
    public long LifetimeMsOf(RequestId id) => Math.Min(
        shard.Options.TombstoneAgeMs,
        id.Node == RequestId.ClientSuppliedNode ? InDoubtRequests.ClientIdLifetimeMs : shard.Options.UpdateLifetimeMs);

    private TombstoneList Add(in RecordKey key, in RowView tombstone)
    {
        TombstoneList list = _lists[key.Partition] ??= new TombstoneList();
        list.Add(EntryFor(key, tombstone), shard.Now.MonotonicMicros);
        Count++;
        Added++;
        MeanKeyBytes += (key.Key.Length - MeanKeyBytes) / MeanWindow;
        return list;
    }

    /// <summary>
    /// A tombstone waits until the watermark has passed its arrival, although its version may be much older. A renewal
    /// that raced with an expiry builds on that version, and a replica that had collected the tombstone would take the
    /// renewal for a deleted value. A client's delete also waits for its request IDs to expire.
    /// </summary>
    private ListedTombstone EntryFor(in RecordKey key, in RowView tombstone)
    {
        long arrivalMs = (long)(shard.Clock.Read(shard.Now) >> Version.CounterBits), idsExpireMs = 0;
        bool holdsClientId = false;
        for (ReadOnlySpan<byte> ids = tombstone.RequestIds; RowRequestIds.TryRead(ref ids, out RowRequestEntry entry);)
        {
            long expiresMs = entry.WrittenMs + LifetimeMsOf(entry.Id);
            idsExpireMs = Math.Max(idsExpireMs, expiresMs);
            holdsClientId |= entry.Id.Node == RequestId.ClientSuppliedNode && expiresMs > arrivalMs;
        }
        bool holdsIds = idsExpireMs > arrivalMs;
        long atMs = Math.Max(tombstone.MaxVersion.WallMs + 1, arrivalMs);
        if (holdsIds)
            atMs = Math.Max(atMs + RequestHoldMs, idsExpireMs - WatermarkScheduler.UsualLagMs(shard.Options));
        return new ListedTombstone(key, tombstone.MaxVersion, atMs, holdsIds, holdsClientId);
    }
}
