using System.Text;
using Torc.Cli.Migration.Target;
using Torc.Commands;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;

namespace Torc.Cli.Migration;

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

    /// <summary>Returns null for an unsupported command that is skipped and affects no key of the cluster.</summary>
    internal static PreparedWrite? Prepare(string name, ReplayedCommand command, ImportOptions options, long nowMs)
    {
        if (IndexCommands.IsSearchCommand(name))
        {
            command = command with { Arguments = IndexCommands.ToPublic(name, command.Arguments) };
            name = NameOf(command.Arguments);
            if (IndexCommands.ChangesOnlyIndexes(name, command.Arguments) && HasDatabase(command.Database))
                return new PreparedWrite(name, command, Table.FindPublic("FT.CREATE"u8)!) { Kind = WriteKind.Index };
        }
        if (name is "flushall" or "swapdb" or "function" or "script")
            command = command with { Database = 0 }; // The selected database, which Torc may lack, is irrelevant.
        byte[][] arguments = command.Arguments;
        string problem = "";
        CommandSpec? spec = Table.FindPublic(arguments[0]);
        if (spec is { Subcommands.Count: > 0 } && arguments.Length > 1)
            spec = Table.FindPublic([.. arguments[0], (byte)'|', .. arguments[1]]);
        SavedValue? restored = name is "restore" or "restore-asking" ? Decode(arguments, nowMs, out problem) : null;
        (int from, int into) = DatabasesOf(name, command);
        problem = spec is null ? "Torc does not have it"
            : !ChangesData(name, spec) ? "it does not write data"
            : !HasDatabase(from) || !HasDatabase(into) ? $"Torc does not have database {Math.Max(from, into)}"
            : problem;
        if (problem.Length > 0)
        {
            return options.SkipsUnsupported ? Substitute(name, arguments, from, into) : throw new InvalidDataException(
                $"{command} cannot be replayed: {problem}. To leave such commands out, add --skip-unsupported");
        }
        PostponedExpiry.Postpone(name, arguments, nowMs);
        // Redis replicates some forms of these commands that it refuses from clients.
        if (name is "xadd" or "xtrim" && arguments.Length > 2)
            command = command with { Arguments = [.. arguments[..2], "REPLAY"u8.ToArray(), .. arguments[2..]] };
        return new PreparedWrite(name, command, spec!)
        {
            RestoreValue = restored,
            MayLackSourceKey = options.SkipsUnsupported && name is "rename" or "renamenx" or "copy",
        };
    }

    /// <summary>The databases that a command takes keys from and puts them into.</summary>
    internal static (int From, int Into) DatabasesOf(string name, ReplayedCommand command) =>
        name == "swapdb" && command.Arguments is [_, var first, var second]
        && int.TryParse(first, out int one) && int.TryParse(second, out int other)
            ? (Math.Max(one, other), Math.Min(one, other))
            : (command.Database, PreparedWrite.TargetDatabase(name, command));

    private static bool HasDatabase(int database) => database < KeyspaceSettings.UserKeyspacesMax;

    /// <summary>A skipped command may have removed or overwritten keys that Torc has, so those are deleted.</summary>
    private static PreparedWrite? Substitute(string name, byte[][] arguments, int from, int into)
    {
        byte[] delete = [.. "DEL"u8];
        return (name, arguments) switch
        {
            ("restore" or "restore-asking" or "move", [_, var key, ..]) when HasDatabase(from) =>
                Make(WriteKind.Skipped, from, delete, key),
            _ when !HasDatabase(into) => null,
            ("move", [_, var key, ..]) => Make(WriteKind.FromUnsupportedDatabase, into, delete, key),
            ("copy", [_, _, var key, ..]) => Make(WriteKind.FromUnsupportedDatabase, into, delete, key),
            ("swapdb", _) => Make(WriteKind.FromUnsupportedDatabase, into, "FLUSHDB"u8.ToArray()),
            _ => null,
        };

        static PreparedWrite Make(WriteKind kind, int database, params byte[][] command) =>
            new(NameOf(command), new(database, command), Table.FindPublic(command[0])!) { Kind = kind };
    }

    private static bool ChangesData(string name, CommandSpec spec) =>
        (spec.IsWrite || spec.IsScript || name is "script" or "pfcount") && name != "migrate"
        && !name.StartsWith("torc.", StringComparison.Ordinal);

    private static SavedValue? Decode(byte[][] restore, long nowMs, out string problem)
    {
        problem = "it is malformed";
        if (restore is not [_, var key, var ttl, var dump, .. var options]
            || !long.TryParse(ttl, out long expiresAtMs) || expiresAtMs < 0)
            return null;
        if (expiresAtMs > 0 && !options.Any(static option => Ascii.EqualsIgnoreCase(option, "ABSTTL"u8)))
            expiresAtMs += nowMs;
        return RdbValues.TryRestore(key, expiresAtMs, dump, out problem) is { } value ? PostponedExpiry.Postpone(value) : null;
    }
}
