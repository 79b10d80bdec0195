using Torc.Cli.Migration.Target;
using Torc.Commands.Migration;
using Torc.Platform.Settings;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>What an import does with a key that the cluster already has.</summary>
internal enum ExistingKeys
{
    Refuse,
    Replace,
    Skip,

    /// <summary>All keys and functions are deleted first.</summary>
    Flush,
}

/// <param name="Existing">The policy for keys that already exist in the cluster.</param>
/// <param name="SkipsUnsupported">Whether a key that Torc cannot store is reported instead of being an error.</param>
/// <param name="OnlyDatabase">The one database of the source to import, and its number in the cluster.</param>
internal sealed record ImportOptions(ExistingKeys Existing, bool SkipsUnsupported, (long From, int Into)? OnlyDatabase)
{
    /// <summary>Whether keys that the cluster evicts during the import are a warning instead of an error.</summary>
    internal bool AllowsEviction { get; init; }

    /// <summary>Whether writes to the source that the import misses are a warning instead of an error.</summary>
    internal bool AllowsSourceWrites { get; init; }

    /// <summary>The directory for temporary files, which hold large collections during the import.</summary>
    internal string WorkDirectory { get; init; } = Restore.WorkDirectory.DefaultParent;

    /// <summary>
    /// Throws unless commands can be replayed with these options. The cluster must start empty, because replayed
    /// commands may read or delete any key.
    /// </summary>
    internal void RequireReplayAllowed(ICommandChannel cluster)
    {
        if (OnlyDatabase is not null)
            throw new SettingException("--db cannot be used with --follow or an append-only file.");
        if (AllowsEviction)
        {
            throw new SettingException("--allow-eviction cannot be used with --follow or an append-only file, because "
                + "a command that is replayed on an evicted key gives a wrong value.");
        }
        if (Existing != ExistingKeys.Flush && !new BulkKeyOperations(cluster).IsEmpty)
        {
            throw new MigrationException("--follow and append-only files replay commands, which requires an empty "
                + "cluster. Add --flush to delete all of the cluster's keys and functions first");
        }
    }
}
