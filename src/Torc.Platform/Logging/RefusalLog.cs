using Torc.Base;

namespace Torc.Platform.Logging;

/// <summary>
/// Rate-limits log messages about refused connections to one per reason per minute, because a refused peer retries
/// every second, and an unknown host may connect at any rate. Thread-safe.
/// </summary>
internal sealed class RefusalLog
{
    /// <summary>
    /// The maximum number of remembered reasons. At the limit the table is cleared, so all reasons may be logged again.
    /// </summary>
    private const int ReasonsMax = 64;

    private const long QuietMicros = 60_000 * Instant.MicrosPerMs;
    private readonly Dictionary<string, long> _lastLogged = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();

    /// <summary>Returns whether a refusal should be logged now and, if so, records the time.</summary>
    internal bool ShouldLog(string reason, long nowMicros)
    {
        lock (_gate)
        {
            if (_lastLogged.TryGetValue(reason, out long loggedMicros) && nowMicros - loggedMicros < QuietMicros)
                return false;
            if (_lastLogged.Count >= ReasonsMax)
                _lastLogged.Clear();
            _lastLogged[reason] = nowMicros;
        }
        return true;
    }
}
