using System.Text;
using Torc.Commands;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Server.Cli.Migration.Target;
using Torc.Server.Platform.Runtime;

namespace Torc.Server.Cli.Migration;

/// <param name="Command">The form to send, with its expiry time held.</param>
/// <param name="Spec">Torc's description of the command.</param>
/// <param name="Restored">The decoded value if the command is RESTORE.</param>
internal sealed record PreparedWrite(ReplayedCommand Command, CommandSpec Spec, SavedValue? Restored);

/// <summary>
/// Decides which commands of a source are replayed, and in which form. An import runs as an administrator, so a source
/// must not be able to send anything but changes of data.
/// </summary>
internal static class ReplayRules
{
    private static readonly CommandTable Table = CommandFamilies.CreateTable();

    internal static string NameOf(byte[][] command) => Encoding.Latin1.GetString(command[0]).ToLowerInvariant();

    /// <summary>Whether a command appears in a replication stream without changing data.</summary>
    internal static bool IsControl(string name) =>
        name is "multi" or "exec" or "ping" or "replconf" or "publish" or "spublish";

    internal static int DatabaseOf(byte[][] select) =>
        select is [_, var number] && int.TryParse(number, out int database) && database >= 0
            ? database
            : throw new InvalidDataException("SELECT has no database number");

    /// <summary>Returns null for an unsupported command that the options allow to skip.</summary>
    internal static PreparedWrite? Prepare(string name, ReplayedCommand command, ImportOptions options)
    {
        byte[][] arguments = command.Arguments;
        string problem = "";
        CommandSpec? spec = Table.FindPublic(arguments[0]);
        if (spec is { Subcommands.Count: > 0 } && arguments.Length > 1)
            spec = Table.FindPublic([.. arguments[0], (byte)'|', .. arguments[1]]);
        SavedValue? restored = name is "restore" or "restore-asking" ? Decode(arguments, out problem) : null;
        problem = spec is null ? "Torc does not have it"
            : !ChangesData(name, spec) ? "it does not write data"
            : command.Database >= KeyspaceSettings.UserKeyspacesMax ? "Torc does not have that database"
            : problem;
        if (problem.Length > 0)
        {
            return options.SkipsUnsupported ? null : throw new InvalidDataException(
                $"{command} cannot be replayed: {problem}. To leave such commands out, add --skip-unsupported");
        }
        HeldExpiry.Hold(name, arguments, HostClock.Now.WallMs);
        // Redis replicates some forms of these commands that it refuses from clients.
        if (name is "xadd" or "xtrim" && arguments.Length > 2)
            command = command with { Arguments = [.. arguments[..2], "REPLAY"u8.ToArray(), .. arguments[2..]] };
        return new PreparedWrite(command, spec!, restored);
    }

    private static bool ChangesData(string name, CommandSpec spec) =>
        (spec.IsWrite || spec.IsScript || name is "script" or "pfcount") && name != "migrate"
        && !name.StartsWith("torc.", StringComparison.Ordinal);

    private static SavedValue? Decode(byte[][] restore, out string problem)
    {
        problem = "it is malformed";
        if (restore is not [_, var key, var ttl, var dump, .. var options]
            || !long.TryParse(ttl, out long deadlineMs) || deadlineMs < 0)
            return null;
        if (deadlineMs > 0 && !options.Any(static option => Ascii.EqualsIgnoreCase(option, "ABSTTL"u8)))
            deadlineMs += HostClock.Now.WallMs;
        return RdbValues.TryRestore(key, deadlineMs, dump, out problem) is { } value ? HeldExpiry.Hold(value) : null;
    }
}
