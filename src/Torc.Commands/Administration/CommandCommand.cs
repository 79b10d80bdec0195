using System.Text;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>COMMAND and its subcommands. Every reply is derived from the specs in the command table.</summary>
internal static class CommandCommand
{
    private const CommandFlags CommonFlags = CommandFlags.Loading | CommandFlags.Stale;

    private static readonly string[] Help =
    [
        "(no subcommand)", "    Describe every command: its arity, flags and key positions.",
        "COUNT", "    Count the commands that Torc supports.",
        "LIST", "    List the supported commands by name.",
        "INFO [<command-name> ...]", "    Describe the arity, flags and key positions of the named commands.",
        "    Without names, describe every command.",
        "DOCS [<command-name> ...]", "    Show the summary, complexity and arguments of the named commands.",
        "    Without names, show the documentation of every command.",
        "GETKEYS <full-command>", "    Show which arguments of a command line are keys.",
        "GETKEYSANDFLAGS <full-command>", "    Like GETKEYS, and also show how each key is accessed.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "command",
            Arity = -1,
            Kind = CommandKind.Session,
            OnSession = OnAll,
            Flags = CommonFlags,
            Tips = CommandTips.AnyOrder,
            Categories = CategoryNames.ConnectionSlow,
            Group = "server", Since = "2.8.13", Complexity = "O(N) for N commands",
            Summary = "Describes the arity, flags and key positions of every command.",
            Subcommands =
            [
                Make("count", 2, "2.8.13", OnCount, "", "Counts the commands that Torc supports."),
                Make("docs", -2, "7.0.0", OnDocs, "[command-name [command-name ...]]",
                    "Returns the summary, complexity and arguments of the named commands, or of every command."),
                Make("getkeys", -3, "2.8.13", OnGetKeys, "command [arg [arg ...]]",
                    "Reports which arguments of a command line are keys, without running it."),
                Make("getkeysandflags", -3, "7.0.0", OnGetKeysAndFlags, "command [arg [arg ...]]",
                    "Reports which arguments of a command line are keys, and how each key is accessed."),
                Make("info", -2, "2.8.13", OnInfo, "[command-name [command-name ...]]",
                    "Describes the arity, flags and key positions of the named commands, or of every command."),
                Make("list", -2, "7.0.0", OnList, "[FILTERBY filter value]",
                    "Lists the supported commands by name, optionally filtered."),
                HelpCommand.Make("command", "5.0.0", CategoryNames.ConnectionSlow, Help, "server"),
            ],
        },
    ];

    private static CommandSpec Make(string name, int arity, string since, SessionHandler handler, string syntax, string summary) => new()
    {
        Name = "command|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = CommonFlags,
        Tips = name is "docs" or "info" or "list" ? CommandTips.AnyOrder : [],
        Categories = CategoryNames.ConnectionSlow,
        Group = "server",
        Since = since,
        Syntax = syntax,
        Complexity = "O(N) for N commands",
        Summary = summary,
    };

    private static CommandSpec[] Visible(in SessionContext context) =>
        [.. context.Table.All.Where(spec => !spec.Has(CommandFlags.Internal))];

    private static void OnAll(in SessionContext context)
    {
        CommandSpec[] specs = Visible(context);
        context.Reply.ArrayHeader(specs.Length);
        foreach (CommandSpec spec in specs)
            CommandDescriptions.WriteInfo(context.Reply, spec, context.Request.Protocol);
    }

    private static void OnCount(in SessionContext context) => context.Reply.Integer(Visible(context).Length);

    private static void OnInfo(in SessionContext context)
    {
        if (context.Arguments.Count == 2)
        {
            OnAll(context);
            return;
        }
        context.Reply.ArrayHeader(context.Arguments.Count - 2);
        for (int i = 2; i < context.Arguments.Count; i++)
        {
            if (context.Table.FindPublic(context.Arguments[i]) is { } spec)
                CommandDescriptions.WriteInfo(context.Reply, spec, context.Request.Protocol, NameAt(context, i));
            else
                context.Reply.NullArray(context.Request.Protocol);
        }
    }

    /// <summary>A command's name as the client gave it, which may be an alias, in lower case.</summary>
    private static string NameAt(in SessionContext context, int index) =>
        context.Arguments[index].Text().ToLowerInvariant();

    private static void OnDocs(in SessionContext context)
    {
        var specs = new List<(string, CommandSpec)>();
        if (context.Arguments.Count == 2)
            specs.AddRange(CommandDescriptions.UnderEachName(Visible(context)));
        for (int i = 2; i < context.Arguments.Count; i++)
        {
            if (context.Table.FindPublic(context.Arguments[i]) is { } spec)
                specs.Add((NameAt(context, i), spec));
        }
        context.Reply.MapHeader(specs.Count, context.Request.Protocol);
        foreach ((string name, CommandSpec spec) in specs)
        {
            context.Reply.Bulk(name);
            CommandDescriptions.WriteDocumentation(context.Reply, spec, context.Request.Protocol);
        }
    }

    private static void OnList(in SessionContext context)
    {
        CommandBuffer arguments = context.Arguments;
        (string Name, CommandSpec Spec)[] specs = CommandDescriptions.UnderEachName(context.Table.Public);
        if (arguments.Count != 2 && (arguments.Count != 5 || !arguments[2].Is("FILTERBY"u8)))
        {
            context.Reply.Error(CommandErrors.Syntax);
            return;
        }
        if (arguments.Count == 5)
        {
            ReadOnlySpan<byte> filter = arguments[3];
            if (filter.Is("MODULE"u8))
            {
                string module = arguments[4].Text();
                specs = [.. specs.Where(entry => Modules.Contains(module, entry.Spec.Name))];
            }
            else if (filter.Is("ACLCAT"u8))
            {
                string category = arguments[4].Text().ToLowerInvariant();
                specs = [.. specs.Where(entry => entry.Spec.Categories.Contains(category))];
            }
            else if (filter.Is("PATTERN"u8))
            {
                var pattern = new GlobPattern(arguments[4], ignoreCase: true);
                specs = [.. specs.Where(entry => pattern.Matches(Encoding.ASCII.GetBytes(entry.Name)))];
            }
            else
            {
                context.Reply.Error(CommandErrors.Syntax);
                return;
            }
        }
        context.Reply.ArrayHeader(specs.Length);
        foreach ((string name, _) in specs)
            context.Reply.Bulk(name);
    }

    private static void OnGetKeys(in SessionContext context)
    {
        if (!TryKeys(context, out _, out List<int> keys))
            return;
        context.Reply.ArrayHeader(keys.Count);
        foreach (int key in keys)
            context.Reply.Bulk(context.Arguments[key]);
    }

    private static void OnGetKeysAndFlags(in SessionContext context)
    {
        if (!TryKeys(context, out CommandSpec spec, out List<int> keys))
            return;
        context.Reply.ArrayHeader(keys.Count);
        for (int index = 0; index < keys.Count; index++)
        {
            context.Reply.ArrayHeader(2);
            context.Reply.Bulk(context.Arguments[keys[index]]);
            CommandDescriptions.WriteWords(
                context.Reply,
                spec.KeyFlagsForArguments?.Invoke(context.Arguments, 2).Split(' ') ?? KeySpecFlags.OfKey(spec, index),
                context.Request.Protocol);
        }
    }

    /// <summary>
    /// Finds the key positions of the command that starts at argument 2. Writes an error and returns false if the
    /// command is invalid or has no keys.
    /// </summary>
    private static bool TryKeys(in SessionContext context, out CommandSpec spec, out List<int> keys)
    {
        CommandBuffer arguments = context.Arguments;
        keys = [];
        spec = context.Table.FindPublic(arguments[2])!;
        if (spec is null)
        {
            context.Reply.Error("ERR Invalid command specified"u8);
            return false;
        }
        if (spec.Subcommands.Count > 0 && arguments.Count > 3)
            spec = spec.FindSubcommand(arguments[3]) ?? spec;
        int count = arguments.Count - 2;
        if (spec.Keys.IsNone || spec.KeySpecFlags is ["not_key"])
            context.Reply.Error("ERR The command has no key arguments"u8);
        else if (!spec.AcceptsArgumentCount(count))
            context.Reply.Error("ERR Invalid number of arguments specified for command"u8);
        else if (spec is { IsScript: false, Keys.NumKeysAt: > 0 } && !IsKeyCountValid(arguments, 2 + spec.Keys.NumKeysAt))
            context.Reply.Error("ERR Invalid arguments specified for command"u8);
        else
        {
            foreach (int index in spec.Keys.Of(arguments, from: 2))
                keys.Add(index);
            if (keys.Count == 0 && spec.IsScript)
                return true;
            if (keys.Count == 0)
                context.Reply.Error("ERR Invalid arguments specified for command"u8);
        }
        return keys.Count > 0;
    }

    private static bool IsKeyCountValid(CommandBuffer arguments, int at) =>
        at < arguments.Count && ArgumentText.TryInteger(arguments[at], out long count)
        && count >= 0 && count < arguments.Count - at;
}
