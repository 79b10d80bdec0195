using Torc.Commands.Backups;
using Torc.Platform.Runtime;
using Torc.Services.Backups.Repository;

namespace Torc.Services.Backups;

/// <summary>
/// Handles SAVE and BGSAVE on a node without a backup destination. The commands succeed, because test suites and
/// shutdown scripts send them, so the log and the status have to tell the operator that a backup job does nothing.
/// </summary>
internal sealed class IgnoredSaves(ILogger log) : ISaveRunner
{
    private const long HourMicros = 3_600_000_000, LogIntervalMicros = HourMicros;

    /// <summary>More than a day, so that a daily job keeps the warning on.</summary>
    private const long WarningMicros = 25 * HourMicros;

    private long _warnUntilMicros = long.MinValue, _nextLogMicros = long.MinValue;

    /// <summary>It reports no failure, because programs check INFO after BGSAVE.</summary>
    public SaveStatus Status => default;

    internal bool HasRecentSave => HostClock.MonotonicMicros < Volatile.Read(ref _warnUntilMicros);

    public void Start()
    {
        long nowMicros = HostClock.MonotonicMicros, dueMicros = Volatile.Read(ref _nextLogMicros);
        Volatile.Write(ref _warnUntilMicros, nowMicros + WarningMicros);
        if (nowMicros >= dueMicros
            && Interlocked.CompareExchange(ref _nextLogMicros, nowMicros + LogIntervalMicros, dueMicros) == dueMicros)
            log.BackupTrouble("SAVE or BGSAVE saved nothing; set backup-destination, so that they take a backup");
    }
}
