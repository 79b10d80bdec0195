using System.Buffers.Text;
using Microsoft.Win32.SafeHandles;
using Torc.Node.Replication.Shards;
using Torc.Server.Platform.Logging;
using Torc.Server.Platform.Runtime;
using Torc.Server.Platform.Settings;

namespace Torc.Server.Hosting.Shards;

/// <summary>
/// Keeps the process at <c>maxmemory</c>: looks at its resident memory with each tick, and gives the shards what is left (<see cref="MemoryShares"/>).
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

    private readonly MemoryShares _shares = new();
    private readonly long[] _usedBytes = new long[shards.Count];
    private readonly SafeFileHandle? _pages = File.Exists(PagesFile) ? File.OpenHandle(PagesFile) : null; // now, while there are descriptors
    private long _leastHeapBytes = long.MaxValue;
    private long _collectsFromMicros, _warnsFromMicros;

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
            (_usedBytes[index], largeBytes) = (shards[index].Eviction.UsedBytes, largeBytes + shards[index].Eviction.LargeBytes);
        long storesBytesMax = settings.Now.Get(SettingTable.ResidentBytesMax) is > 0 and long given ? given : long.MaxValue;
        long share = _shares.Look(limitBytes, storesBytesMax, resident, _usedBytes, largeBytes);
        if (resident > limitBytes - (limitBytes / MemoryShares.KeptOneIn))
            CollectGarbage(limitBytes, largeBytes, now);
        if (_shares.IsTooLow && now >= _warnsFromMicros)
        {
            _warnsFromMicros = now + WarnedApartMicros;
            log.LimitTooLow(limitBytes >> 20, _shares.OtherBytes >> 20, (limitBytes / MemoryShares.KeptOneIn) >> 20);
        }
        return share;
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
