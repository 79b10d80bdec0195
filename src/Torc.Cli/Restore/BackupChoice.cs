using System.Globalization;
using Torc.Cli.Terminal;
using Torc.Platform.Settings;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;

namespace Torc.Cli.Restore;

/// <summary>The backup or point in time that was selected for a restore.</summary>
/// <param name="Kind">The option that selects it: <c>backup</c>, or <c>moment</c> for a point in time.</param>
/// <param name="Name">The backup's ID, or the formatted time.</param>
internal sealed record ChosenBackup(BackupFolder Folder, RestorePoint Point, string Kind, string Name)
{
    /// <summary>True if the user specified this backup, false if it was selected as the newest.</summary>
    internal bool WasChosenByUser { get; init; }

    /// <summary>Describes a newer backup that was skipped, and why. Empty if there is none.</summary>
    internal string Skipped { get; init; } = "";

    /// <summary>The command-line options that select exactly this backup, even after newer ones are taken.</summary>
    internal string Options => $"--cluster {Folder.Cluster} --{Kind.Replace(' ', '-')} {Name}";
}

/// <summary>Specifies which backup or point in time the user wants from a backup destination.</summary>
/// <param name="Cluster">The cluster's ID, or null to use the only cluster that has a match.</param>
/// <param name="Backup">
/// The backup's ID. If both this and the time are null, the newest complete backup is used.
/// </param>
/// <param name="TimeMs">
/// The point in time in Unix milliseconds, or <see cref="long.MaxValue"/> for the latest.
/// </param>
internal sealed record BackupChoice(string? Cluster, string? Backup, long? TimeMs)
{
    internal const string Latest = "latest";

    /// <summary>Smaller timestamps are rejected, because they are probably in seconds or mistyped.</summary>
    private const long TimeMsMin = 1_000_000_000_000;

    private static readonly string[] TimeFormats =
    [
        "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd HH:mm:ss.FFFFFFFK", "yyyy-MM-dd'T'HH:mmK", "yyyy-MM-dd HH:mmK",
        "yyyyMMdd'T'HHmmss.FFFK"
    ];

    internal static BackupChoice Of(string? cluster, string? backup, string? moment) => backup is not null && moment is not null
        ? throw new SettingException("--backup and --point-in-time cannot be used together.")
        : new BackupChoice(cluster, backup, moment is null ? null : ParseTime(moment));

    internal static string TextOf(long wallMs) => DateTimeOffset.FromUnixTimeMilliseconds(wallMs)
        .ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    internal async Task<ChosenBackup> Find(IBackupDestination destination, CancellationToken cancelled)
    {
        string[] clusters = await BackupFolder.Clusters(destination, cancelled);
        if (Cluster is not null && !clusters.Contains(Cluster))
            throw new RestoreException(
                $"{destination.Address} has no backups of cluster {Cluster}. "
                    + (clusters.Length == 0 ? "It has no backups at all" : $"It has: {string.Join(", ", clusters)}"));
        (List<ChosenBackup> found, List<string> alternatives) = ([], []);
        foreach (BackupFolder folder in clusters.Where(cluster => Cluster is null || cluster == Cluster)
            .Select(cluster => new BackupFolder(destination, cluster, cancelled)))
        {
            if (await (TimeMs is null ? FindBackup(folder, alternatives) : FindPointInTime(folder, alternatives)) is { } chosen)
                found.Add(chosen);
        }
        string wanted = TimeMs == long.MaxValue ? "point in time that covers all partitions"
            : TimeMs is { } ms ? $"moment {TextOf(ms)}"
            : Backup is null ? "complete backup" : $"backup {Backup}";
        return found switch
        {
            [ChosenBackup only] => only,
            [] => throw new RestoreException(string.Join(". ", alternatives.Prepend($"{destination.Address} has no {wanted}"))),
            _ => throw new RestoreException(
                $"{destination.Address} has backups of several clusters. Choose one of: "
                    + $"{string.Join("; ", found.Select(static chosen => chosen.Options))}"),
        };
    }

    /// <summary>
    /// Parses <c>--point-in-time</c>. The time zone is required, because a wrong guess could silently drop hours
    /// of writes.
    /// </summary>
    private static long ParseTime(string text)
    {
        if (text == Latest)
            return long.MaxValue;
        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long ms)
            && ms >= TimeMsMin && ms <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
            return ms;
        bool hasZone = text is [.., 'Z'] or [.., '+' or '-', _, _, ':', _, _];
        return hasZone && DateTimeOffset.TryParseExact(text, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTimeOffset time)
            ? time.ToUnixTimeMilliseconds()
            : throw new SettingException(
                $"--point-in-time '{text}' is not a time with a time zone. Use 2026-12-26T06:00:00.250Z or "
                    + $"2026-12-26T07:00+01:00, Unix milliseconds, or {Latest}.");
    }

    /// <param name="folder">The folder with one cluster's backups.</param>
    /// <param name="alternatives">If nothing matches, receives a description of the newest available backup.</param>
    private async Task<ChosenBackup?> FindBackup(BackupFolder folder, List<string> alternatives)
    {
        List<Manifest> manifests = await folder.Manifests(static problem => Console.Error.WriteLine($"torc: warning: {problem}"));
        if (manifests.FindLast(manifest => Backup is null ? manifest.IsComplete : manifest.Id == Backup) is { } chosen)
        {
            string newer = Backup is null && manifests[^1] != chosen ? $"backup {manifests[^1].Id}, which is newer and not complete" : "";
            return new ChosenBackup(folder, await folder.OpenRestorePoint(chosen), "backup", chosen.Id) { WasChosenByUser = Backup is not null, Skipped = newer };
        }
        if (manifests.Count > 0)
            alternatives.Add($"The newest backup of cluster {folder.Cluster} is --backup "
                + $"{manifests[^1].Id}{(manifests[^1].IsComplete ? "" : ", which is not complete")}");
        return null;
    }

    private async Task<ChosenBackup?> FindPointInTime(BackupFolder folder, List<string> alternatives)
    {
        using var status = new StatusLine();
        var archive = new RecoveryWindows(folder, (node, done, all) =>
        {
            if (status.IsDue)
                status.Show("reading the archive", $"{node}, {done} of {all} increments");
        });
        Period[] periods = [.. (await archive.Periods()).Values.SelectMany(static periods => periods)];
        long[] moments = TimeMs == long.MaxValue
            ? [.. periods.Select(static period => period.ToMs).Distinct().OrderDescending()]
            : periods.Any(period => period.FromMs < TimeMs && TimeMs <= period.ToMs) ? [TimeMs!.Value] : [];
        foreach (long moment in moments)
        {
            RestorePoint point = await archive.RestorePointAt(moment);
            string newer = moment < moments[0]
                ? $"later points in time up to {TextOf(moments[0])}, for which the archive has too few replicas"
                : "";
            if (TimeMs == moment || point.IncompletePartitions.Count == 0)
                return new ChosenBackup(folder, point, "point in time", TextOf(moment))
                {
                    WasChosenByUser = TimeMs == moment,
                    Skipped = newer,
                };
        }
        if (periods.Length > 0)
            alternatives.Add($"The archive of cluster {folder.Cluster} begins after "
                + $"{TextOf(periods.Min(static period => period.FromMs))} and ends at "
                + $"{TextOf(periods.Max(static period => period.ToMs))}; it may have gaps");
        return null;
    }
}
