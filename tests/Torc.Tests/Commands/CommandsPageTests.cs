using System.Text;
using Torc.Commands;
using Torc.Node.Replication.Contracts;
using Torc.Tests.Architecture;

namespace Torc.Tests.Commands;

/// <summary>The command reference is generated from the specs. Set TORC_REWRITE_GOLDEN=1 to regenerate it.</summary>
public sealed class CommandsPageTests
{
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
        var page = new StringBuilder();
        page.Append(
            """
            # Commands

            This page lists the commands that Torc supports, in the groups that Redis uses. Replies and errors match
            Redis 7.2 unless a description says otherwise; `COMMAND DOCS` returns the same descriptions. Commands from
            later versions of Redis and from its modules, and Torc's own commands, are under
            [Beyond Redis 7.2](#beyond-redis-72). [Redis versions](../start/coming-from-redis.md#redis-versions)
            explains which version Torc implements and which it reports.

            """);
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
        if (specs.Length > 0)
            page.Append("\n| Command | Description |\n| --- | --- |\n");
        foreach (CommandSpec spec in specs.SelectMany(static spec => spec.Subcommands.Count > 0
            ? spec.Subcommands.Where(static subcommand => !subcommand.Name.EndsWith("|help", StringComparison.Ordinal))
            : [spec]))
            page.Append(
                $"| `{$"{spec.Name.ToUpperInvariant().Replace('|', ' ')} {spec.Syntax}".TrimEnd().Replace("|", "\\|")}`"
                + $" | {spec.Summary.Replace("|", "\\|")} |\n");
    }
}
