using System.Text;
using Torc.Commands;
using Torc.Node.Replication.Contracts;
using Torc.Tests.Architecture;

namespace Torc.Tests.Commands;

/// <summary>The command reference is generated from the specs. Set TORC_REWRITE_GOLDEN=1 to regenerate it.</summary>
public sealed class CommandsPageTests
{
    private const string Introduction = "# Commands\n\n"
        + "Replies and errors match [Redis 7.2](../start/coming-from-redis.md#redis-versions) unless a description "
        + "says otherwise. Later commands, those of Redis's modules and Torc's own are under "
        + "[Beyond Redis 7.2](#beyond-redis-72).\n\n"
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
        Dictionary<string, string[]> redisGroups = File.ReadLines(Path.Combine(Repository.Root, "tests", "Torc.Tests", "testdata", "redis-commands.txt"))
            .Where(static line => line[0] != '#').Select(static line => line.Split(": "))
            .ToDictionary(static line => line[0], static line => line[1].Split(' '));
        CommandSpec[] all = [.. Table.All.Where(static spec => !spec.Has(CommandFlags.Internal))];
        string[] known = [.. redisGroups.Values.SelectMany(static names => names)];
        var page = new StringBuilder(Introduction);
        foreach ((string group, string[] names) in redisGroups)
        {
            CommandSpec[] supported = [.. all.Where(spec => names.Contains(spec.Name))];
            string[] missing = [.. names.Where(name => !supported.Any(spec => spec.Name == name))];
            page.Append($"\n## {char.ToUpperInvariant(group[0])}{group[1..].Replace('-', ' ')}\n");
            Add(page, supported);
            if (missing.Length > 0)
                page.Append($"\nNot supported: {string.Join(", ", missing.Select(static name => $"`{name.ToUpperInvariant()}`"))}.\n");
        }
        page.Append("\n## Beyond Redis 7.2\n");
        Add(page, [.. all.Where(spec => !known.Contains(spec.Name))]);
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
