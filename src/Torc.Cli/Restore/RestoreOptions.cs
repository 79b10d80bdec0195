using Torc.Core.Maps;

namespace Torc.Cli.Restore;

internal enum RestoreMode
{
    Restore,

    /// <summary>Only the plan is shown.</summary>
    Plan,

    /// <summary>The cluster is compared with the backup, and nothing is written.</summary>
    CompareWithCluster,

    /// <summary>The backup is checked for damage, without contacting a cluster.</summary>
    VerifyBackup,

    /// <summary>The backup is written to an export file, without contacting a cluster.</summary>
    Export,
}

/// <summary>The options of <c>torc restore</c>.</summary>
internal sealed record RestoreOptions
{
    internal RestoreMode Mode { get; init; }

    /// <summary>
    /// The single database to restore, and its number in the target. Null restores all databases, along with indexes,
    /// scripts and other definitions.
    /// </summary>
    internal (byte From, byte Into)? OnlyKeyspace { get; init; }

    internal bool ReplacesExistingData { get; init; }

    internal bool WithUsers { get; init; }

    /// <summary>Whether to proceed even if the backup may lack acknowledged writes.</summary>
    internal bool AcceptsLoss { get; init; }

    internal bool IsFull => OnlyKeyspace is null;

    internal IReadOnlyList<(byte From, byte Into)> Keyspaces =>
        OnlyKeyspace is { } only ? [only] : [.. Enumerable.Range(0, KeyspaceSettings.UserKeyspacesMax).Select(static id => ((byte)id, (byte)id))];
}

/// <summary>Thrown when a restore cannot start or continue. The message is shown to the operator.</summary>
internal sealed class RestoreException(string message) : Exception(message)
{
    /// <summary>Whether the restore was interrupted, so that running the command again resumes it.</summary>
    internal bool IsResumable { get; init; }
}
