using Torc.Core.Maps;

namespace Torc.Server.Cli.Restore;

internal enum RestoreMode
{
    Restore,

    /// <summary>Only the plan is shown.</summary>
    Plan,

    /// <summary>The cluster is compared with the backup, and nothing is written.</summary>
    Check,

    /// <summary>The backup is read, and no cluster is asked.</summary>
    Verify,
}

/// <summary>What <c>torc restore</c> is to do with a backup.</summary>
internal sealed record RestoreOptions
{
    internal RestoreMode Mode { get; init; }

    /// <summary>The only keyspace, and its number in the target; null: all, with what a cluster has beside keys.</summary>
    internal (byte From, byte Into)? Keyspace { get; init; }

    internal bool Replaces { get; init; }

    internal bool WithUsers { get; init; }

    /// <summary>Also when acknowledged writes may be lacking.</summary>
    internal bool AcceptsLoss { get; init; }

    internal bool IsWhole => Keyspace is null;

    internal IReadOnlyList<(byte From, byte Into)> Keyspaces =>
        Keyspace is { } only ? [only] : [.. Enumerable.Range(0, KeyspaceSettings.UserKeyspacesMax).Select(static id => ((byte)id, (byte)id))];
}

/// <summary>A restore does not begin, or does not go on. The message is for the operator.</summary>
internal sealed class RestoreException(string message) : Exception(message)
{
    /// <summary>The work was cut short, and running the command again continues it.</summary>
    internal bool IsResumable { get; init; }
}
