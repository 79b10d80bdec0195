using Torc.Server.Services.Backups.Destinations;
using Torc.Server.Services.Backups.Repository;

namespace Torc.Server.Services.Backups;

/// <summary>The areas in which backups can have a problem, from most to least severe.</summary>
internal enum BackupActivity { Gap, Place, Backup, Archive, Expiry, Removal }

/// <summary>
/// Tracks the current problems of a node's backups, and logs when each begins and ends. A backup failure never stops
/// the node. Thread-safe.
/// </summary>
internal sealed class BackupProblems(ILogger log, CancellationToken stopping)
{
    /// <summary>How long an activity is skipped after it has failed.</summary>
    private const long RestMs = 1_000;

    private static readonly string[] Names = ["the archive has a gap", "the backup destination is failing",
        "this node's part of a backup failed", "the archive is behind", "old backups cannot be removed",
        "old files cannot be removed"];
    private readonly string?[] _now = new string?[Names.Length];
    private readonly long[] _restsUntilMs = new long[Names.Length];
    private long _failures, _gaps;

    internal string? Gravest => _now.FirstOrDefault(static problem => problem is not null);

    internal long Failures => Interlocked.Read(ref _failures);

    internal long Gaps => Interlocked.Read(ref _gaps);

    /// <summary>Runs one step of an activity and records its outcome, unless the activity is backing off.</summary>
    internal async Task Watch(BackupActivity duty, Func<Task> step)
    {
        if (Environment.TickCount64 < _restsUntilMs[(int)duty] && !stopping.IsCancellationRequested)
            return;
        try
        {
            await step();
            Clear(duty);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The node is shutting down.
        }
        catch (Exception error)
        {
            Interlocked.Increment(ref _failures);
            _restsUntilMs[(int)duty] = Environment.TickCount64 + RestMs;
            Set(duty, $"{Names[(int)duty]}: "
                + $"{(error is BackupException or IOException ? "" : $"{error.GetType().Name}: ")}"
                + $"{error.Message.ReplaceLineEndings(" ")}");
        }
    }

    internal void Gap(long fromMs)
    {
        Interlocked.Increment(ref _gaps);
        Set(BackupActivity.Gap, OfGap(fromMs));
    }

    internal static string OfGap(long fromMs) =>
        $"{Names[(int)BackupActivity.Gap]}: this node's data cannot be restored to a time after "
            + $"{TimeFormat.Moment(fromMs)}, because its log was not uploaded in time. Archiving restarts as soon as "
            + "possible";

    internal void Clear(BackupActivity duty)
    {
        if (Interlocked.Exchange(ref _now[(int)duty], null) is not null)
            log.BackupTroubleOver(Names[(int)duty]);
    }

    private void Set(BackupActivity duty, string problem)
    {
        if (Interlocked.Exchange(ref _now[(int)duty], problem) is null)
            log.BackupTrouble(problem);
    }
}
