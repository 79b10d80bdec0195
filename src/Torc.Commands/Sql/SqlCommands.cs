using Torc.Commands.Search;
using Torc.Commands.Search.Indexes;
using Torc.Commands.TimeSeries;
using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.SqlScans;

namespace Torc.Commands.Sql;

/// <summary>TORC.SQL, and the commands by which SQL reads tables (docs/internals/sql.md).</summary>
internal static class SqlCommands
{
    private const string Rows = "torc.rows";
    private const string Range = "scan first-partition count timeout-ms";

    private static readonly IReadOnlyList<string> Categories = ["read", SearchCommands.Group, "slow"];

    private static readonly string[] Help =
    [
        "INDEXES", "    Show the partition count and the definition of each index that this user may read.",
        "INDEX <index> <scan> <first-partition> <count> <timeout-ms>",
        "    Scan an index's documents in a range of partitions.",
        "PREFIX <prefix> <scan> <first-partition> <count> <timeout-ms>",
        "    Scan the keys with <prefix> in a range of partitions.",
        "SERIES <prefix>", "    List the time series with <prefix>, and their labels.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        Make("torc.sql", -2, "statement [parameter ...]", "Runs an SQL statement, in which $1 stands for the first "
            + "parameter. The user's ACL rules apply to the keys that it reads and writes.") with
        {
            MakePlan = static () => new SqlPlan(),
            Databases = SearchCommands.IndexedDatabase,
            Flags = CommandFlags.NoScript | CommandFlags.NoMulti,
            Categories = [SearchCommands.Group, "slow"],
        },
        Make("torc.queries", 1, "", "Lists the SQL statements that this user is running on this node, and how many "
            + "rows each has read. To cancel a statement, use CLIENT UNBLOCK on its client.") with
        {
            Kind = CommandKind.Session,
            OnSession = OnQueries,
            Flags = CommandFlags.NoScript,
            Categories = [SearchCommands.Group, "slow"],
        },
        Make(Rows, -2, "<subcommand> [argument ...]", "Groups the subcommands that the SQL engine uses to read tables. "
            + "Their arguments and replies may change between versions.") with
        {
            Kind = CommandKind.Session,
            Flags = CommandFlags.None,
            Categories = CategoryNames.Slow,
            Subcommands =
            [
                Make(Rows + "|indexes", 2, "", "Returns the indexes that this user may read.") with
                {
                    Kind = CommandKind.Session, OnSession = OnIndexes, Databases = SearchCommands.IndexedDatabase,
                },
                Make(Rows + "|index", 7, "index " + Range,
                    "Filters, sorts or aggregates the documents of an index.") with
                {
                    MakePlan = static () => new RowsPlan(usesIndex: true),
                    Databases = SearchCommands.IndexedDatabase,
                    MakeJob = static () => new IndexJob(RowsQuery.TryParse, filtersDocuments: true),
                },
                Make(Rows + "|prefix", 7, "prefix " + Range,
                    "Filters, sorts or aggregates the keys with a prefix.") with
                {
                    MakePlan = static () => new RowsPlan(usesIndex: false),
                    MakeJob = static () => new PrefixRowsJob(),
                },
                Make(Rows + "|series", 3, "prefix", "Lists the time series with a prefix, and their labels.") with
                {
                    MakePlan = static () => new SeriesReadPlan(SeriesAnswer.Labels),
                    MakeJob = static () => new SeriesListJob(matchesPrefix: true),
                },
                HelpCommand.Make(Rows, "", CategoryNames.Slow, Help, SearchCommands.Group),
            ],
        },
    ];

    private static CommandSpec Make(string name, int arity, string syntax, string summary) => new()
    {
        Name = name,
        Arity = arity,
        Kind = CommandKind.Plan,
        MinClusterLevel = ClusterLevel.Indexes,
        Flags = CommandFlags.ReadOnly | CommandFlags.NoScript | CommandFlags.NoMulti,
        Categories = Categories,
        Group = SearchCommands.Group,
        Syntax = syntax,
        Summary = summary,
    };

    private static void OnIndexes(in SessionContext context)
    {
        Login login = context.Session.Login;
        Request call = context.Request;
        IndexEntry[] indexes = [.. NamedIndex.CatalogOf(context.Session).Indexes.Values
            .Where(index => index.Definition.Prefixes.All(prefix =>
                login.User.MayUsePrefixWith(call.Spec, call.Arguments, call.Keyspace, prefix, KeyRights.Read)))];
        context.Reply.ArrayHeader(2 + (2 * indexes.Length));
        context.Reply.Integer(context.Session.Node.AllPartitions.Count);
        foreach (IndexEntry index in indexes)
        {
            context.Reply.Integer((long)index.CreatedEpoch);
            context.Reply.Bulk(index.Definition.Encode());
        }
        // The last element says whether every node supports scans with exact decimals and column type checks.
        context.Reply.Integer(context.Session.View.Map?.Level >= ClusterLevel.TypeCheckedSqlScans ? 1 : 0);
    }

    private static void OnQueries(in SessionContext context)
    {
        IReadOnlyList<RunningStatement> running = context.Host.Sql?.RunningOf(context.Session.Login.UserText) ?? [];
        context.Reply.ArrayHeader(running.Count);
        foreach (RunningStatement statement in running)
        {
            context.Reply.MapHeader(4, context.Request.Protocol);
            context.Reply.Bulk("client"u8);
            context.Reply.Integer(statement.Client);
            context.Reply.Bulk("elapsed_ms"u8);
            context.Reply.Integer(statement.ElapsedMs);
            context.Reply.Bulk("rows_read"u8);
            context.Reply.Integer(statement.RowsRead);
            context.Reply.Bulk("statement"u8);
            context.Reply.Bulk(statement.Text);
        }
    }
}
