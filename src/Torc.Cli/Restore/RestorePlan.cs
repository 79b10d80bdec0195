using Torc.Cli.Terminal;
using Torc.Commands.Migration;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Platform.Text;
using Torc.Services.Migration;

namespace Torc.Cli.Restore;

/// <summary>
/// Selects the data to restore from an opened backup. This is the part of a restore that does not depend on the target
/// cluster.
/// </summary>
internal sealed class RestorePlan(RestoreOptions request, ChosenBackup chosen, BackupContent content)
{
    private const string CoveredByReplicas = "The other replicas contain that data.";

    private const string UnrecordedHints =
        "The other replicas contain that data, except for sloppy quorum writes whose hints were being delivered: "
        + "the version that took this backup did not record hint deliveries.";

    private readonly SavedDefinitions _definitions = new(content.Cluster);
    private readonly HashSet<string> _reported = [];
    private bool? _hasUnfinishedImport;

    internal RestoreOptions Request => request;

    internal BackupContent Content => content;

    internal ClusterMap Map => content.Cluster.Map;

    /// <summary>The command-line options that select the same backup and the same databases.</summary>
    internal string Options =>
        chosen.Options + (request.OnlyKeyspace is { } only ? $" --db {only.From} --into {only.Into}" : "");

    /// <summary>
    /// <see cref="Options"/> as the cluster stores them during a restore. The stored form keeps the old names of
    /// the options, so that any version can resume a restore that another version began.
    /// </summary>
    internal string StoredOptions => Options.Replace(" --db ", " --keyspace ", StringComparison.Ordinal)
        .Replace(" --point-in-time ", " --moment ", StringComparison.Ordinal);

    internal string Source => $"{chosen.Kind} {chosen.Name} of cluster {chosen.Folder.Cluster} "
        + $"({CountText.Topology(Map.Nodes.Count, Map.PartitionCount, Map.ReplicasPerPartition)})";

    internal IReadOnlyList<Definition> Indexes => request.IsFull ? _definitions.Indexes : [];

    internal IReadOnlyList<Definition> Dictionaries => request.IsFull ? _definitions.Dictionaries : [];

    internal IReadOnlyList<Definition> Libraries => request.IsFull ? _definitions.Libraries : [];

    internal IReadOnlyList<Definition> Scripts => request.IsFull ? _definitions.Scripts : [];

    internal SavedFeeds Feeds { get; } = new(content.Cluster);

    internal IReadOnlyList<string> RateLimitedUsers => request.WithUsers ? _definitions.LimitedUsers : [];

    internal IReadOnlyList<string> UsersWithDatabaseRules =>
        request.WithUsers ? _definitions.UsersWithDatabaseRules : [];

    internal bool LeavesOutUsers => request is { IsFull: true, WithUsers: false } && !Map.Users.IsEmpty;

    private bool HasUnfinishedImport => _hasUnfinishedImport ??= _definitions.HasUnfinishedImport;

    internal IReadOnlyList<Definition> UsersFor(int clusterLevel) => request.WithUsers ? _definitions.UsersFor(clusterLevel) : [];

    internal string ConsistencyLevelsOf(int keyspace) => Map.Keyspaces[keyspace].DescribeDefaults();

    /// <summary>Returns the keys in one partition of the backup, each with its target database.</summary>
    internal IEnumerable<(byte Into, SavedValue Value)> ValuesOf(int partition) =>
        request.Keyspaces.SelectMany(keyspace =>
            ValuesOf(keyspace.From, partition).Select(value => (keyspace.Into, value)));

    /// <summary>
    /// Prints the reasons why this may not be the backup that the user wants. Scheduled backups continue during a
    /// restore, so the newest may contain a partial restore. The user must select such a backup by name.
    /// </summary>
    internal void ReportWarnings()
    {
        if (chosen.Skipped.Length > 0)
            Console.Out.WriteLine($"Skipped: {chosen.Skipped}.");
        WarnOfSplitTransactions();
        if (HasUnfinishedImport)
        {
            Console.Out.WriteLine($"Note that {chosen.Kind} {chosen.Name} dates from a time when an import was "
                + "unfinished, so it may lack some of the source's data. Its keys get their real expiry times back.");
        }
        // An unfinished restore leaves a progress note of the form "options|partitions written".
        if (_definitions.RestoreNote.Split('|') is not [string options, _])
            return;
        string warning = $"{chosen.Kind} {chosen.Name} dates from a time when a restore into its cluster was unfinished";
        if (!chosen.WasChosenByUser)
            throw new RestoreException(
                $"{warning}. Nothing was changed. To repeat that restore, use {options}; "
                    + $"to restore this one anyway, use {Options}");
        Console.Out.WriteLine($"Note that {warning}: {options}.");
    }

    /// <summary>
    /// Prints the backup's problems that have not been reported yet. Returns true if the backup nevertheless contains
    /// every acknowledged write.
    /// </summary>
    internal bool ReportProblems()
    {
        string[] newProblems = [.. content.Problems.Where(_reported.Add)];
        foreach (string problem in newProblems)
            Console.Out.WriteLine($"Missing: {problem}.");
        string loss = $"{Screen.FormatCount(content.IncompletePartitions.Count)} of {CountText.Of(Map.PartitionCount, "partition")} "
            + "may lack acknowledged writes, or contain keys that were deleted.";
        if (content.IncompletePartitions.Count > 0 && _reported.Add(loss))
            Console.Out.WriteLine(loss);
        else if (newProblems.Length > 0 && content.IsComplete)
            Console.Out.WriteLine(content.DependsOnUnrecordedHints ? UnrecordedHints : CoveredByReplicas);
        return content.IsComplete;
    }

    /// <summary>
    /// Reads every value, and validates it as a node would. Returns true only if there is no damage at all, not even
    /// damage that other replicas compensate for.
    /// </summary>
    internal bool Verify(CancellationToken cancelled)
    {
        Console.Out.WriteLine($"Reading {Source}.");
        WarnOfSplitTransactions();
        (ContentRoot root, long bytes, long malformed) = (default, 0, 0);
        using (var progress = new ProgressLine("reading", Map.PartitionCount))
        {
            for (int partition = 0; partition < Map.PartitionCount; partition++, progress.Add(1))
            {
                foreach ((byte keyspace, SavedValue value) in ValuesOf(partition))
                {
                    cancelled.ThrowIfCancellationRequested();
                    root += ContentRoot.Of(value);
                    bytes += value.Key.Length + value.Length;
                    if (value.PagedContent is null && !value.Head.IsValidValue(value.Bytes) && malformed++ == 0)
                        Console.Out.WriteLine(
                            $"The value of {KeyText.Of(value.Key)} in database {keyspace} is malformed.");
                }
            }
        }
        bool isIntact = ReportProblems() && _reported.Count == 0 && malformed == 0;
        Console.Out.WriteLine($"{(isIntact ? "Intact" : "Not intact")}: "
            + $"{CountText.Of(root.Keys, "key")}, {ByteSize.Format(bytes)}, checksum {root.HashText}.");
        return isIntact;
    }

    /// <summary>
    /// Warns if the logs were not saved at a consistent point, so that the backup may contain partial transactions. A
    /// backup of a single node is consistent, because it captures all shards at the same instant.
    /// </summary>
    private void WarnOfSplitTransactions()
    {
        bool isOneInstant = Map is { Nodes.Count: 1, Level: >= ClusterLevel.AtomicCommits }
            && (chosen.Kind == "backup" || content.Cluster.Logs.Count == 1);
        if (content.IncompletePartitions.Count == 0 && (content.IsConsistentCut || isOneInstant))
            return;
        string reason = Map.Level < ClusterLevel.CausalCuts ? $"its cluster was below level {ClusterLevel.CausalCuts}"
            : content.IncompletePartitions.Count > 0 ? "it lacks too many replicas"
            : "nodes were restarting, were late or had wrong clocks";
        Console.Out.WriteLine($"Warning: this {chosen.Kind} may have only a part of the transactions that were "
            + $"committing at the time, because {reason}.");
    }

    /// <summary>
    /// Reads one partition of a database. An unfinished import cannot resume in a restored cluster, so its checkpoint
    /// is omitted, and the expiry times that it had postponed are restored.
    /// </summary>
    private IEnumerable<SavedValue> ValuesOf(byte database, int partition)
    {
        IEnumerable<SavedValue> values =
            content.Cluster.Values(database, partition).Where(value => !Feeds.IsStream(database, value.Key));
        return HasUnfinishedImport
            ? values.Where(value => !Checkpoint.IsCheckpointKey(database, value.Key)).Select(PostponedExpiry.Undo)
            : values;
    }
}
