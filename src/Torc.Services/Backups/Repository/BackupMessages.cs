namespace Torc.Services.Backups.Repository;

/// <summary>The log messages for backups. Their event IDs must not change.</summary>
internal static partial class BackupMessages
{
    [LoggerMessage(720, LogLevel.Information, "backup: {Id} is complete, with {Bytes} bytes of {Nodes} nodes")]
    internal static partial void BackupComplete(this ILogger log, string id, long bytes, int nodes);

    /// <summary>Logs a new backup problem.</summary>
    [LoggerMessage(721, LogLevel.Warning, "backup: {Problem}")]
    internal static partial void BackupTrouble(this ILogger log, string problem);

    /// <summary>Logs that a backup problem has been resolved.</summary>
    [LoggerMessage(722, LogLevel.Information, "backup: resolved: {Problem}")]
    internal static partial void BackupTroubleOver(this ILogger log, string problem);
}
