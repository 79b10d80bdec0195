using Torc.Hosting;
using Torc.Platform.Settings;

namespace Torc.Tests.Platform.Settings;

/// <summary>Tests that a renamed setting still works under the name that it had in Torc 0.1.</summary>
public sealed class RenamedSettingsTests : IDisposable
{
    private static readonly Dictionary<string, string> None = [];
    private readonly TemporaryDirectory _directory = new();

    private string ConfigFile => _directory.File("torc.conf");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("data-center", "dc", "east")]
    [InlineData("cluster-level-max", "level-max", "7")]
    [InlineData("hot-key-coalescing", "hot-key-taming", "off")]
    [InlineData("cpu-scheduling-policy", "processor-policy", "normal")]
    [InlineData("cpu-budget-percent", "processor-budget-percent", "50")]
    [InlineData("backup-destination", "backup-place", "/backups")]
    [InlineData("backup-backlog-bytes-max", "backup-held-bytes-max", "2097152")]
    public void Either_name_works_in_every_source_and_CONFIG_GET_reports_both(string name, string oldName, string value)
    {
        foreach (string given in (string[])[name, oldName])
        {
            SettingValues[] results =
            [
                SettingSources.Read(new Dictionary<string, string> { [given] = value }, None, null),
                ReadVariables((Setting.VariableFor(given), value)),
                Start($"{given} = {value}").Current,
            ];
            foreach (SettingValues values in results)
            {
                var reported = NodeConfiguration.ConfigValues(values, 0, new Dictionary<Setting, object>());
                (reported[name], reported[oldName]).ShouldBe((value, value));
                values.Warnings.ShouldBeEmpty();
            }
        }
    }

    [Fact]
    public void Both_names_with_different_values_in_one_file_or_CONFIG_SET_are_a_duplicate()
    {
        Should.Throw<SettingException>(() => Start("dc = a\ndata-center = b"))
            .Message.ShouldContain("data-center is already set on line 1");
        Start("").Configure([new("hot-key-taming", "on"), new("hot-key-coalescing", "off")])
            .ShouldNotBeNull().ShouldEndWith("duplicate parameter");
    }

    [Fact]
    public void CONFIG_SET_accepts_both_names_with_the_same_value()
    {
        LiveSettings live = Start("");
        live.Configure([new("hot-key-coalescing", "off"), new("hot-key-taming", "off")]).ShouldBeNull();
        live.Current.Get(HotKeySettings.Coalescing).ShouldBe(SwitchChoice.Off);
    }

    [Fact]
    public void Variables_with_both_names_must_agree()
    {
        ReadVariables(("TORC_DC", "a"), ("TORC_DATA_CENTER", "'a'")).Get(SettingTable.DataCenter).ShouldBe("a");
        Should.Throw<SettingException>(() => ReadVariables(("TORC_DC", "a"), ("TORC_DATA_CENTER", "b")))
            .Message.ShouldContain("TORC_DATA_CENTER and TORC_DC are names of the same setting");
    }

    [Fact]
    public void A_mistyped_old_name_is_still_an_error() =>
        Should.Throw<SettingException>(() => ReadVariables(("TORC_BACKUP_PLAC", "/backups")))
            .Message.ShouldContain("Did you mean backup-destination?");

    [Theory]
    [InlineData("", "hot-key-taming = off\n")]
    [InlineData("hot-key-taming = on\n", "hot-key-taming = off\n")]
    [InlineData("hot-key-coalescing = on\n", "hot-key-coalescing = off\n")]
    public void CONFIG_REWRITE_adds_no_name_that_would_prevent_a_rollback(string before, string after)
    {
        foreach (string name in HotKeySettings.Coalescing.AcceptedNames)
        {
            LiveSettings live = Start(before);
            live.Configure([new(name, "off")]).ShouldBeNull();
            live.Rewrite().ShouldBeNull();
            File.ReadAllText(ConfigFile).ShouldBe(after);
        }
    }

    private static SettingValues ReadVariables(params (string Name, string Value)[] variables) =>
        SettingSources.Read(None, variables.ToDictionary(), null);

    private LiveSettings Start(string fileText)
    {
        File.WriteAllText(ConfigFile, fileText);
        SettingValues Read() => SettingSources.Read(None, None, ConfigFile);
        return new LiveSettings(Read(), Read);
    }
}
