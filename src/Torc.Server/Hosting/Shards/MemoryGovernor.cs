using System.Buffers.Text;
using Microsoft.Win32.SafeHandles;
using Torc.Node.Replication.Shards;
using Torc.Server.Platform.Logging;
using Torc.Server.Platform.Runtime;
using Torc.Server.Platform.Settings;

namespace Torc.Server.Hosting.Shards;

/// <summary>
/// Enforces <c>maxmemory</c>. If the limit covers the whole process, the governor measures its resident memory on every
/// tick, and gives the shards what is left (<see cref="MemoryShares"/>). Otherwise they get the entire limit.
/// Evicted collections are garbage of the runtime's heap, which the runtime would collect only when that has doubled: so the governor has it collected sooner.
/// </summary>
internal sealed class MemoryGovernor(IReadOnlyList<Shard> shards, LiveSettings settings, ILogger log) : IDisposable
{
    private const string PagesFile = "/proc/self/statm";
    private const int PagesFileBytesMax = 128;

    /// <summary>The heap is collected when it has grown by this part of the limit, one in so many, and not more often than so.</summary>
    private const int GarbageOneIn = 32;
    private const long GarbageBytesMin = 4L << 20;
    private const long CollectedApartMicros = 100_000;

    private const long WarnedApartMicros = 600_000_000;

    /// <summary>The log suggests <c>maxmemory-scope</c> if the overhead exceeds this fraction of the limit.</summary>
    private const int OverheadOneIn = 3;

    private readonly MemoryShares _shares = new();
    private readonly long[] _usedBytes = new long[shards.Count];
    private readonly SafeFileHandle? _pages = File.Exists(PagesFile) ? File.OpenHandle(PagesFile) : null; // now, while there are descriptors
    private long _leastHeapBytes = long.MaxValue;
    private long _collectsFromMicros, _warnsFromMicros;
    private long _warnedLimitBytes;

    /// <summary>Before each tick of the shards, from one thread.</summary>
    internal void Look()
    {
        long limitBytes = settings.Now.Get(CacheSettings.MaxMemory);
        long share = limitBytes == 0 ? 0 : ShareOf(limitBytes);
        for (int index = 0; index < shards.Count; index++)
            shards[index].Eviction.BytesMax = share;
    }

    public void Dispose() => _pages?.Dispose();

    private long ShareOf(long limitBytes)
    {
        long resident = ResidentBytes(), now = HostClock.MonotonicMicros, largeBytes = 0;
        for (int index = 0; index < shards.Count; index++)
        {
            _usedBytes[index] = shards[index].Eviction.UsedBytes;
            largeBytes += shards[index].Eviction.LargeBytes;
        }
        bool countsDataOnly = settings.Now.Get(CacheSettings.Scope) == MemoryScope.Data;
        if ((countsDataOnly ? _usedBytes.Sum() : resident) > limitBytes - (limitBytes / MemoryShares.KeptOneIn))
            CollectGarbage(limitBytes, largeBytes, now);
        long storesBytesMax =
            settings.Now.Get(SettingTable.ResidentBytesMax) is > 0 and long given ? given : long.MaxValue;
        if (countsDataOnly)
            return Math.Max(1, MemoryShares.Level(Math.Min(limitBytes, storesBytesMax), _usedBytes));
        long share = _shares.Look(limitBytes, storesBytesMax, resident, _usedBytes, largeBytes);
        WarnOfOverhead(limitBytes, now);
        return share;
    }

    private void WarnOfOverhead(long limitBytes, long now)
    {
        if (_shares.IsTooLow && now >= _warnsFromMicros)
        {
            _warnsFromMicros = now + WarnedApartMicros;
            _warnedLimitBytes = limitBytes;
            log.LimitTooLow(limitBytes >> 20, _shares.OtherBytes >> 20, (limitBytes / MemoryShares.KeptOneIn) >> 20);
        }
        else if (_shares.OtherBytes > limitBytes / OverheadOneIn && _warnedLimitBytes != limitBytes)
        {
            _warnedLimitBytes = limitBytes;
            log.LargeOverhead(limitBytes >> 20, _shares.OtherBytes >> 20);
        }
    }

    private void CollectGarbage(long limitBytes, long largeBytes, long now)
    {
        long beside = GC.GetTotalMemory(forceFullCollection: false) - largeBytes;
        _leastHeapBytes = Math.Min(_leastHeapBytes, beside);
        if (beside - _leastHeapBytes < Math.Max(GarbageBytesMin, limitBytes / GarbageOneIn) || now < _collectsFromMicros)
            return;
        (_leastHeapBytes, _collectsFromMicros) = (long.MaxValue, now + CollectedApartMicros);
        ThreadPool.UnsafeQueueUserWorkItem(static _ => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false), null);
    }

    /// <summary>The second number of the file, in pages.</summary>
    private long ResidentBytes()
    {
        if (_pages is null)
            return Environment.WorkingSet;
        Span<byte> text = stackalloc byte[PagesFileBytesMax];
        text = text[..RandomAccess.Read(_pages, text, 0)];
        return Utf8Parser.TryParse(text[(text.IndexOf((byte)' ') + 1)..], out long pages, out _) ? pages * Environment.SystemPageSize : Environment.WorkingSet;
    }
}
