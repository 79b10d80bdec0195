using System.Text;
using Torc.Cli.Migration;
using Torc.Commands;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Cli.Checking;

/// <summary>One line of MONITOR output.</summary>
internal sealed class RecordedCommand
{
    internal static readonly CommandTable Table = CommandFamilies.CreateTable();

    internal RecordedCommand(CommandBuffer arguments, int database)
    {
        Database = database;
        Arguments = new byte[arguments.Count][];
        for (int index = 0; index < Arguments.Length; index++)
            Arguments[index] = arguments[index].ToArray();
        Spec = Table.FindCalled(arguments, 0);
        bool isSubcommand = Table.FindPublic(Arguments[0]) is { Subcommands.Count: > 0 } && Arguments.Length > 1;
        Name = Spec?.Name ?? string.Join(
            '|', Arguments.Take(isSubcommand ? 2 : 1).Select(Encoding.Latin1.GetString)).ToLowerInvariant();
        if (Spec is null || !Spec.AcceptsArgumentCount(Arguments.Length))
            return;
        foreach (int index in Spec.Keys.Of(arguments))
        {
            if (index < Arguments.Length)
                Keys.Add(new KeyName(database, Arguments[index]));
        }
    }

    internal required string Recording { get; init; }

    internal required long Line { get; init; }

    /// <summary>The Unix time at which the source ran the command.</summary>
    internal required double Seconds { get; init; }

    internal required string Client { get; init; }

    internal int Database { get; }

    internal byte[][] Arguments { get; }

    /// <summary>Null if Torc does not have the command.</summary>
    internal CommandSpec? Spec { get; }

    /// <summary>In lowercase, and <c>container|subcommand</c> for a subcommand.</summary>
    internal string Name { get; }

    internal List<KeyName> Keys { get; } = [];

    /// <summary>The commands that this script has called.</summary>
    internal List<RecordedCommand> Calls { get; } = [];

    internal bool IsFromScript => Client == "lua";

    internal string Location => $"{Recording} line {Line}";

    internal string Title => TitleOf(Name);

    /// <summary>
    /// Whether the command affects only the data of the server that receives it, and not its connection, its
    /// configuration or another server. Only such commands are tried or replayed.
    /// </summary>
    internal bool IsAboutData => Spec is { } spec && !spec.Has(CommandFlags.Admin | CommandFlags.NoMulti)
        && !Name.StartsWith("torc.", StringComparison.Ordinal)
        && (spec.Has(CommandFlags.ReadOnly | CommandFlags.Write) || spec.IsScript || Name is "script|load");

    internal static string TitleOf(string name) => name.Replace('|', ' ').ToUpperInvariant();

    /// <summary>Whether an argument from an index on is this word. A value can give a false positive.</summary>
    internal bool HasWord(string word, int from) =>
        Arguments.Skip(from).Any(argument => Ascii.EqualsIgnoreCase(argument, word));
}

/// <summary>What the source ran without interruption: one command, or the commands between MULTI and EXEC.</summary>
internal sealed record RecordedRequest(List<RecordedCommand> Commands, bool IsMulti)
{
    /// <summary>The commands, each followed by those that it called as a script.</summary>
    internal IEnumerable<RecordedCommand> WithCalls =>
        Commands.SelectMany(static command => command.Calls.Prepend(command));

    internal KeyName[] Keys => field ??= [.. WithCalls.SelectMany(static command => command.Keys).Distinct()];

    internal bool Writes => WithCalls.Any(static command => command.Spec?.IsWrite == true);
}
