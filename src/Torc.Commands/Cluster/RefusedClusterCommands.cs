using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Cluster;

/// <summary>
/// The subcommands with which Redis Cluster adds and removes nodes. Like a standalone Redis, Torc knows but refuses
/// them, so that the operator learns the equivalent instead of getting "unknown subcommand".
/// </summary>
internal static class RefusedClusterCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        Make("meet", -4, "ip port [cluster-bus-port]", CommandFlags.NoAsyncLoading, "add", "torc join"),
        Make("forget", 3, "node-id", CommandFlags.NoAsyncLoading, "remove", "torc leave"),
        Make("reset", -2, "[HARD | SOFT]", CommandFlags.NoScript, "remove", "torc leave"),
    ];

    private static CommandSpec Make(
        string name, int arity, string syntax, CommandFlags flags, string action, string instead)
    {
        string error = $"ERR Torc does not support CLUSTER {name.ToUpperInvariant()}; to {action} a node, "
            + $"run '{instead}'";
        return new CommandSpec
        {
            Name = "cluster|" + name,
            Arity = arity,
            Kind = CommandKind.Session,
            OnSession = (in SessionContext context) => context.Reply.Error(error),
            Flags = CommandFlags.Admin | CommandFlags.Stale | flags,
            Categories = CategoryNames.Administration,
            Group = "cluster",
            Since = "3.0.0",
            Syntax = syntax,
            Summary = $"Always returns an error. To {action} a node, run `{instead}`.",
        };
    }
}
