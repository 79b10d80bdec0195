using System.Text;
using Torc.Protocols.Resp;

namespace Torc.Cli.Shell;

/// <summary>A server's documentation of one command.</summary>
/// <param name="Name">The uppercase name. A subcommand includes its parent, as in <c>CONFIG GET</c>.</param>
/// <param name="Parts">
/// The arguments in usage syntax, such as <c>key</c> or <c>[EX seconds | PX milliseconds]</c>.
/// </param>
internal sealed record CommandDoc(string Name, IReadOnlyList<SyntaxPart> Parts, string Summary, string Since, string Group, string Complexity)
{
    internal string Usage => string.Join(' ', Parts.Select(static part => part.Text).Prepend(Name));
}

/// <summary>An argument of a usage line.</summary>
/// <param name="Text">The argument's text in the usage line.</param>
/// <param name="Words">The number of words that the argument consumes, or 0 if that varies.</param>
internal sealed record SyntaxPart(string Text, int Words)
{
    /// <summary>
    /// Whether a typed word is a token of this optional argument, in which case the hint omits the argument.
    /// </summary>
    internal bool IsChosenBy(string word) => Text.StartsWith('[') && Text.Split(' ', '[', ']').Contains(word.ToUpperInvariant());
}

/// <summary>
/// A server's command documentation from <c>COMMAND DOCS</c>. For servers that lack that command, it has only the
/// command names.
/// </summary>
internal sealed class CommandDocs
{
    private readonly SortedDictionary<string, CommandDoc> _commands = new(StringComparer.OrdinalIgnoreCase);

    internal static CommandDocs Empty { get; } = new();

    internal IEnumerable<CommandDoc> All => _commands.Values;

    /// <param name="reply">The reply to COMMAND DOCS, which alternates command names and maps.</param>
    internal static CommandDocs Read(RespValue reply)
    {
        var docs = new CommandDocs();
        docs.Add(reply);
        return docs;
    }

    /// <param name="reply">The reply to COMMAND: one array per command, starting with its name.</param>
    internal static CommandDocs ReadNames(RespValue reply)
    {
        var docs = new CommandDocs();
        foreach (RespValue command in reply.Items.Where(static command => command.Items.Count > 0))
            docs.Add(new CommandDoc(command.Items[0].Text.ToUpperInvariant(), [], "", "", "", ""));
        return docs;
    }

    internal CommandDoc? Find(string name) => _commands.GetValueOrDefault(name);

    /// <summary>Finds the command named by the first words of a line, preferring a matching subcommand.</summary>
    internal CommandDoc? FindIn(ReadOnlySpan<string> words) =>
        (words.Length > 1 ? Find($"{words[0]} {words[1]}") : null) ?? (words.Length > 0 ? Find(words[0]) : null);

    /// <summary>
    /// Returns the command names that start with the typed text. Subcommands are offered once their parent's name is
    /// complete.
    /// </summary>
    internal IReadOnlyList<string> Completions(string typed)
    {
        bool isSubcommand = typed.Contains(' ', StringComparison.Ordinal);
        return [.. _commands.Keys.Where(name => name.StartsWith(typed, StringComparison.OrdinalIgnoreCase)
            && name.Contains(' ', StringComparison.Ordinal) == isSubcommand)];
    }

    /// <summary>
    /// Returns the syntax of the arguments that may follow the words typed so far. Empty if the command is unknown or
    /// has no more arguments.
    /// </summary>
    internal string Hint(string[] words)
    {
        if (FindIn(words) is not { } command)
            return "";
        int given = words.Length - command.Name.Count(static letter => letter == ' ') - 1;
        string[] options = words[^given..];
        var left = new List<string>();
        foreach (SyntaxPart part in command.Parts)
        {
            if (left.Count == 0 && part.Words > 0 && given > 0)
                given -= part.Words;
            else if (!options.Any(option => part.IsChosenBy(option)))
                left.Add(part.Text);
        }
        return string.Join(' ', left);
    }

    private void Add(RespValue commands)
    {
        for (int index = 0; index + 1 < commands.Items.Count; index += 2)
        {
            RespValue doc = commands.Items[index + 1];
            string name = commands.Items[index].Text.Replace('|', ' ').ToUpperInvariant();
            Add(new CommandDoc(name, [.. (doc["arguments"]?.Items ?? []).Select(CommandSyntax.Part)],
                Text(doc, "summary"), Text(doc, "since"), Text(doc, "group"), Text(doc, "complexity")));
            if (doc["subcommands"] is { } subcommands)
                Add(subcommands);
        }
    }

    private void Add(CommandDoc command) => _commands[command.Name] = command;

    private static string Text(RespValue doc, string key) => doc[key]?.Text ?? "";
}

/// <summary>Converts the argument descriptions of <c>COMMAND DOCS</c> to usage syntax.</summary>
internal static class CommandSyntax
{
    internal static SyntaxPart Part(RespValue argument)
    {
        string[] flags = [.. (argument["flags"]?.Items ?? []).Select(static flag => flag.Text)];
        bool isOptional = flags.Contains("optional"), isMultiple = flags.Contains("multiple"), repeatsToken = flags.Contains("multiple_token");
        string token = argument["token"]?.Text is { Length: > 0 } word ? word : "";
        string value = Value(argument);
        var text = new StringBuilder(Join(token, value));
        if (isMultiple)
            text.Append(" [").Append(repeatsToken ? Join(token, value) : value).Append(" ...]");
        bool isPlain = !isOptional && !isMultiple && argument["type"]?.Text != "oneof";
        return new SyntaxPart(isOptional ? $"[{text}]" : text.ToString(), isPlain ? text.ToString().Split(' ').Length : 0);
    }

    private static string Value(RespValue argument)
    {
        string Name() => argument["display_text"]?.Text ?? argument["name"]?.Text ?? "";
        IEnumerable<string> parts = (argument["arguments"]?.Items ?? []).Select(static part => Part(part).Text);
        return argument["type"]?.Text switch
        {
            "pure-token" => "",
            "oneof" => string.Join(" | ", parts),
            "block" => string.Join(' ', parts),
            _ => Name(),
        };
    }

    private static string Join(string token, string value) => token.Length == 0 ? value : value.Length == 0 ? token : $"{token} {value}";
}
