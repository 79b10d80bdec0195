using Torc.Base;
using Torc.Platform.Settings;

namespace Torc.Hosting.Clients;

/// <summary>
/// Applies Redis's output buffer limits to a slow subscriber. It is disconnected as soon as it exceeds the hard limit,
/// or after it has exceeded the soft limit for too long.
/// </summary>
internal struct SubscriberOutputLimit
{
    private const long MicrosPerSecond = 1_000 * Instant.MicrosPerMs;
    private long _overSoftSinceMicros;

    internal static bool ExceedsHardLimit(OutputLimits limits, long waitingBytes) => limits.SubscriberBytes > 0 && waitingBytes > limits.SubscriberBytes;

    /// <summary>Returns whether the subscriber must be disconnected. Call it about once a second.</summary>
    internal bool ShouldDisconnect(OutputLimits limits, long waitingBytes, long nowMicros)
    {
        if (limits.SubscriberSoftBytes == 0 || waitingBytes <= limits.SubscriberSoftBytes)
            _overSoftSinceMicros = 0;
        else if (_overSoftSinceMicros == 0)
            _overSoftSinceMicros = nowMicros;
        return ExceedsHardLimit(limits, waitingBytes)
            || (_overSoftSinceMicros > 0
                && nowMicros - _overSoftSinceMicros >= limits.SubscriberSoftSeconds * MicrosPerSecond);
    }
}
