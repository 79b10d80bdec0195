using System.Text;
using Torc.Cli.Client;
using Torc.Commands;
using Torc.Node.Replication.Contracts;

namespace Torc.Cli.Migration.Sources;

/// <summary>
/// A snapshot of a Redis server's statistics. Comparing two snapshots shows whether clients wrote in between.
/// </summary>
/// <remarks>
/// The replication offset cannot show that, because heartbeats and expiring keys move it too. Neither counter of INFO
/// is enough alone: a save resets the number of changes, and the calls include those that changed nothing, such as a
/// BRPOP on an empty list. A write moves both.
/// </remarks>
/// <param name="info">The reply to <c>INFO all</c>.</param>
/// <param name="snapshotsRead">How many snapshots of this server the import has read so far.</param>
internal sealed class WriteCounts(InfoFields info, int snapshotsRead)
{
    private const string CallsPrefix = "cmdstat_", ChangesField = "rdb_changes_since_last_save";
    private const int CommandsShownMax = 5;

    private static readonly CommandTable Table = CommandFamilies.CreateTable();

    private InfoFields Info => info;

    private int SnapshotsRead => snapshotsRead;

    /// <summary>
    /// Describes the writes or restart since the earlier snapshot, or returns null if there were none.
    /// </summary>
    internal string? DescribeWritesSince(WriteCounts earlier)
    {
        if (info["run_id"] != earlier.Info["run_id"])
            return "restarted or failed over";
        bool hasSaved = HasSavedSince(earlier);
        bool hasChanges = info.Number(ChangesField) > (hasSaved ? 0 : earlier.Info.Number(ChangesField));
        if (!hasChanges && (!hasSaved || HasSavedOnlyForImportSince(earlier)))
            return null;
        string[] fields = [.. info.NamesStartingWith(CallsPrefix)];
        if (fields.Length == 0) // Some providers hide the statistics of commands.
            return hasChanges ? "accepted writes" : null;
        string[] commands = [.. fields.Where(field => WasCalledSince(field, earlier))
            .Select(static field => field[CallsPrefix.Length..]).Where(IsClientWrite).Order(StringComparer.Ordinal)
            .Select(static name => name.Replace('|', ' ').ToUpperInvariant()).Take(CommandsShownMax)];
        return commands.Length == 0 ? null : $"accepted writes ({string.Join(", ", commands)})";
    }

    /// <summary>A background save is counted when it starts, but resets the number of changes when it ends.</summary>
    private bool HasSavedSince(WriteCounts earlier) =>
        GrowthOf("rdb_last_save_time", earlier) != 0 || GrowthOf(ChangesField, earlier) < 0
        || (GrowthOf("rdb_saves", earlier) != 0 && info.Number("rdb_bgsave_in_progress") == 0);

    /// <summary>
    /// With disk-based replication, the import's own snapshot is a save. That save hides no write, because the import
    /// has every change that it takes off the counter. SAVE and FLUSHALL save without a fork.
    /// </summary>
    private bool HasSavedOnlyForImportSince(WriteCounts earlier) =>
        snapshotsRead > earlier.SnapshotsRead
        && GrowthOf("total_forks", earlier) == snapshotsRead - earlier.SnapshotsRead
        && !WasCalledSince($"{CallsPrefix}save", earlier) && !WasCalledSince($"{CallsPrefix}flushall", earlier);

    private long GrowthOf(string field, WriteCounts earlier) => info.Number(field) - earlier.Info.Number(field);

    private bool WasCalledSince(string field, WriteCounts earlier) => CallsOf(field) != earlier.CallsOf(field);

    private long CallsOf(string field) => info.Number(field, "calls") - info.Number(field, "failed_calls");

    /// <summary>
    /// Whether a command is a client's write. Deletes on a replica do not count, because they may come from expiring
    /// keys or fields.
    /// </summary>
    private bool IsClientWrite(string name) => !(info["role"] == "slave" && name is "del" or "unlink" or "hdel")
        && Table.FindPublic(Encoding.UTF8.GetBytes(name)) is { } spec
        && (spec.IsWrite || spec.Subcommands.Any(static subcommand => subcommand.IsWrite));
}
