using System.Diagnostics.CodeAnalysis;
using Torc.Commands.Search.Indexes;
using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Search.Aggregates;
using Torc.Search.Definitions;
using Torc.Search.Hybrid;
using Torc.Search.Requests;
using Torc.Search.Running;

namespace Torc.Commands.Search;

/// <summary>
/// The FT.* commands, which manage and query indexes (docs/internals/indexes.md). A command's plan runs for the
/// client's connection, and its job runs on each shard that the plan queries.
/// </summary>
internal static class SearchCommands
{
    public const string Group = "search";

    /// <summary>An index covers the same database whichever one the client has selected.</summary>
    public static readonly DatabaseNeeds IndexedDatabase = new() { Fixed = IndexCatalog.Keyspace };

    private const string SchemaChangeRemark =
        " It needs a majority of the voters, and returns after every running node has applied the change.";

    public static IEnumerable<CommandSpec> Specs =>
    [
        MakeSchemaChange(
            "ft.create", -4,
            "index [ON HASH | JSON | STRING] [PREFIX count prefix [prefix ...]] [FILTER expression] [option ...] "
            + "SCHEMA field [AS alias] type [option ...] [field ...]",
            "Creates a cluster-wide index over keys in database 0, and builds it in the background.",
            static () => new CreateIndex()),
        MakeSchemaChange(
            "ft.alter", -6, "index SCHEMA ADD field [AS alias] type [option ...] [field ...]",
            "Adds fields to an index and rebuilds the index.",
            static () => new RedefineIndex(
                static (before, command, [NotNullWhen(true)] out after, [NotNullWhen(false)] out error) =>
                before.TryAlter(command, out after, out error))),
        MakeSchemaChange(
            "ft.synupdate", -4, "index group [SKIPINITIALSCAN] term [term ...]",
            "Adds terms to a synonym group. The change also applies to existing documents.",
            static () => new RedefineIndex(
                static (before, command, [NotNullWhen(true)] out after, [NotNullWhen(false)] out error) =>
                before.TryUpdateSynonyms(command, out after, out error))),
        Drop("ft.dropindex", "index [DD]",
            "Drops an index and its aliases. With DD, it first deletes the indexed documents, one at a time."),
        Drop("ft.drop", "index [KEEPDOCS]",
            "The older form of FT.DROPINDEX. It deletes the indexed documents unless you pass KEEPDOCS."),
        MakeSchemaChange("ft.aliasadd", 3, "alias index",
            "Creates an alias for an index.", static () => new SetAlias(replaces: false)),
        MakeSchemaChange("ft.aliasupdate", 3, "alias index",
            "Points an alias at an index, replacing its previous target.", static () => new SetAlias(replaces: true)),
        MakeSchemaChange("ft.aliasdel", 2, "alias", "Deletes an alias.", static () => new DeleteAlias()),
        MakeQuery(
            "ft.search", -3,
            "index query [NOCONTENT] [RETURN count field [field ...]] [SORTBY field [ASC | DESC]] [LIMIT offset count] "
            + "[PARAMS count name value [name value ...]] [TIMEOUT milliseconds] [DIALECT number] [option ...]",
            "Finds the documents that match a query, at the connection's read level. A document that does not change "
                + "during the query is counted exactly once.",
            SearchQuery.TryParse, filtersDocuments: true),
        MakeQuery(
            "ft.aggregate", -3,
            "index query [LOAD count field [field ...]] "
            + "[GROUPBY count field [field ...] [REDUCE function count argument [argument ...] [AS name]]] "
            + "[APPLY expression AS name] [FILTER expression] [SORTBY count field [field ...]] [LIMIT offset count] "
            + "[WITHCURSOR [COUNT count]] [option ...]",
            "Groups, reduces and sorts the documents that match a query, at the connection's read level.",
            AggregateQuery.TryParse, filtersDocuments: true) with { MakePlan = static () => new AggregatePlan() },
        MakeQuery(
            "ft.hybrid", -7,
            "index SEARCH query [SCORER scorer] [YIELD_SCORE_AS name] VSIM @field $vector "
            + "[KNN count K k [EF_RUNTIME ef] | RANGE count RADIUS radius] [FILTER query] [YIELD_SCORE_AS name] "
            + "[COMBINE <RRF | LINEAR> count option value [option value ...]] [NOSORT] [step ...] "
            + "PARAMS count name value [name value ...] [TIMEOUT milliseconds]",
            "Fuses the rankings of a text search and a vector search, at the connection's read level, and passes "
                + "the documents through the steps of FT.AGGREGATE.",
            HybridQuery.TryParseOnReplica, filtersDocuments: true) with
        {
            MakePlan = static () => new HybridPlan(),
            MinClusterLevel = ClusterLevel.HybridQueries,
            Since = "8.4.0",
        },
        MakeQuery("ft.profile", -5, "index <SEARCH | AGGREGATE> [LIMITED] QUERY query [option ...]",
            "Runs a search or aggregation and reports its cost along with the result.", TryParseProfile, filtersDocuments: true),
        MakeQuery("ft.mget", -3, "index doc-id [doc-id ...]",
            "Returns the fields of each key, or nil for a key that is not in the index.",
            LookupQuery.TryParse, filtersDocuments: true) with { MinClusterLevel = ClusterLevel.Redis8 },
        Make("ft.del", -3, "index doc-id [DD]",
            "Deletes a key if it is a document of the index, with or without DD. The lookup and the deletion are "
                + "separate steps.",
            static () => new DeleteDocumentPlan()) with
        {
            MakeJob = static () => new IndexJob(DeleteDocumentPlan.TryParse, filtersDocuments: true),
            Flags = CommandFlags.Write | CommandFlags.NoScript,
            Categories = ["write", Group, "slow"],
            MinClusterLevel = ClusterLevel.Redis8,
        },
        MakeQuery("ft.tagvals", 3, "index field",
            "Lists the distinct values of a TAG field.", TagValuesQuery.TryParse, filtersDocuments: false),
        MakeQuery("ft.spellcheck", -3,
            "index query [DISTANCE distance] [TERMS <INCLUDE | EXCLUDE> dictionary] [DIALECT number]",
            "Suggests indexed terms for the query terms that are not in the index.",
            SpellingQuery.TryParse, filtersDocuments: false) with { MakePlan = static () => new SpellCheckPlan() },
        MakeSchemaChange("ft.dictadd", -3, "dictionary term [term ...]",
            "Adds terms to a dictionary for FT.SPELLCHECK, and returns how many were new.",
            static () => new ChangeDictionary(adds: true)) with { MinClusterLevel = ClusterLevel.SpellingDictionaries },
        MakeSchemaChange("ft.dictdel", -3, "dictionary term [term ...]",
            "Removes terms from a dictionary, and returns how many it had.", static () => new ChangeDictionary(false))
            with { MinClusterLevel = ClusterLevel.SpellingDictionaries },
        Make("ft.dictdump", 2, "dictionary", "Returns the terms of a dictionary.",
            static () => new ImmediatePlan(DumpDictionary)),
        MakeQuery("ft.info", 2, "index",
            "Describes an index: its fields, its cluster-wide document count and its build progress.",
            TryParseInfo, filtersDocuments: false),
        MakeLocal("ft.explain", -3, "index query [DIALECT number]",
            "Shows how Torc parses a query.",
            static (index, context) => Explain(index, context, asLines: false)),
        MakeLocal("ft.explaincli", -3, "index query [DIALECT number]",
            "Like FT.EXPLAIN, but returns an array of lines.",
            static (index, context) => Explain(index, context, asLines: true)),
        MakeLocal("ft.syndump", 2, "index", "Returns the terms that have synonyms, with their groups.",
            static (index, context) => index.WriteSynonyms(context.Reply, context.Call.Protocol)),
        Make("ft._list", 1, "", "Returns the names of all indexes.", static () => new ImmediatePlan(List)),
        CursorCommand.Spec,
        SearchConfigCommand.Spec,
    ];

    /// <summary>Creates the spec of an FT.* command. Without a plan, the command only groups subcommands.</summary>
    public static CommandSpec Make(string name, int arity, string syntax, string summary, Func<CommandPlan>? plan = null) => new()
    {
        Name = name,
        Arity = arity,
        Kind = plan is null ? CommandKind.Session : CommandKind.Plan,
        MakePlan = plan,
        MinClusterLevel = ClusterLevel.Indexes,
        Databases = IndexedDatabase,
        Flags = CommandFlags.ReadOnly | CommandFlags.NoScript,
        Categories = ["read", Group, "slow"],
        Group = Group,
        Since = "8.0.0",
        Syntax = syntax,
        Summary = summary,
    };

    private static CommandSpec Drop(string name, string syntax, string summary) => MakeSchemaChange(name, -2, syntax, summary, static () => new DropPlan()) with
    {
        MakeJob = static () => new IndexJob(DropPlan.CreateAllKeysQuery, filtersDocuments: true),
        Categories = ["write", Group, "slow", "dangerous"],
        Complexity = "O(1), or O(N) if it deletes N documents",
    };

    private static CommandSpec MakeSchemaChange(string name, int arity, string syntax, string summary, Func<CommandPlan> plan) =>
        Make(name, arity, syntax, summary + SchemaChangeRemark, plan) with { Flags = CommandFlags.Write | CommandFlags.NoScript, Categories = ["write", Group, "slow"] };

    private static CommandSpec MakeQuery(string name, int arity, string syntax, string summary, IndexQueryParser parse, bool filtersDocuments) =>
        Make(name, arity, syntax, summary, () => new QueryPlan(parse))
            with
        { MakeJob = () => new IndexJob(parse, filtersDocuments), Complexity = "O(N) for N documents examined" };

    /// <summary>Creates the spec of a command that is answered from the index definition alone.</summary>
    private static CommandSpec MakeLocal(
        string name, int arity, string syntax, string summary, Action<IndexDefinition, PlanContext> write)
        => Make(name, arity, syntax, summary, () => new ImmediatePlan(context =>
    {
        if (NamedIndex.Find(context.Session, context.Call, context.Reply) is { } index)
            write(index.Definition, context);
    }));

    private static void DumpDictionary(PlanContext context)
    {
        IReadOnlyCollection<string> terms = NamedIndex.CatalogOf(context.Session).Dictionaries
            .TermsOf(SpellingDictionaries.TextOf(context.Arguments[1]));
        context.Reply.SetHeader(terms.Count, context.Call.Protocol);
        foreach (string term in terms)
            context.Reply.Bulk(SpellingDictionaries.BytesOf(term));
    }

    private static void Explain(IndexDefinition index, PlanContext context, bool asLines) => Explanation.Write(
        index, context.Arguments, context.Reply, context.Call.Protocol, asLines,
        context.Session.Node.Options.Search.DefaultDialect);

    private static bool TryParseProfile(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? query, [NotNullWhen(false)] out string? error) =>
        Profile.IsAggregate(command)
            ? AggregateQuery.TryParse(definition, command, limits, out query, out error)
            : SearchQuery.TryParse(definition, command, limits, out query, out error);

    private static bool TryParseInfo(
        IndexDefinition definition, CommandBuffer command, SearchLimits limits,
        [NotNullWhen(true)] out IndexQuery? query, [NotNullWhen(false)] out string? error)
    {
        (query, error) = (new InfoQuery(definition), null);
        return true;
    }

    private static void List(PlanContext context)
    {
        IndexCatalog catalog = NamedIndex.CatalogOf(context.Session);
        context.Reply.SetHeader(catalog.Indexes.Count, context.Call.Protocol);
        foreach (string name in catalog.Indexes.Keys)
            context.Reply.Bulk(name);
    }

    /// <summary>
    /// Replies immediately, without issuing requests. It is a plan so that it waits for an earlier FT.CREATE on the
    /// connection, and behaves like the other FT.* commands in MULTI.
    /// </summary>
    private sealed class ImmediatePlan(Action<PlanContext> write) : CommandPlan
    {
        public override void Start(PlanContext context)
        {
            write(context);
            context.Finish();
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply) =>
            throw new InvariantException("a plan without requests got a reply");
    }
}
