using Torc.Commands.Backups;
using Torc.Commands.Sentinel;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>ROLE, MODULE and the persistence commands, which tools written for a single Redis server expect.</summary>
internal static class AdministrationCommands
{
    private const CommandFlags Flags = CommandFlags.Admin | CommandFlags.NoScript;
    private static readonly IReadOnlyList<string> FastAdminCategories = ["admin", "fast", "dangerous"];
    private static readonly string[] ModuleHelp = ["LIST",
        "    List the Redis modules whose commands are built into Torc."];

    public static IEnumerable<CommandSpec> Specs =>
    [
        Make("role", "2.8.12", OnRole, "Reports a master with no replicas, because every node accepts writes. "
            + "On sentinel-replica-port, it reports a replica. "
            + "Use CLUSTER SHARDS or torc status to see the cluster.") with
        {
            Flags = CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale | CommandFlags.Fast, Categories = FastAdminCategories,
        },
        .. SaveCommands.Specs,
        Make("bgrewriteaof", "1.0.0", OnRewriteLog, "Accepted for compatibility. Torc compacts its log continuously.")
            with { Flags = Flags | CommandFlags.NoAsyncLoading },
        new()
        {
            Name = "module", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "server", Since = "4.0.0",
            Syntax = "<subcommand>", Summary = "Groups the subcommands that describe built-in modules.",
            Subcommands =
            [
                Make("module|list", "4.0.0",
                    static (in context) => Modules.Write(context.Session, context.Reply, context.Session.Protocol),
                    "Lists ReJSON, search and timeseries, whose commands are built into Torc.") with { Arity = 2, Tips = CommandTips.AnyOrder },
                HelpCommand.Make("module", "5.0.0", CategoryNames.Slow, ModuleHelp, "server"),
            ],
        },
    ];

    private static CommandSpec Make(string name, string since, SessionHandler handler, string summary) => new()
    {
        Name = name,
        Arity = 1,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = Flags,
        Categories = CategoryNames.Administration,
        Group = "server",
        Since = since,
        Summary = summary,
    };

    private static void OnRole(in SessionContext context)
    {
        if (ReplicaRole.AppliesTo(context.Session))
        {
            ReplicaRole.WriteRole(context.Session, context.Reply);
            return;
        }
        context.Reply.ArrayHeader(3);
        context.Reply.Bulk("master"u8);
        context.Reply.Integer(0);
        context.Reply.ArrayHeader(0);
    }

    private static void OnRewriteLog(in SessionContext context)
    {
        if (SaveCommands.CheckStorage(context.Host, context.Reply))
            context.Reply.SimpleString("Background append only file rewriting started"u8);
    }
}
