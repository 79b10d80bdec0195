using System.Text;
using Torc.Commands;
using Torc.Node.Replication.Contracts;
using Torc.Server.Cli.Client;

namespace Torc.Server.Cli.Migration.Sources;

/// <summary>A server's statistics at one moment. Two of them show whether clients have written in between.</summary>
/// <remarks>
/// The replication offset cannot show that, because heartbeats and expiring keys move it too. Neither counter of INFO
/// is enough alone: a save resets the number of changes, and the calls include those that changed nothing, such as a
/// BRPOP on an empty list. A write moves both.
/// </remarks>
/// <param name="info">The reply to <c>INFO all</c>.</param>
internal sealed class WriteCounts(InfoFields info)
{
    private const string CallsPrefix = "cmdstat_", ChangesField = "rdb_changes_since_last_save";
    private const int CommandsShownMax = 5;

    private static readonly CommandTable Table = CommandFamilies.CreateTable();

    private InfoFields Info => info;

    private (long, long, long) Changes =>
        (info.Number(ChangesField), info.Number("rdb_last_save_time"), info.Number("rdb_saves"));

    /// <summary>Says what the source did, or returns null if no client has written since the earlier counts.</summary>
    internal string? DescribeWritesSince(WriteCounts earlier)
    {
        if (info["run_id"] != earlier.Info["run_id"])
            return "restarted or failed over";
        if (Changes == earlier.Changes)
            return null;
        string[] fields = [.. info.NamesStartingWith(CallsPrefix)];
        if (fields.Length == 0) // Some providers hide the statistics of commands.
            return info.Number(ChangesField) > earlier.Info.Number(ChangesField) ? "accepted writes" : null;
        string[] commands = [.. fields.Where(field => CallsOf(field) != earlier.CallsOf(field))
            .Select(static field => field[CallsPrefix.Length..]).Where(IsClientWrite).Order(StringComparer.Ordinal)
            .Select(static name => name.Replace('|', ' ').ToUpperInvariant()).Take(CommandsShownMax)];
        return commands.Length == 0 ? null : $"accepted writes ({string.Join(", ", commands)})";
    }

    private long CallsOf(string field) => info.Number(field, "calls") - info.Number(field, "failed_calls");

    /// <summary>A replica cannot tell a client's delete from that of an expired key or field.</summary>
    private bool IsClientWrite(string name) => !(info["role"] == "slave" && name is "del" or "unlink" or "hdel")
        && Table.FindPublic(Encoding.UTF8.GetBytes(name)) is { } spec
        && (spec.IsWrite || spec.Subcommands.Any(static subcommand => subcommand.IsWrite));
}
