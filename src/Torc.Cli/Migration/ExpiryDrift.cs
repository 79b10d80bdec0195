using Torc.Cli.Migration.Sources;
using Torc.Cli.Restore;
using Torc.Cli.Terminal;

namespace Torc.Cli.Migration;

/// <summary>
/// Recognizes the expiry times that differ only because Redis before 7.0 replicates relative TTLs. Such a TTL counts
/// from the moment of its replay, so the key expires later by the lag, as it does on a Redis replica.
/// </summary>
/// <param name="lagMsMax">The longest time that a command can have waited for its replay.</param>
internal sealed class ExpiryDrift(long lagMsMax)
{
    /// <summary>The lag that is assumed for an import that another process ran.</summary>
    internal const long UnknownLagMs = 3_600_000;

    /// <summary>The tolerated difference between the clocks of Redis and Torc.</summary>
    internal const int ClockSkewMs = 1_000;

    private long _keys;

    /// <summary>The largest difference so far.</summary>
    internal long LargestMs { get; private set; }

    /// <summary>Null if no key differs in this way.</summary>
    internal string? Summary => _keys == 0 ? null
        : $"The expiry times of {CountText.Of(_keys, "key")} differ by up to {Screen.FormatCount(LargestMs)} ms, because "
            + "Redis before 7.0 replicates relative TTLs. They do not count as differences.";

    /// <summary>Returns null for a source whose expiry times must match exactly.</summary>
    internal static ExpiryDrift? For(IImportSource source, long lagMsMax) =>
        source is RedisSource { ReplicatesRelativeTtls: true } ? new ExpiryDrift(lagMsMax) : null;

    /// <summary>
    /// Returns true, and counts the key, if replication lag explains the difference between two expiry times. A time of
    /// 0 means no expiry.
    /// </summary>
    internal bool TryExplain(long sourceMs, long torcMs)
    {
        long lateMs = torcMs - sourceMs;
        if (sourceMs == 0 || torcMs == 0 || lateMs == 0 || lateMs < -ClockSkewMs || lateMs > lagMsMax + ClockSkewMs)
            return false;
        _keys++;
        LargestMs = Math.Max(LargestMs, Math.Abs(lateMs));
        return true;
    }
}
