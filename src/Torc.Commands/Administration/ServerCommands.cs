using Torc.Commands.Sentinel;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>TIME and LOLWUT.</summary>
internal static class ServerCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "time", Arity = 1, Kind = CommandKind.Session, OnSession = OnTime, Flags = CommandFlags.Loading | CommandFlags.Stale | CommandFlags.Fast,
            Traits = CommandTraits.Stateless,
            Tips = CommandTips.Nondeterministic, Categories = CategoryNames.Fast, Group = "server", Since = "2.6.0",
            Summary = "Returns the time that the nodes agree on, which has millisecond precision.",
        },
        new()
        {
            Name = "lolwut", Arity = -1, Kind = CommandKind.Session, OnSession = OnVersion, Flags = CommandFlags.ReadOnly | CommandFlags.Fast,
            Categories = ["read", "fast"], Group = "server", Since = "5.0.0", Syntax = "[VERSION version]",
            Summary = "Prints Torc's version, without any artwork.",
        },
        SentinelCommand.Spec,
    ];

    private static void OnTime(in SessionContext context)
    {
        context.Reply.ArrayHeader(2);
        context.Reply.BulkInteger(context.Now.WallMs / 1000);
        context.Reply.BulkInteger(context.Now.WallMs % 1000 * 1000);
    }

    private static void OnVersion(in SessionContext context) =>
        context.Reply.VerbatimString($"Torc ver. {context.Host.Process.Version}\n", context.Request.Protocol);
}
