namespace Torc.Server.Backups;

/// <summary>A place does not do what it is asked, or lacks what a backup needs. The message is for the operator.</summary>
internal sealed class BackupException(string message, Exception? cause = null) : Exception(message, cause);
