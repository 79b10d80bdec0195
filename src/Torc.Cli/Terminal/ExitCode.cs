namespace Torc.Cli.Terminal;

/// <summary>The exit codes of the <c>torc</c> executable.</summary>
public static class ExitCode
{
    public const int Done = 0;

    /// <summary>
    /// The operation failed for a reason other than incorrect usage, or the user interrupted a command that was waiting
    /// for completion. A message was printed.
    /// </summary>
    public const int Failed = 1;

    /// <summary>The command line or a setting is invalid. The error message identifies the problem.</summary>
    public const int Usage = 2;

    /// <summary>The data directory cannot be used.</summary>
    public const int BadDataDirectory = 3;

    /// <summary>A write or a sync failed, and the node stopped.</summary>
    public const int DiskFailed = 4;

    /// <summary>An internal invariant was violated, which indicates a bug.</summary>
    public const int InternalError = 5;

    /// <summary>
    /// <c>torc cli</c> or <c>torc sql</c> could not connect, or lost the connection before the reply arrived. The error
    /// message says which.
    /// </summary>
    public const int NoConnection = 6;
}
