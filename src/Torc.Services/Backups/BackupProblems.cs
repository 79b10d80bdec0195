using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;

namespace Torc.Services.Backups;

/// <summary>The areas in which backups can have a problem, from most to least severe.</summary>
internal enum BackupActivity { ArchiveGap, Destination, Backup, Archive, BackupExpiry, FileRemoval }

/// <summary>
/// Tracks the current problems of a node's backups, and logs when each begins and ends. A backup failure never stops
/// the node. Thread-safe.
/// </summary>
internal sealed class BackupProblems(ILogger log, CancellationToken stopping)
{
    /// <summary>How long an activity is skipped after it has failed.</summary>
    private const long BackoffMs = 1_000;

    private static readonly string[] Names = ["the archive has a gap", "the backup destination is failing",
        "this node's part of a backup failed", "the archive is behind", "old backups cannot be removed",
        "old files cannot be removed"];
    private readonly string?[] _problems = new string?[Names.Length];
    private readonly long[] _retryAtMs = new long[Names.Length];
    private long _failures, _gaps;

    internal string? MostSevere => _problems.FirstOrDefault(static problem => problem is not null);

    internal long Failures => Interlocked.Read(ref _failures);

    internal long Gaps => Interlocked.Read(ref _gaps);

    /// <summary>Runs one step of an activity and records its outcome, unless the activity is backing off.</summary>
    internal async Task RunStep(BackupActivity activity, Func<Task> step)
    {
        if (Environment.TickCount64 < _retryAtMs[(int)activity] && !stopping.IsCancellationRequested)
            return;
        try
        {
            await step();
            Clear(activity);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The node is shutting down.
        }
        catch (Exception error)
        {
            Interlocked.Increment(ref _failures);
            _retryAtMs[(int)activity] = Environment.TickCount64 + BackoffMs;
            Set(activity, $"{Names[(int)activity]}: "
                + $"{(error is BackupException or IOException ? "" : $"{error.GetType().Name}: ")}"
                + $"{error.Message.ReplaceLineEndings(" ")}");
        }
    }

    internal void RecordGap(long fromMs)
    {
        Interlocked.Increment(ref _gaps);
        Set(BackupActivity.ArchiveGap, DescribeGap(fromMs));
    }

    internal static string DescribeGap(long fromMs) =>
        $"{Names[(int)BackupActivity.ArchiveGap]}: this node's data cannot be restored to a time after "
            + $"{TimeFormat.Timestamp(fromMs)}, because its log was not uploaded in time. Archiving restarts as soon as "
            + "possible";

    internal void Clear(BackupActivity activity)
    {
        if (Interlocked.Exchange(ref _problems[(int)activity], null) is not null)
            log.BackupTroubleOver(Names[(int)activity]);
    }

    private void Set(BackupActivity activity, string problem)
    {
        if (Interlocked.Exchange(ref _problems[(int)activity], problem) is null)
            log.BackupTrouble(problem);
    }
}
