using Torc.Cli.Verbs;

namespace Torc.Tests.Cli.Verbs;

/// <summary>
/// The command-line parser treats an unknown option as a positional argument, so the CLI must reject such options
/// before it sends them to a node.
/// </summary>
public sealed class UsageErrorTests
{
    [Theory]
    [InlineData("copies 3 --yes", "unknown option --yes. This command does not ask for confirmation")]
    [InlineData("remove 1 --yes", "unknown option --yes. This command does not ask for confirmation")]
    [InlineData("leave -y 1", "unknown option -y. This command does not ask for confirmation")]
    [InlineData("backup remove --force 7", "unknown option --force. This command does not ask for confirmation")]
    [InlineData("join --dry-run", "unknown option --dry-run. Did you mean --plan?")]
    [InlineData("weight 1 200 --plna", "unknown option --plna. Did you mean --plan?")]
    [InlineData("replace 1 --nod=a:1", "unknown option --nod=a:1. Did you mean --node?")]
    [InlineData("keyspace --db 1 --read ONE", "unknown option --read.")]
    [InlineData("recover-voters 1 --plan --yes", "unknown option --plan.")]
    [InlineData("autoscale on --now", "unknown option --now.")]
    [InlineData("repair --everything", "unknown option --everything.")]
    [InlineData("backup verify --latest", "unknown option --latest.")]
    [InlineData("import --folow redis://a", "unknown option --folow. Did you mean --follow?")]
    [InlineData("certificates db1 --renwe", "unknown option --renwe. Did you mean --renew?")]
    [InlineData("config set --nte why key value", "unknown option --nte. Did you mean --note?")]
    [InlineData("leave 2 -p 1", "unknown option -p. Did you mean --node?")]
    [InlineData("status -p 1", "unknown option -p. Did you mean --node?")]
    [InlineData("config get -n 1 key", "unknown option -n. Did you mean --db?")]
    [InlineData("serve --prot=7000", "unknown option --prot=7000. Did you mean --port?")]
    [InlineData("serv", "unknown command or argument serv. Did you mean serve?")]
    public void An_unknown_option_is_named(string line, string expected) =>
        FindError(line).ShouldNotBeNull().ShouldStartWith(expected);

    [Theory]
    [InlineData("copies 3 --plan")]
    [InlineData("recover-voters 1 2 --yes")]
    [InlineData("weight 1 -5")]
    [InlineData("import -")]
    [InlineData("inspect -- --odd-name")]
    [InlineData("config set jvm:flags -Xmx1g")]
    [InlineData("config set tool:flags --yes")]
    [InlineData("config set key value --note --yes")]
    [InlineData("copies 3 --yes --help")]
    public void Other_words_that_begin_with_a_dash_are_accepted(string line) => FindError(line).ShouldBeNull();

    [Theory]
    [InlineData("restore", "--point-in-time", "--moment")]
    [InlineData("restore", "--backup-destination", "--backup-place")]
    [InlineData("dev", "--data-centers", "--dcs")]
    [InlineData("serve", "--data-center", "--dc")]
    [InlineData("serve", "--data-center", "--data-centre")]
    public void An_option_accepts_either_of_its_names_but_not_both(string command, string name, string alias)
    {
        FindError($"{command} {name} 1").ShouldBeNull();
        FindError($"{command} {alias} 1").ShouldBeNull();
        FindError($"{command} {name} 1 {alias} 2").ShouldNotBeNull().ShouldContain(name);
    }

    private static string? FindError(string line) => UsageErrors.Find(TorcCommands.Make().Parse(line.Split(' ')));
}
