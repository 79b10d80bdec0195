namespace Torc.Services.Backups.Destinations;

/// <summary>A destination fails, or lacks something that a backup needs. The message is for the operator.</summary>
internal class BackupException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>The same request may succeed later, as after throttling or a broken connection.</summary>
    internal bool IsTransient { get; init; }
}

/// <summary>The destination is reachable, but a file in it is missing or corrupt.</summary>
internal sealed class CorruptFileException(string message, Exception? cause = null) : BackupException(message, cause);
