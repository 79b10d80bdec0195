using System.Text;
using Torc.Cli.Migration.Target;
using Torc.Commands.Restore.Reading;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Cli.Migration;

internal enum WriteKind
{
    Ordinary,

    /// <summary>Changes a search index, but no key.</summary>
    Index,

    /// <summary>Deletes the key that a skipped command overwrote or moved away.</summary>
    Skipped,

    /// <summary>Deletes the destination of a command that takes keys from a database that Torc lacks.</summary>
    FromUnsupportedDatabase,
}

/// <summary>A write command from the source of an import, converted to the form that is sent to the cluster.</summary>
/// <param name="Name">The command's name in lowercase.</param>
/// <param name="Command">The command to send. Any expiry time in it is suspended until the import finishes.</param>
/// <param name="Spec">Torc's description of the command.</param>
internal sealed record PreparedWrite(string Name, ReplayedCommand Command, CommandSpec Spec)
{
    internal WriteKind Kind { get; init; }

    /// <summary>The decoded value if the command is RESTORE.</summary>
    internal SavedValue? RestoreValue { get; init; }

    /// <summary>
    /// Set if the command renames or copies a key that may have been skipped. The destination is deleted first, so
    /// that it does not keep its old value in that case.
    /// </summary>
    internal bool MayLackSourceKey { get; init; }

    /// <summary>Set if the cluster lacks an option that the command needs to give the source's result.</summary>
    internal bool IsInexact { get; init; }

    /// <summary>The position in the source after the command.</summary>
    internal (long Offset, int Database) EndPosition { get; init; }

    internal byte[][] Arguments => Command.Arguments;

    internal long Bytes => Arguments.Sum(static argument => argument.LongLength);

    /// <summary>Whether the command can read keys that its arguments do not name.</summary>
    internal bool ReadsUndeclaredKeys => Spec.IsScript || Name == "sort";

    /// <summary>
    /// Whether the command can write keys that its arguments do not name, as a time series does through its compaction
    /// rules.
    /// </summary>
    internal bool WritesUndeclaredKeys => Spec.IsScript || Name.StartsWith("ts.", StringComparison.Ordinal);

    /// <summary>The keys that the command names, in the order of its arguments.</summary>
    internal KeyName[] Keys => field ??= FindKeys();

    internal KeyName[] WrittenKeys => Name switch
    {
        "sinterstore" or "sunionstore" or "sdiffstore" or "zinterstore" or "zunionstore" or "zdiffstore"
            or "zrangestore" or "geosearchstore" or "pfmerge" or "bitop" or "cms.merge" or "tdigest.merge" =>
            [.. Keys.Take(1)],
        "sort" or "georadius" or "georadiusbymember" or "copy" => [.. Keys.TakeLast(1)],
        _ => Keys,
    };

    /// <summary>The commands to send for this write.</summary>
    internal ReplayedCommand[] CommandsToSend => MayLackSourceKey && Keys is [var source, var target] && source != target
        ? [new(target.Database, [[.. "DEL"u8], target.Key]), Command]
        : [Command];

    /// <summary>
    /// Returns the destination database of MOVE or COPY, or the selected database for any other command.
    /// </summary>
    internal static int TargetDatabase(string name, ReplayedCommand command)
    {
        byte[][] arguments = command.Arguments;
        int at = name switch
        {
            "move" => 2,
            "copy" when arguments.Length > 3 =>
                Array.FindLastIndex(arguments, arguments.Length - 1, arguments.Length - 3, IsDatabaseOption) + 1,
            _ => 0,
        };
        return at > 0 && at < arguments.Length && int.TryParse(arguments[at], out int target)
            ? target
            : command.Database;

        static bool IsDatabaseOption(byte[] argument) => Ascii.EqualsIgnoreCase(argument, "DB"u8);
    }

    /// <summary>Whether an argument after the first key is this word. A value can give a false positive.</summary>
    internal bool HasArgument(string word, int argumentsMax = int.MaxValue) =>
        Arguments.Skip(2).Take(argumentsMax).Any(argument => Ascii.EqualsIgnoreCase(argument, word));

    private KeyName[] FindKeys()
    {
        if (!Spec.AcceptsArgumentCount(Arguments.Length))
            return [];
        if (Name is "move" or "copy")
        {
            var target = new KeyName(TargetDatabase(Name, Command), Arguments[Name == "move" ? 1 : 2]);
            return [new(Command.Database, Arguments[1]), target];
        }
        if (Spec.Keys == KeyPositions.One)
            return [new(Command.Database, Arguments[1])];
        using var buffer = new CommandBuffer();
        Array.ForEach(Arguments, argument => buffer.Add(argument));
        List<KeyName> keys = [];
        foreach (int index in Spec.Keys.Of(buffer))
            keys.Add(new KeyName(Command.Database, Arguments[index]));
        return [.. keys];
    }
}
