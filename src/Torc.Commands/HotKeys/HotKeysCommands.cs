using Torc.Node;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys;
using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Node.Replication.HotKeys.Detection;
using Torc.Protocols.Resp;

namespace Torc.Commands.HotKeys;

/// <summary>
/// HOTKEYS, which describes this node in the format of Redis 8.6, and TORC.HOTKEYS, which covers the cluster.
/// </summary>
internal static class HotKeysCommands
{
    private const string Since = "8.6.0";
    private const CommandFlags Flags = CommandFlags.Admin | CommandFlags.NoScript;

    private static readonly string[] Help =
    [
        "START METRICS <count> [CPU] [NET] [COUNT <k>] [DURATION <seconds>] [SAMPLE <ratio>] [SLOTS <count> <slot> ...]",
        "    Start measuring each key's CPU time, client traffic, or both, on this node.",
        "    By default it lists 10 keys, runs until STOP, samples every request and covers all slots.",
        "STOP", "    Stop measuring, and keep the result.",
        "GET", "    Show the result so far. Without a START, show the last few seconds.",
        "RESET", "    Discard the result of a stopped measurement.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        HotKeyReadCommand.Spec,
        new()
        {
            Name = "hotkeys", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "server",
            Since = Since, Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that find the keys that put the most load on this node.",
            Subcommands =
            [
                Make("start", -2, OnStart, "METRICS count [CPU] [NET] [COUNT k] [DURATION seconds] [SAMPLE ratio] [SLOTS count slot [slot ...]]",
                    "Starts measuring the CPU time and network traffic of each key on this node."),
                Make("stop", 2, OnStop, "", "Stops the measurement that HOTKEYS START began, and keeps its result."),
                Make("get", 2, OnGet, "", "Lists the keys that put the most load on this node since HOTKEYS START, or "
                    + "otherwise in the last few seconds."),
                Make("reset", 2, OnReset, "", "Discards the result of a stopped measurement."),
                HelpCommand.Make("hotkeys", Since, CategoryNames.Slow, Help, "server"),
            ],
        },
        new()
        {
            Name = "torc.hotkeys", Arity = -1, Kind = CommandKind.Plan, MakePlan = static () => new ClusterHotKeysPlan(), Flags = Flags | CommandFlags.NoMulti,
            Tips = CommandTips.Nondeterministic,
            Categories = CategoryNames.Administration,
            Group = "server",
            Syntax = "[COUNT count] [BY <REQUESTS | BYTES | CPU>] [LOCAL]",
            Complexity = "O(N) for N nodes",
            Summary = "Lists the busiest keys of the cluster, or of this node, with their reads and writes per second. "
                + "It also names any nodes that did not respond.",
        },
    ];

    private static CommandSpec Make(string name, int arity, SessionHandler handler, string syntax, string summary) => new()
    {
        Name = "hotkeys|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = Flags,
        Tips = name == "get" ? CommandTips.Nondeterministic : [],
        Categories = CategoryNames.Administration,
        Group = "server",
        Since = Since,
        Syntax = syntax,
        Summary = summary,
    };

    private static void OnStart(in SessionContext context)
    {
        const string running = "ERR hotkey tracking session already in progress";
        TorcNode node = context.Session.Node;
        HotKeyTracking? before = node.HotKeys.Tracking;
        TrackingRequest options = new();
        if ((before is { End: null } ? running : StartOptions.Read(context.Arguments, out options)) is { } error)
            context.Reply.Error(error);
        else if (node.HotKeys.TryReplace(before, new HotKeyTracking(options, node.Shards.Count, TrackingMark.Of(context.Now, context.Host))))
            context.Reply.Ok();
        else
            context.Reply.Error(running);
    }

    private static void OnStop(in SessionContext context)
    {
        if (context.Session.Node.HotKeys.Tracking?.TryEnd(context.Now, context.Host) == true)
            context.Reply.Ok();
        else
            context.Reply.Null(context.Request.Protocol);
    }

    private static void OnReset(in SessionContext context)
    {
        NodeHotKeys hot = context.Session.Node.HotKeys;
        HotKeyTracking? tracking = hot.Tracking;
        if (tracking is not { End: null } && hot.TryReplace(tracking, null))
            context.Reply.Ok();
        else
            context.Reply.Error("ERR hotkey tracking session in progress, stop tracking first"u8);
    }

    private static void OnGet(in SessionContext context)
    {
        NodeHotKeys hot = context.Session.Node.HotKeys;
        TrackingReport report = hot.Tracking is { } tracking
            ? TrackingReport.Of(tracking, tracking.End ?? TrackingMark.Of(context.Now, context.Host), hot.Databases)
            : TrackingReport.OfLastSeconds(hot, context.Now);
        report.Write(context.Reply, context.Request.Protocol, context.Session.Login);
    }
}
