using Torc.Server.Platform.Settings;

namespace Torc.Server.Hosting.Shards;

/// <summary>The limits that follow from <c>maxmemory</c> and from the memory of the container or machine.</summary>
/// <param name="Settings">The node's settings.</param>
/// <param name="AvailableBytes">The container's memory limit, or the machine's memory.</param>
internal readonly record struct MemoryLimits(SettingValues Settings, long AvailableBytes)
{
    /// <summary>Recovery gets this part of the limit. The rest is for the runtime and the key directories.</summary>
    private const int RecoveryOneIn = 4;

    /// <summary>The limit that keeps the process within the available memory even if it is exceeded by 10%.</summary>
    internal long ImpliedBytes => AvailableBytes / 11 * 10;

    /// <summary>The limit on the resident memory of the process.</summary>
    internal long ProcessBytes => CacheSettings.LimitOf(Settings, MemoryScope.Process) is > 0 and long given
        ? Math.Min(given, ImpliedBytes)
        : ImpliedBytes;

    /// <summary>
    /// How many shards recover at once, and the memory for each. A shard also holds the index of one segment, which can
    /// be as large as the segment, so a small limit allows fewer shards.
    /// </summary>
    internal (int Shards, long BytesEach) Recovery(int shards, long segmentBytes)
    {
        long bytes = ProcessBytes / RecoveryOneIn;
        int atOnce = (int)Math.Clamp(bytes / segmentBytes, 1, shards);
        return (atOnce, bytes / atOnce);
    }
}
