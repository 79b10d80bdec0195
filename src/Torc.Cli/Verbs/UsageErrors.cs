using System.CommandLine;
using System.CommandLine.Parsing;
using Torc.Platform.Settings;

namespace Torc.Cli.Verbs;

/// <summary>
/// Explains a mistake on the command line. The parser takes an unknown option for an argument if the command has room
/// for one, so a line can be wrong although it was parsed without errors.
/// </summary>
internal static class UsageErrors
{
    /// <summary>Returns null if the command may run.</summary>
    internal static string? Find(ParseResult parsed)
    {
        if (parsed.Action is HelpWriter)
            return null;
        Command command = parsed.CommandResult.Command;
        IEnumerable<string> unmatched = parsed.Errors.Count > 0 ? parsed.UnmatchedTokens : [];
        string? unknown = OptionsAmongArguments(parsed).Concat(unmatched).FirstOrDefault();
        if (unknown is null)
            return parsed.Errors.Count > 0 ? parsed.Errors[0].Message : null;
        string kind = unknown.StartsWith('-') ? "option" : "command or argument";
        return $"unknown {kind} {unknown}. {Advice(command, unknown.Split('=')[0])}".TrimEnd();
    }

    private static IEnumerable<string> OptionsAmongArguments(ParseResult parsed)
    {
        // The keys and values of torc config are arbitrary text, such as -Xmx1g.
        if (parsed.Errors.Count == 0 && parsed.CommandResult.Parent is CommandResult { Command.Name: "config" })
            return [];
        IEnumerable<Token> arguments =
            parsed.CommandResult.Command.Arguments.SelectMany(argument => parsed.GetResult(argument)?.Tokens ?? []);
        return parsed.Tokens.TakeWhile(static token => token.Type != TokenType.DoubleDash)
            .Where(token => arguments.Contains(token, ReferenceEqualityComparer.Instance))
            .Select(static token => token.Value)
            .Where(static word => word is ['-', not (>= '0' and <= '9'), ..]);
    }

    private static string Advice(Command command, string name)
    {
        string[] known =
        [
            .. command.Options.Where(static option => !option.Hidden).Select(static option => option.Name),
            .. command.Subcommands.Select(static subcommand => subcommand.Name),
        ];
        if (name is "--yes" or "-y" or "--force" && !known.Contains("--yes"))
            return "This command does not ask for confirmation, so leave the option out.";
        string? meant = command.Options.Any(static option => option is SettingOption)
            ? SettingSuggestion.Of(name.TrimStart('-'))?.Option
            : null;
        string? nearest = new[] { CounterpartOf(name), meant }.FirstOrDefault(option => known.Contains(option))
            ?? NearestName.Of(name, known);
        return nearest is null ? "" : $"Did you mean {nearest}?";
    }

    /// <summary>Torc's name for an option of redis-cli or of other tools.</summary>
    private static string? CounterpartOf(string name) => name switch
    {
        "-p" or "--port" or "--host" or "-u" or "--uri" => "--node",
        "-n" or "--database" => "--db",
        "--dry-run" => "--plan",
        "-y" or "--force" => "--yes",
        _ => null,
    };
}
