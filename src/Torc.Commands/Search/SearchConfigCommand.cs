using System.Text;
using Torc.Commands.Search.Indexes;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Search;

/// <summary>FT.CONFIG: this node's search settings, under their RediSearch names.</summary>
internal static class SearchConfigCommand
{
    private const string DialectSetting = "search-default-dialect";

    /// <summary>Each option either maps to a Torc setting or has a fixed value.</summary>
    private static readonly (string Name, string? Setting, string Value)[] Options =
    [
        ("CURSOR_MAX_IDLE", "search-cursor-max-idle", ""),
        ("DEFAULT_DIALECT", DialectSetting, ""),
        ("MAXAGGREGATERESULTS", "search-results-max", ""),
        ("MAXSEARCHRESULTS", "search-results-max", ""),
        ("MINPREFIX", null, "1"),
        ("ON_TIMEOUT", null, "fail"),
        ("TIMEOUT", "search-timeout", ""),
    ];

    private static readonly string[] Help = ["GET <pattern>",
        "    Show this node's query options.", "SET <option> <value>",
        "    Change a query option on this node."];

    public static CommandSpec Spec => new()
    {
        Name = "ft.config",
        Arity = -2,
        Kind = CommandKind.Session,
        Categories = CategoryNames.Slow,
        Group = SearchCommands.Group,
        Since = "8.0.0",
        Syntax = "<subcommand>",
        Summary = "Groups the subcommands that read and change query options.",
        Subcommands =
        [
            Make("ft.config|get", 3, "pattern", OnGet,
                "Returns this node's query options. CONFIG GET search-* shows all search settings."),
            Make("ft.config|set", 4, "option value", OnSet, "Changes a query option on this node, like CONFIG SET."),
            HelpCommand.Make("ft.config", "8.0.0", CategoryNames.Slow, Help, SearchCommands.Group),
        ],
    };

    private static CommandSpec Make(string name, int arity, string syntax, SessionHandler handler, string summary) => new()
    {
        Name = name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = CommandFlags.Admin | CommandFlags.NoScript,
        Categories = [.. CategoryNames.Administration, SearchCommands.Group],
        Group = SearchCommands.Group,
        Since = "8.0.0",
        Syntax = syntax,
        Summary = summary,
    };

    private static void OnGet(in SessionContext context)
    {
        var pattern = new GlobPattern(context.Arguments[2], ignoreCase: true);
        (string Name, string? Setting, string Value)[] matching = Array.FindAll(Options, option => pattern.Matches(Encoding.ASCII.GetBytes(option.Name)));
        bool isMap = context.Request.Protocol == RespProtocol.Resp3;
        if (isMap)
            context.Reply.MapHeader(matching.Length, RespProtocol.Resp3);
        else
            context.Reply.ArrayHeader(matching.Length);
        foreach ((string name, string? setting, string value) in matching)
        {
            if (!isMap)
                context.Reply.ArrayHeader(2);
            context.Reply.Bulk(name);
            context.Reply.Bulk(setting switch
            {
                null => value,
                DialectSetting => $"{context.Session.Node.Options.Search.DefaultDialect ?? 2}",
                _ => context.Host.Configuration.GetValueOrDefault(setting, ""),
            });
        }
    }

    private static void OnSet(in SessionContext context)
    {
        (string name, string newValue) = (context.Arguments[2].Text(), context.Arguments[3].Text());
        (string? known, string? setting, string value) = Array.Find(Options, option => option.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
        if (setting == "search-results-max" && newValue == "-1") // in Redis, -1 removes the limit
            newValue = $"{IndexOptions.ResultsLimitMax}";
        string? problem = known is null
            ? $"Invalid option: use one of {string.Join(", ", Options.Select(static option => option.Name))}"
            : setting is not null ? context.Host.Configure([KeyValuePair.Create(setting, newValue)])
            : newValue.Equals(value, StringComparison.OrdinalIgnoreCase) ? null
            : $"{known} is always {value}";
        if (problem is null)
            context.Reply.Ok();
        else
            context.Reply.Error("ERR " + problem);
    }
}
