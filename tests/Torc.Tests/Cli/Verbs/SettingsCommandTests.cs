using System.CommandLine;
using Torc.Cli.Terminal;
using Torc.Cli.Verbs;
using Torc.Platform.Settings;

namespace Torc.Tests.Cli.Verbs;

public sealed class SettingsCommandTests
{
    private static readonly Dictionary<string, string> None = [];

    [Fact]
    public void The_output_is_a_settings_file_that_reproduces_the_same_settings()
    {
        using var directory = new TemporaryDirectory();
        string given = directory.File("given.conf"), shown = directory.File("shown.conf");
        File.WriteAllText(given, "cluster-secret = \"#1 \\\"x\"\ndata = /x/#1\ntimeout = 7\n");
        File.WriteAllText(shown, Show("--config", given, "--secrets"));
        SettingValues before = SettingSources.Read(None, None, given), after = SettingSources.Read(None, None, shown);
        foreach (Setting setting in SettingTable.All)
            setting.IsSame(after.EntryOf(setting).Value, before.EntryOf(setting).Value).ShouldBeTrue(setting.Name);
        after.Passwords.ShouldBeEmpty();
        after.ClusterSecrets[0].ShouldBe("#1 \"x");
        Show("--config", given).ShouldNotContain("\"#1");
    }

    private static string Show(params string[] options)
    {
        using var output = new StringWriter();
        ParseResult parsed = TorcCommands.Make().Parse(["settings", .. options]);
        parsed.Errors.ShouldBeEmpty();
        parsed.Invoke(new InvocationConfiguration { Output = output }).ShouldBe(ExitCode.Done);
        return output.ToString();
    }
}
