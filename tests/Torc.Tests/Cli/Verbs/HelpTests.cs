using System.CommandLine;
using Torc.Cli.Terminal;
using Torc.Cli.Verbs;

namespace Torc.Tests.Cli.Verbs;

public sealed class HelpTests
{
    public static TheoryData<string> Commands => [.. TorcCommands.Make().Subcommands.Select(static command => command.Name)];

    [Theory]
    [MemberData(nameof(Commands))]
    public void Each_command_shows_help_even_without_its_required_arguments(string command)
    {
        foreach (string option in (string[])["--help", "-h", "-?"])
            Help(command, option).ShouldContain($"Usage: torc {command}");
    }

    [Fact]
    public void An_option_with_the_name_of_a_setting_is_not_documented_as_that_setting()
    {
        string help = Help("ring", "--help");
        help.ShouldContain("List every partition");
        help.ShouldNotContain("TORC_PEER_PORT");
        help.ShouldNotContain("--partitions VALUE");
        Help("serve", "--help").ShouldContain("--partitions VALUE");
    }

    [Theory]
    [InlineData("join", "torc join [address...] [options]")]
    [InlineData("leave", "torc leave node... [options]")]
    [InlineData("rebalance", "torc rebalance [options]")]
    [InlineData("weight", "torc weight node weight [options]")]
    [InlineData("backup", "torc backup COMMAND [options]")]
    [InlineData("backup verify", "torc backup verify [id] [options]")]
    [InlineData("config diff", "torc config diff key-or-prefix [version-or-prefix] [options]")]
    [InlineData("cli", "torc cli [options] [command...]")]
    public void Usage_shows_which_arguments_are_optional_or_repeat(string command, string usage) =>
        Help([.. command.Split(' '), "--help"]).ShouldContain($"Usage: {usage}");

    [Theory]
    [InlineData("copies", "replicas")]
    [InlineData("keyspace", "database")]
    public void An_old_command_name_selects_the_renamed_command(string oldName, string name) =>
        Help(oldName, "--help").ShouldContain($"Usage: torc {name} ");

    [Fact]
    public void Arguments_are_described() =>
        Help("join", "--help").ShouldMatch(@"Arguments:\n +\[address\.\.\.\] +Peer");

    [Theory]
    [InlineData("dev")]
    [InlineData("settings")]
    public void Only_serve_lists_all_settings(string command)
    {
        string help = Help(command, "--help");
        help.ShouldNotContain("--maxclients");
        help.ShouldContain("torc serve --help");
        Help("serve", "--help").ShouldContain("--maxclients");
    }

    [Fact]
    public void Every_command_that_connects_to_a_node_has_the_same_options()
    {
        static IEnumerable<Command> All(Command command) => command.Subcommands.SelectMany(All).Append(command);
        static string[] Names(Command command) => [.. command.Options.Select(static option => option.Name)];
        Command[] all = [.. All(TorcCommands.Make())];

        Command[] clients = [.. all.Where(static command => Names(command).Contains("--password"))];
        clients.Length.ShouldBeGreaterThan(30);
        clients.Where(static command => !Names(command).Contains("--node") || !Names(command).Contains("--timeout"))
            .Select(static command => command.Name).ShouldBeEmpty();
        all.Where(static command => command.Name is "cli" or "restore" or "database" or "get")
            .Where(static command => !Names(command).Contains("--db"))
            .Select(static command => command.Name).ShouldBeEmpty();
    }

    private static string Help(params string[] arguments)
    {
        using var output = new StringWriter();
        ParseResult parsed = TorcCommands.Make().Parse(arguments);
        parsed.Errors.ShouldBeEmpty();
        parsed.Invoke(new InvocationConfiguration { Output = output }).ShouldBe(ExitCode.Done);
        return output.ToString();
    }
}
