using Torc.Node.Clients.Access;
using Torc.Node.Clients.Monitoring;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>SLOWLOG, and Valkey's COMMANDLOG, which adds logs of large requests and large replies.</summary>
internal static class SlowLogCommands
{
    private const int CountByDefault = 10;
    private const string Types = "<SLOW | LARGE-REQUEST | LARGE-REPLY>";

    private static readonly string[] GetTips = ["request_policy:all_nodes", "nondeterministic_output"];

    private static readonly string[] LengthTips =
        ["request_policy:all_nodes", "response_policy:agg_sum", "nondeterministic_output"];

    private static readonly string[] Help =
    [
        "GET [<count>]", "    Show the newest <count> slow commands (10 by default, -1 for all).",
        "    Each entry has an ID, a Unix time, the microseconds from arrival to reply,",
        "    the arguments, and the client's address and name.",
        "LEN", "    Count the slow commands that are on record.",
        "RESET", "    Discard all recorded slow commands.",
    ];

    private static readonly string[] CommandLogHelp =
    [
        "GET <count> <type>", "    Show the newest <count> entries (-1 for all) in the format of SLOWLOG GET.",
        "    <type> is SLOW (in microseconds), LARGE-REQUEST or LARGE-REPLY (in bytes).",
        "LEN <type>", "    Count the entries of a log.",
        "RESET <type>", "    Discard the entries of a log.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "slowlog", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "server",
            Since = "2.2.12", Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands for this node's log of slow commands.",
            Subcommands =
            [
                Make("get", -2, OnGet, "[count]", "Returns the newest entries in this node's slow log. A duration runs "
                    + "from the command's arrival to its reply.",
                    GetTips),
                Make("len", 2, OnLength, "",
                    "Counts the slow commands that this node has on record.",
                    LengthTips),
                Make("reset", 2, OnReset, "",
                    "Discards the slow commands that this node has on record.", CommandTips.AllNodesSucceed),
                HelpCommand.Make("slowlog", "6.2.0", CategoryNames.Slow, Help, "server"),
            ],
        },
        new()
        {
            Name = "commandlog", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow,
            Group = "server", Since = "8.1.0", Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands for this node's logs of slow commands, large requests and large replies.",
            Subcommands =
            [
                OfCommandLog("get", 4, OnGet, "count " + Types,
                    "Returns the newest entries in one of this node's command logs.", GetTips),
                OfCommandLog("len", 3, OnLength, Types,
                    "Counts the entries in one of this node's command logs.", LengthTips),
                OfCommandLog("reset", 3, OnReset, Types,
                    "Empties one of this node's command logs.", CommandTips.AllNodesSucceed),
                HelpCommand.Make("commandlog", "8.1.0", CategoryNames.Slow, CommandLogHelp, "server"),
            ],
        },
    ];

    private static CommandSpec OfCommandLog(
        string name, int arity, SessionHandler handler, string syntax, string summary, IReadOnlyList<string> tips) =>
        Make(name, arity, handler, syntax, summary, tips) with { Name = "commandlog|" + name, Since = "8.1.0" };

    private static CommandSpec Make(string name, int arity, SessionHandler handler, string syntax, string summary, IReadOnlyList<string> tips) => new()
    {
        Name = "slowlog|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = CommandFlags.Admin | CommandFlags.Loading | CommandFlags.Stale,
        Databases = name == "get" ? DatabaseNeeds.All : null, // entries have arguments, but no database
        Tips = tips,
        Categories = CategoryNames.Administration,
        Group = "server",
        Since = "2.2.12",
        Syntax = syntax,
        Complexity = "O(N) for N entries",
        Summary = summary,
    };

    private static void OnGet(in SessionContext context)
    {
        long count = CountByDefault;
        if (context.Arguments.Count > 3 && IsSlowLog(context))
        {
            context.Reply.Error(CommandErrors.WrongArgumentCount(context.Request.Spec));
            return;
        }
        if (context.Arguments.Count >= 3 && (!ArgumentText.TryInteger(context.Arguments[2], out count) || count < -1))
        {
            context.Reply.Error("ERR count should be greater than or equal to -1"u8);
            return;
        }
        if (FindLog(context) is not { } log)
            return;
        IReadOnlyList<LoggedCommand> entries = log.Newest(count < 0 ? int.MaxValue : (int)Math.Min(count, int.MaxValue));
        context.Reply.ArrayHeader(entries.Count);
        foreach (LoggedCommand entry in entries)
            Write(context.Reply, entry);
    }

    private static void Write(ByteWriter reply, LoggedCommand entry)
    {
        reply.ArrayHeader(6);
        reply.Integer(entry.Id);
        reply.Integer(entry.UnixSeconds);
        reply.Integer(entry.Cost); // microseconds in the slow log, and bytes in the other logs
        reply.ArrayHeader(entry.Arguments.Count);
        foreach (byte[] argument in entry.Arguments)
            reply.Bulk(argument);
        reply.Bulk(entry.Address);
        reply.Bulk(entry.ClientName);
    }

    private static void OnLength(in SessionContext context)
    {
        if (FindLog(context) is { } log)
            context.Reply.Integer(log.Length);
    }

    private static void OnReset(in SessionContext context)
    {
        if (FindLog(context) is not { } log)
            return;
        log.Reset();
        context.Reply.Ok();
    }

    private static bool IsSlowLog(in SessionContext context) => context.Arguments[0].Is("SLOWLOG"u8);

    /// <summary>Returns the log that the command names. Writes an error and returns null for an unknown type.</summary>
    private static CommandLog? FindLog(in SessionContext context)
    {
        NodeMetrics metrics = context.Session.Node.Metrics;
        ReadOnlySpan<byte> type = context.Arguments[^1];
        if (IsSlowLog(context) || type.Is("SLOW"u8))
            return metrics.SlowLog;
        if (type.Is("LARGE-REQUEST"u8))
            return metrics.LargeRequests;
        if (type.Is("LARGE-REPLY"u8))
            return metrics.LargeReplies;
        context.Reply.Error("ERR type should be one of the following: slow, large-request, large-reply"u8);
        return null;
    }
}
