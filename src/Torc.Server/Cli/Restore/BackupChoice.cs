using System.Globalization;
using Torc.Server.Cli.Terminal;
using Torc.Server.Platform.Settings;
using Torc.Server.Services.Backups.Destinations;
using Torc.Server.Services.Backups.Repository;

namespace Torc.Server.Cli.Restore;

/// <param name="Kind"><c>backup</c> or <c>moment</c>.</param>
/// <param name="Name">Its id, or its time.</param>
internal sealed record ChosenBackup(BackupFolder Folder, RestorePoint Point, string Kind, string Name)
{
    /// <summary>False: it was taken for being the newest.</summary>
    internal bool IsNamed { get; init; }

    /// <summary>What is newer, and why it was not taken; empty when nothing is.</summary>
    internal string PassedOver { get; init; } = "";

    /// <summary>The options that choose it for good.</summary>
    internal string Options => $"--cluster {Folder.Cluster} --{Kind} {Name}";
}

/// <summary>Which backup or moment of a place is asked for.</summary>
/// <param name="Cluster">Null: the only one that has it.</param>
/// <param name="Backup">Null: the newest complete one, unless a moment is asked for.</param>
/// <param name="MomentMs"><see cref="long.MaxValue"/>: the latest.</param>
internal sealed record BackupChoice(string? Cluster, string? Backup, long? MomentMs)
{
    internal const string Latest = "latest";

    /// <summary>Numbers below it are seconds, or a mistake.</summary>
    private const long MomentMsMin = 1_000_000_000_000;

    private static readonly string[] TimeFormats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd HH:mm:ss.FFFFFFFK", "yyyy-MM-dd'T'HH:mmK", "yyyy-MM-dd HH:mmK", "yyyyMMdd'T'HHmmss.FFFK"];

    internal static BackupChoice Of(string? cluster, string? backup, string? moment) => backup is not null && moment is not null
        ? throw new SettingException("--backup and --moment cannot be used together.")
        : new BackupChoice(cluster, backup, moment is null ? null : MomentOf(moment));

    internal static string TextOf(long wallMs) => DateTimeOffset.FromUnixTimeMilliseconds(wallMs).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    internal async Task<ChosenBackup> Find(IBackupDestination place, CancellationToken cancelled)
    {
        string[] clusters = await BackupFolder.Clusters(place, cancelled);
        if (Cluster is not null && !clusters.Contains(Cluster))
            throw new RestoreException(
                $"{place.Address} has no backups of cluster {Cluster}. "
                    + (clusters.Length == 0 ? "It has no backups at all" : $"It has: {string.Join(", ", clusters)}"));
        (List<ChosenBackup> found, List<string> instead) = ([], []);
        foreach (BackupFolder folder in clusters.Where(cluster => Cluster is null || cluster == Cluster).Select(cluster => new BackupFolder(place, cluster, cancelled)))
        {
            if (await (MomentMs is null ? FindBackup(folder, instead) : FindMoment(folder, instead)) is { } chosen)
                found.Add(chosen);
        }
        string wanted = MomentMs == long.MaxValue ? "point in time that covers all partitions"
            : MomentMs is { } ms ? $"moment {TextOf(ms)}"
            : Backup is null ? "complete backup" : $"backup {Backup}";
        return found switch
        {
            [ChosenBackup only] => only,
            [] => throw new RestoreException(string.Join(". ", instead.Prepend($"{place.Address} has no {wanted}"))),
            _ => throw new RestoreException(
                $"{place.Address} has backups of several clusters. Choose one of: "
                    + $"{string.Join("; ", found.Select(static chosen => chosen.Options))}"),
        };
    }

    /// <summary>A time without a zone is refused: the hour that it is off by would be lost in silence.</summary>
    private static long MomentOf(string text)
    {
        if (text == Latest)
            return long.MaxValue;
        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long ms) && ms >= MomentMsMin && ms <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
            return ms;
        bool hasZone = text is [.., 'Z'] or [.., '+' or '-', _, _, ':', _, _];
        return hasZone && DateTimeOffset.TryParseExact(text, TimeFormats, CultureInfo.InvariantCulture, DateTimeStyles.None, out DateTimeOffset time)
            ? time.ToUnixTimeMilliseconds()
            : throw new SettingException(
                $"--moment '{text}' is not a time with a time zone. Use a time such as 2026-12-26T06:00:00.250Z or "
                    + $"2026-12-26T07:00+01:00, Unix milliseconds, or {Latest}.");
    }

    /// <param name="folder">Of one cluster.</param>
    /// <param name="instead">Gets what it has, when that is not what is asked for.</param>
    private async Task<ChosenBackup?> FindBackup(BackupFolder folder, List<string> instead)
    {
        List<Manifest> manifests = await folder.Manifests(static problem => Console.Error.WriteLine($"torc: warning: {problem}"));
        if (manifests.FindLast(manifest => Backup is null ? manifest.IsComplete : manifest.Id == Backup) is { } chosen)
        {
            string newer = Backup is null && manifests[^1] != chosen ? $"backup {manifests[^1].Id}, which is newer and not complete" : "";
            return new ChosenBackup(folder, await folder.Open(chosen), "backup", chosen.Id) { IsNamed = Backup is not null, PassedOver = newer };
        }
        if (manifests.Count > 0)
            instead.Add($"The newest backup of cluster {folder.Cluster} is --backup "
                + $"{manifests[^1].Id}{(manifests[^1].IsComplete ? "" : ", which is not complete")}");
        return null;
    }

    private async Task<ChosenBackup?> FindMoment(BackupFolder folder, List<string> instead)
    {
        using var status = new StatusLine();
        var archive = new RecoveryWindows(folder, (node, done, all) =>
        {
            if (status.IsDue)
                status.Show("reading the archive", $"{node}, {done} of {all} increments");
        });
        Period[] periods = [.. (await archive.Periods()).Values.SelectMany(static periods => periods)];
        long[] moments = MomentMs == long.MaxValue
            ? [.. periods.Select(static period => period.ToMs).Distinct().OrderDescending()]
            : periods.Any(period => period.FromMs < MomentMs && MomentMs <= period.ToMs) ? [MomentMs!.Value] : [];
        foreach (long moment in moments)
        {
            RestorePoint point = await archive.At(moment);
            string newer = moment < moments[0]
                ? $"later points in time up to {TextOf(moments[0])}, for which the archive has too few replicas"
                : "";
            if (MomentMs == moment || point.Uncovered.Count == 0)
                return new ChosenBackup(folder, point, "moment", TextOf(moment)) { IsNamed = MomentMs == moment, PassedOver = newer };
        }
        if (periods.Length > 0)
            instead.Add($"The archive of cluster {folder.Cluster} begins after {TextOf(periods.Min(static period => period.FromMs))} and ends at {TextOf(periods.Max(static period => period.ToMs))}; it may have gaps");
        return null;
    }
}
