using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.MapReduce;

/// <summary>
/// TORC.MAPREDUCE: runs a Lua script over all rows with a prefix, on the nodes that store them
/// (docs/guides/map-reduce.md).
/// </summary>
internal static class MapReduceCommands
{
    private const string Container = "torc.mapreduce";
    private const string RunSyntax = "script prefix [NAME name] [TYPE type] [TIMEOUT milliseconds] [MEMORY bytes] [ARGS arg [arg ...]]";

    private static readonly IReadOnlyList<string> Categories = ["slow", "scripting"];

    private static readonly string[] Help =
    [
        "RUN <script> <prefix> [NAME <name>] [TYPE <type>] [TIMEOUT <milliseconds>] [MEMORY <bytes>] [ARGS <arg> ...]",
        "    Run a Lua script over the keys with <prefix>. It must return {map = ..., combine = ..., reduce = ...}.",
        "STATUS [<name>]", "    Show the progress of the jobs that this user started on this node.",
        "CANCEL <name>", "    Cancel this user's jobs named <name> on this node. The default name is the client ID.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = Container, Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "scripting",
            Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that run map-reduce jobs over the keys with a prefix.",
            Subcommands =
            [
                new()
                {
                    Name = Container + "|run",
                    Arity = -4,
                    Kind = CommandKind.Plan,
                    MakePlan = static () => new MapReducePlan(),
                    MakeJob = static () => new MapJob(),
                    Flags = CommandFlags.ReadOnly | CommandFlags.NoScript | CommandFlags.NoMulti, MinClusterLevel = ClusterLevel.Indexes,
                    Categories = ["read", .. Categories], Group = "scripting", Syntax = RunSyntax,
                    Complexity = "O(N) for N keys in the database",
                    Summary = "Runs a Lua map function over every key with a prefix, on the nodes that store the keys, "
                        + "and returns the reduced values. Each key is counted once, even if a node fails during the "
                        + "job.",
                },
                LocalSubcommand("status", -2, OnStatus, "[name]",
                    "Reports the progress of the map-reduce jobs that this user started on this node."),
                LocalSubcommand("cancel", 3, OnCancel, "name", "Cancels the jobs with the given name that this user started on "
                    + "this node, and returns how many there were."),
                HelpCommand.Make(Container, "", Categories, Help, "scripting"),
            ],
        },
    ];

    private static CommandSpec LocalSubcommand(string name, int arity, SessionHandler handler, string syntax, string summary) => new()
    {
        Name = $"{Container}|{name}",
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = CommandFlags.NoScript | CommandFlags.Stale,
        Categories = Categories,
        Group = "scripting",
        Syntax = syntax,
        Summary = summary,
    };

    private static List<MapReduceProgress> FindJobs(in SessionContext context) =>
        context.Session.Node.MapReduces.Find(context.Session.Login.UserName, context.Arguments.Count > 2 ? context.Arguments[2].Text() : null);

    private static void OnStatus(in SessionContext context)
    {
        ByteWriter reply = context.Reply;
        if (context.Arguments.Count > 3)
        {
            reply.Error(CommandErrors.WrongArgumentCount(context.Request.Spec));
            return;
        }
        List<MapReduceProgress> running = FindJobs(context);
        int partitions = context.Session.Node.PartitionCount;
        reply.ArrayHeader(running.Count);
        foreach (MapReduceProgress progress in running)
        {
            long done = progress.PartitionsDone;
            reply.MapHeader(8, context.Request.Protocol);
            reply.Bulk("name"u8);
            reply.Bulk(progress.Name);
            reply.Bulk("prefix"u8);
            reply.Bulk(progress.Prefix);
            reply.Bulk("stage"u8);
            reply.Bulk(done < partitions ? "map"u8 : "reduce"u8);
            Number("client"u8, progress.Client);
            Number("partitions"u8, partitions);
            Number("partitions_done"u8, done);
            Number("rows"u8, progress.Rows);
            Number("elapsed_ms"u8, progress.ElapsedMs(context.Session.Now));
        }

        void Number(ReadOnlySpan<byte> name, long value)
        {
            reply.Bulk(name);
            reply.Integer(value);
        }
    }

    private static void OnCancel(in SessionContext context)
    {
        List<MapReduceProgress> running = FindJobs(context);
        running.ForEach(static progress => progress.Cancel());
        context.Reply.Integer(running.Count);
    }
}
