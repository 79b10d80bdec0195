using Torc.Base;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Platform.Logging;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;

namespace Torc.Hosting.Shards;

/// <summary>
/// Enforces <c>maxmemory</c>. If the limit covers the whole process, the governor measures its resident memory on every
/// tick, and gives the shards the remainder (<see cref="MemoryShares"/>). Otherwise they get the entire limit. When the
/// container or machine runs low on memory, its limit is enforced in the same way.
/// The governor also triggers garbage collections, because the runtime would not reclaim evicted values until the heap
/// had doubled.
/// </summary>
internal sealed class MemoryGovernor(
    IReadOnlyList<Shard> shards, TransactionMemory transactions, LiveSettings settings, long segmentBytes,
    MemoryBrake brake, ILogger log)
{
    /// <summary>
    /// A collection is triggered when the heap has grown by the limit divided by this number, subject to the minimum
    /// growth and interval below.
    /// </summary>
    private const int GarbageDivisor = 32;
    private const long GarbageBytesMin = 4L << 20;
    private const long CollectionIntervalMicros = 100_000;

    private const long WarningIntervalMicros = 600_000_000;

    /// <summary>
    /// The log suggests <c>maxmemory-scope</c> if the overhead exceeds the limit divided by this number.
    /// </summary>
    private const int OverheadDivisor = 3;

    /// <summary>
    /// Below this memory limit, the byte pool is frugal (it retains fewer large arrays), because they would take too
    /// much of the limit.
    /// </summary>
    private const long FrugalBelowBytes = 2L << 30;

    private const long AllocatedBytesBetweenCompactions = 32L << 20;

    /// <summary>While a command waits for room, the stores get this long to shrink before a compaction.</summary>
    private const int TicksBeforeCompaction = 6;
    private const int FreeHeapDivisor = 8; // compact only if more than the limit divided by this is free

    /// <summary>The stores count as shrunk when they exceed their budget by at most the budget divided by this.</summary>
    private const int ShrunkToleranceDivisor = 8;

    /// <summary>The overdraft in multiples of the kept room, because a growing command asks for twice as much.</summary>
    private const int OverdraftFactor = 2;

    private readonly MemoryShares _shares = new();
    private readonly HeapCompactor _compactor = new();
    private readonly RoomShortfall _shortfall = new();
    private readonly long[] _usedBytes = new long[shards.Count];
    private long _leastHeapBytes = long.MaxValue; // the smallest heap since the last collection request
    private long _nextCollectionMicros, _nextWarningMicros;
    private long _warnedLimitBytes;
    private long _allocatedBytes;
    private int _ticksWithoutRoom;
    private bool _isMemoryShort; // Never cleared, because the shortage would return without the limit.

    /// <summary>Whether a memory limit is being enforced on the stores. May be read from any thread.</summary>
    internal bool IsEnforcing { get; private set; }

    private bool AreStoresAtMinimum =>
        _shares.IsLimitTooLow
        && _usedBytes.Sum() <= _shares.StoresBytes + (_shares.StoresBytes / ShrunkToleranceDivisor);

    /// <summary>
    /// Measures memory and updates the limits. Call it at every tick interval, from one thread that does not wait for
    /// the shards.
    /// </summary>
    internal void Tick()
    {
        var limits = new MemoryLimits(settings.Current, ProcessLimits.MemoryBytes);
        long resident = ResidentMemory.ReadBytes();
        long now = HostClock.MonotonicMicros;
        brake.Tick(limits.ProcessBytes, resident, now);
        brake.IsAtMinimum = AreStoresAtMinimum && resident - ReusableBytes() <= limits.TransactionCeilingBytes;
        _isMemoryShort |= limits.IsMemoryLow(resident, shards.Count, segmentBytes);
        bool hasMaxMemory = limits.Settings.Get(CacheSettings.MaxMemory) > 0;
        IsEnforcing = hasMaxMemory || _isMemoryShort;
        BytePool.IsLowMemoryMode = limits.ProcessBytes < FrugalBelowBytes;
        long wanted = LimitTransactions(limits, resident, now);
        (long share, long storesBytes) = IsEnforcing ? ShareOf(limits, resident, wanted, now) : (0, long.MaxValue);
        for (int index = 0; index < shards.Count; index++)
        {
            // An implied limit is one that the user did not configure, and never makes a disk-backed store evict keys.
            // Set this first, or a concurrent shard tick could evict keys to meet the new share.
            shards[index].Store.Cache.IsLimitAutomatic = !hasMaxMemory;
            // Limit the data loaded from disk to an equal share, or after a restart all shards would claim the spare
            // memory.
            shards[index].Store.Cache.LimitPreloading(storesBytes / shards.Count);
            shards[index].Eviction.BytesMax = share;
        }
    }

    /// <summary>Returns how much the process will grow for the commands that need room.</summary>
    private long LimitTransactions(MemoryLimits limits, long resident, long now)
    {
        long wanted = transactions.WantedBytes(now);
        long planned = Math.Max(wanted, transactions.KeptBytes(now) - transactions.AllocatedBytes);
        long reusable = planned == 0 ? 0 : ReusableBytes();
        transactions.BytesMax = IsEnforcing ? limits.TransactionBytes : long.MaxValue;
        transactions.RoomBytes = limits.TransactionCeilingBytes - resident + reusable;
        bool mayOverdraw = resident <= limits.TransactionCeilingBytes && AreStoresAtMinimum;
        _shortfall.Tick(wanted > 0 ? wanted - transactions.RoomBytes : 0, transactions.KeptBytes(now) > 0, now);
        transactions.OverdraftBytes = Math.Max(
            mayOverdraw ? OverdraftFactor * transactions.KeptBytes(now) : 0,
            _shortfall.Bytes > 0 ? _shortfall.Bytes + limits.TransactionCeilingBytes - limits.ProcessBytes : 0);
        _ticksWithoutRoom = wanted > 0 && wanted > transactions.RoomBytes ? _ticksWithoutRoom + 1 : 0;
        if (_ticksWithoutRoom >= TicksBeforeCompaction && HasMuchFreeHeap(limits.ProcessBytes))
            _compactor.Request(now);
        return limits.CanShrinkStores ? Math.Max(0, planned - reusable) : 0;
    }

    /// <summary>
    /// Returns the free heap space that a large buffer can use without growing the process. This excludes the gaps
    /// between small objects.
    /// </summary>
    private static long ReusableBytes()
    {
        GCMemoryInfo heap = GC.GetGCMemoryInfo();
        long gaps = heap.GenerationInfo[GC.MaxGeneration].FragmentationAfterBytes;
        return Math.Max(0, heap.TotalCommittedBytes - gaps - GC.GetTotalMemory(forceFullCollection: false));
    }

    /// <summary>
    /// Whether a compaction would free much memory. Everything on the heap except live large values counts as free.
    /// </summary>
    private bool HasMuchFreeHeap(long limitBytes) =>
        GC.GetGCMemoryInfo().TotalCommittedBytes - shards.Sum(static shard => shard.Eviction.LargeBytes)
            > limitBytes / FreeHeapDivisor;

    /// <summary>Returns the memory limit for each shard's store, and for all stores together.</summary>
    private (long Share, long StoresBytes) ShareOf(MemoryLimits limits, long resident, long wanted, long now)
    {
        long largeBytes = 0; // large values, which the stores keep on the .NET heap
        for (int index = 0; index < shards.Count; index++)
        {
            _usedBytes[index] = shards[index].Eviction.UsedBytes;
            largeBytes += shards[index].Eviction.LargeBytes;
        }
        long givenBytes = limits.Settings.Get(CacheSettings.MaxMemory);
        long dataBytes = CacheSettings.LimitOf(limits.Settings, MemoryScope.Data);
        long storesBytesMax = givenBytes == 0 ? limits.AutomaticStoresLimitBytes
            : limits.Settings.Get(SettingTable.ResidentBytesMax) is > 0 and long given ? given
            : long.MaxValue;
        if (dataBytes > 0)
            storesBytesMax = Math.Min(storesBytesMax, dataBytes);
        bool countsDataOnly = dataBytes > 0 && !_isMemoryShort;
        long limitBytes = countsDataOnly ? dataBytes : limits.ProcessBytes;
        if (IsNear(resident + wanted, limits.ProcessBytes) || (dataBytes > 0 && IsNear(_usedBytes.Sum(), dataBytes)))
            CollectGarbage(dataBytes > 0 ? dataBytes : limitBytes, largeBytes, now);
        if (countsDataOnly)
            return (Math.Max(1, MemoryShares.FairShare(storesBytesMax, _usedBytes)), storesBytesMax);
        long share = _shares.Update(limitBytes, storesBytesMax, resident + wanted, _usedBytes, largeBytes);
        if (_shares.IsLimitTooLow && resident > limitBytes)
            CompactAfterChurn(now);
        if (givenBytes > 0 && dataBytes == 0 && wanted == 0)
            WarnOfOverhead(limitBytes, now);
        return (share, _shares.StoresBytes);
    }

    /// <summary>
    /// Compacts the heap if the process has allocated heavily since it last did. Without such churn the limit is simply
    /// too low, and a compaction would not help.
    /// </summary>
    private void CompactAfterChurn(long now)
    {
        long allocatedBytes = GC.GetTotalAllocatedBytes();
        if (allocatedBytes - _allocatedBytes >= AllocatedBytesBetweenCompactions && _compactor.Request(now))
            _allocatedBytes = allocatedBytes;
    }

    private static bool IsNear(long bytes, long limitBytes) =>
        bytes > limitBytes - (limitBytes / MemoryShares.MinShareDivisor);

    private void WarnOfOverhead(long limitBytes, long now)
    {
        if (_shares.IsLimitTooLow && now >= _nextWarningMicros)
        {
            _nextWarningMicros = now + WarningIntervalMicros;
            _warnedLimitBytes = limitBytes;
            log.LimitTooLow(limitBytes >> 20, _shares.OverheadBytes >> 20, (limitBytes / MemoryShares.MinShareDivisor) >> 20);
        }
        else if (_shares.OverheadBytes > limitBytes / OverheadDivisor && _warnedLimitBytes != limitBytes)
        {
            _warnedLimitBytes = limitBytes;
            log.LargeOverhead(limitBytes >> 20, _shares.OverheadBytes >> 20);
        }
    }

    private void CollectGarbage(long limitBytes, long largeBytes, long now)
    {
        long otherBytes = GC.GetTotalMemory(forceFullCollection: false) - largeBytes;
        _leastHeapBytes = Math.Min(_leastHeapBytes, otherBytes);
        bool hasGrown = otherBytes - _leastHeapBytes >= Math.Max(GarbageBytesMin, limitBytes / GarbageDivisor);
        // The buffers of a large reply can survive a collection and then become garbage, without any further growth.
        bool isLastResort = brake is { IsOn: true, IsAtMinimum: false } && AreStoresAtMinimum;
        if (!(hasGrown || isLastResort) || now < _nextCollectionMicros)
            return;
        (_leastHeapBytes, _nextCollectionMicros) = (long.MaxValue, now + CollectionIntervalMicros);
        ThreadPool.UnsafeQueueUserWorkItem(static _ => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false), null);
    }
}
