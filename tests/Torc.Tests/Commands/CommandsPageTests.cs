using System.Text;
using Torc.Commands;
using Torc.Node.Replication.Contracts;
using Torc.Tests.Architecture;

namespace Torc.Tests.Commands;

/// <summary>The command reference is generated from the specs. Set TORC_REWRITE_GOLDEN=1 to regenerate it.</summary>
public sealed class CommandsPageTests
{
    private const string Introduction = "# Commands\n\n"
        + "Replies and errors match [Redis 8.8](../start/coming-from-redis.md#redis-versions) unless a description "
        + "says otherwise. The last sections list [Torc's and Valkey's own commands](#other-commands), and the "
        + "administrative [commands that Torc lacks](#commands-that-torc-lacks).\n\n"
        + """
        A command's kind decides its guarantees. Administrative commands, and those with their own rules, have none.

        | Kind | With the default settings |
        | --- | --- |
        | Read | Sees acknowledged writes, and [whole transactions](guarantees.md#reads-of-several-keys) if it names several keys |
        | Write | A [plain write](guarantees.md#writes-of-one-key). Of two concurrent ones, the later wins |
        | Update | An atomic [read-modify-write](guarantees.md#read-modify-write-commands) of one key |
        | Transaction | Changes [all of its keys or none](guarantees.md#transactions-and-scripts) |

        """;

    private static readonly CommandTable Table = CommandFamilies.CreateTable();

    private static readonly (string Title, string[] Names)[] RedisGroups =
    [
        .. File.ReadLines(Path.Combine(Repository.Root, "tests", "Torc.Tests", "testdata", "redis-commands.txt"))
            .Where(static line => line[0] != '#').Select(static line => line.Split(": "))
            .Select(static line => (line[0], line[1].Split(' '))),
    ];

    private static readonly string[] RedisNames = [.. RedisGroups.SelectMany(static group => group.Names)];

    /// <summary>The commands of Redis that Torc lacks. Only administrative ones belong here.</summary>
    private static readonly (string Names, string Instead)[] Lacking =
    [
        ("replicaof slaveof psync", "Copy data with [`torc import` and `torc export`](import-export.md)"),
        ("failover cluster|failover cluster|replicate",
            "Nothing is needed, because [there is no primary](../concepts/partitions-and-replicas.md)"),
        ("cluster|addslots cluster|addslotsrange cluster|delslots cluster|delslotsrange cluster|flushslots "
            + "cluster|setslot cluster|migration cluster|syncslots trimslots",
            "Torc moves the data itself when you [change the cluster](../operations/changing.md)"),
        ("cluster|bumpepoch cluster|set-config-epoch cluster|saveconfig",
            "Nothing is needed, because the nodes agree on the cluster map and save it"),
        ("cluster|count-failure-reports", "Run `torc status`"),
        ("cluster|slot-stats", "Use `CLUSTER COUNTKEYSINSLOT`, or look for [hot keys](../operations/hot-keys.md)"),
        ("memory|malloc-stats", "Use `MEMORY STATS`"),
        ("module|load module|loadex module|unload", "The modules that come with Redis are built in"),
    ];

    [Fact]
    public void The_command_reference_lists_exactly_the_commands_of_Redis_that_Torc_lacks() =>
        RedisNames.Except(Table.Public.Select(static spec => spec.Name))
            .ShouldBe(Lacking.SelectMany(static row => row.Names.Split(' ')), ignoreOrder: true);

    [Fact]
    public void The_command_reference_matches_the_command_specs()
    {
        string path = Path.Combine(Repository.Root, "docs", "reference", "commands.md");
        string page = Page();
        if (Environment.GetEnvironmentVariable("TORC_REWRITE_GOLDEN") == "1")
            File.WriteAllText(path, page);
        File.ReadAllText(path).ShouldBe(page);
    }

    private static string Page()
    {
        CommandSpec[] all = [.. Table.All.Where(static spec => !spec.Has(CommandFlags.Internal))];
        var page = new StringBuilder(Introduction);
        foreach ((string group, string[] names) in RedisGroups)
        {
            page.Append($"\n## {group}\n");
            Add(page, [.. all.Where(spec => names.Contains(spec.Name))]);
        }
        page.Append("\n## Other commands\n\nThese are Torc's own, Valkey's, or undocumented in Redis.\n");
        Add(page, [.. all.Where(static spec => !RedisNames.Contains(spec.Name))]);
        page.Append("\n## Commands that Torc lacks\n\nTorc has every command of Redis 8.8 except these administrative ")
            .Append("ones, and the `DEBUG` subcommands that are not listed above.\n\n")
            .Append("| Commands | Instead |\n| --- | --- |\n");
        foreach ((string names, string instead) in Lacking)
        {
            string listed = string.Join(", ", names.Split(' ').Select(static name => $"`{AsTyped(name)}`"));
            page.Append($"| {listed} | {instead} |\n");
        }
        return page.ToString();
    }

    private static void Add(StringBuilder page, CommandSpec[] specs)
    {
        if (specs.Length == 0)
            return;
        CommandSpec[] rows = [.. specs.SelectMany(static spec => spec.Subcommands.Count > 0 ? spec.Subcommands : [spec])
            .Where(static spec => !spec.Name.EndsWith("|help", StringComparison.Ordinal))];
        bool hasKinds = rows.Any(static spec => KindOf(spec).Length > 0);
        page.Append(hasKinds
            ? "\n| Command | Kind | Description |\n| --- | --- | --- |\n"
            : "\n| Command | Description |\n| --- | --- |\n");
        foreach (CommandSpec spec in rows)
        {
            string usage = $"{AsTyped(spec.PreferredName ?? spec.Name)} {spec.Syntax}".TrimEnd();
            string oldName = spec.PreferredName is null ? "" : $" Old name: `{AsTyped(spec.Name)}`.";
            string kind = hasKinds ? $" {KindOf(spec)} |" : "";
            page.Append($"| `{usage.Replace("|", "\\|")}` |{kind} {spec.Summary.Replace("|", "\\|")}{oldName} |\n");
        }
    }

    private static string AsTyped(string name) => name.ToUpperInvariant().Replace('|', ' ');

    /// <summary>
    /// Returns the text of the Kind column. Commands whose spec does not imply their kind are matched by name.
    /// </summary>
    private static string KindOf(CommandSpec spec) => spec switch
    {
        _ when spec.Has(CommandFlags.Admin) || spec.Name == "torc.put" => "",
        { Name: "set" or "torc.mcset" } => "Write; update if it depends on the old value",
        { Name: "sort" or "georadius" or "georadiusbymember" } => "Read; transaction if it stores",
        { Name: "ts.add" or "ts.incrby" or "ts.decrby" or "ts.del" or "torc.request" } => "Update",
        { Name: "exec" or "mset" } or { IsScript: true } => "Transaction",
        { IsTransaction: not null } or { OnTransaction: not null } or { Blocking.BlocksOnlyWithOption: false } => "Transaction",
        { IsWrite: true } when spec.Has(CommandTraits.AtomicAtQuorum) => "Update; transaction on several keys",
        { Kind: CommandKind.ReadModifyWrite } => "Update",
        { Kind: CommandKind.Write } => "Write",
        { Kind: CommandKind.Read } => "Read",
        { Kind: CommandKind.Plan } when spec.Has(CommandFlags.ReadOnly) => "Read",
        _ => "",
    };
}
