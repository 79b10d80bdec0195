using Torc.Platform.Settings;

namespace Torc.Tests.Platform.Settings;

public sealed class LiveSettingsTests
{
    private static readonly Dictionary<string, string> None = [];

    [Fact]
    public void Several_settings_take_effect_together_with_one_change_event()
    {
        LiveSettings live = Start();
        var changes = new List<(int Before, int Now)>();
        live.Changed += (before, now) => changes.Add((before.Get(SettingTable.MaxClients), now.Get(SettingTable.MaxClients)));
        live.Configure(Pairs(("MaxClients", "7"), ("timeout", "30"))).ShouldBeNull();
        live.Current.Get(SettingTable.MaxClients).ShouldBe(7);
        live.Current.Get(SettingTable.Timeout).ShouldBe(30);
        live.Current.SourceOf(SettingTable.MaxClients).ShouldBe("CONFIG SET");
        changes.ShouldBe([(10_000, 7)]);
    }

    [Theory]
    [InlineData("nothing-like-this", "1", "Unknown option or number of arguments for CONFIG SET - 'nothing-like-this'")]
    [InlineData("timeout", "soon",
        "CONFIG SET failed (possibly related to argument 'timeout') - argument must be between 0 and 31536000 seconds; 0: never")]
    [InlineData("port", "7000", "CONFIG SET failed (possibly related to argument 'port') - can't set immutable config")]
    [InlineData("maxclients", "8", "CONFIG SET failed (possibly related to argument 'maxclients') - duplicate parameter")]
    [InlineData("client-query-buffer-limit", "1mb", "client-query-buffer-limit (CONFIG SET): it must be at least the maximum argument size")]
    public void One_invalid_setting_rejects_the_whole_update_and_is_named_in_the_error(string name, string value, string error)
    {
        LiveSettings live = Start();
        live.Configure(Pairs(("maxclients", "7"), (name, value)))!.ShouldContain(error);
        live.Current.Get(SettingTable.MaxClients).ShouldBe(10_000);
    }

    [Fact]
    public void An_immutable_setting_may_be_set_to_its_current_value() =>
        Start().Configure(Pairs(("port", "6379"), ("durability", "always"))).ShouldBeNull();

    [Fact]
    public void A_reload_applies_file_changes_and_keeps_values_from_CONFIG_SET()
    {
        using var directory = new TemporaryDirectory();
        string file = directory.File("torc.conf");
        File.WriteAllText(file, "maxclients = 5\nport = 7000\n");
        SettingValues Read() => SettingSources.Read(None, None, file);
        var live = new LiveSettings(Read(), Read);
        live.Configure(Pairs(("timeout", "30"))).ShouldBeNull();

        File.WriteAllText(file, "maxclients = 6\nport = 7001\n");
        live.Reload().ShouldBe([$"port ({file}, line 2) is now 7001, but the node keeps using 7000: it is read only when the node starts"]);
        (live.Current.Get(SettingTable.MaxClients), live.Current.Get(SettingTable.Timeout), live.Current.Get(SettingTable.Port)).ShouldBe((6, 30, 7000));

        File.WriteAllText(file, "maxclients = 7\nport = x\n");
        live.Reload().Single().ShouldStartWith("nothing was changed: port");
        live.Current.Get(SettingTable.MaxClients).ShouldBe(6);
    }

    /// <summary>An editor on a full disk can leave an empty file, and applying it would remove the password.</summary>
    [Fact]
    public void A_file_that_was_emptied_changes_nothing()
    {
        using var directory = new TemporaryDirectory();
        string file = directory.File("torc.conf");
        File.WriteAllText(file, "requirepass = s3cret\n");
        SettingValues Read() => SettingSources.Read(None, None, file);
        var live = new LiveSettings(Read(), Read);
        File.WriteAllText(file, "");
        live.Reload().Single().ShouldStartWith("nothing was changed: ");
        live.Current.Get(SettingTable.RequirePass).ShouldBe("s3cret");
    }

    [Fact]
    public void CONFIG_REWRITE_saves_the_values_from_CONFIG_SET()
    {
        using var directory = new TemporaryDirectory();
        string file = directory.File("torc.conf");
        File.WriteAllText(file, "timeout = 5 # seconds\n");
        SettingValues Read() => SettingSources.Read(new Dictionary<string, string> { ["maxclients"] = "5" }, None, file);
        var live = new LiveSettings(Read(), Read);
        live.Configure(Pairs(("timeout", "30"), ("requirepass", "#1"))).ShouldBeNull();
        live.Rewrite().ShouldBeNull();
        File.ReadAllText(file).ShouldBe("timeout = 30 # seconds\nrequirepass = \"#1\"\n");

        live.Configure(Pairs(("maxclients", "6"))).ShouldBeNull();
        live.Rewrite()!.ShouldContain("maxclients is also set by option --maxclients");
        Start().Rewrite().ShouldBe("The server is running without a config file");
    }

    [Fact]
    public void An_invalid_file_is_not_rewritten()
    {
        using var directory = new TemporaryDirectory();
        string file = directory.File("torc.conf");
        File.WriteAllText(file, "maxclients = 5\n");
        SettingValues Read() => SettingSources.Read(None, None, file);
        var live = new LiveSettings(Read(), Read);
        File.WriteAllText(file, "maxclients = abc\n");
        live.Configure(Pairs(("timeout", "30"))).ShouldBeNull();
        live.Rewrite()!.ShouldContain("maxclients");
        File.ReadAllText(file).ShouldBe("maxclients = abc\n");
    }

    /// <summary>Nodes with a secret and nodes without one refuse each other's connections.</summary>
    [Fact]
    public void A_cluster_secret_cannot_be_enabled_at_run_time() =>
        Start().Configure(Pairs(("cluster-secret", "a secret of some length")))!.ShouldContain("Stop all nodes");

    private static LiveSettings Start() => new(SettingSources.Read(None, None, null), static () => SettingSources.Read(None, None, null));

    private static IEnumerable<KeyValuePair<string, string>> Pairs(params (string Name, string Value)[] settings) =>
        settings.Select(static setting => KeyValuePair.Create(setting.Name, setting.Value));
}
