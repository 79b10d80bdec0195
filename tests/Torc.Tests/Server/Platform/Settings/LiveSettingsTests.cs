using Torc.Server.Platform.Settings;

namespace Torc.Tests.Server.Platform.Settings;

public sealed class LiveSettingsTests
{
    private static readonly Dictionary<string, string> None = [];

    [Fact]
    public void What_is_set_counts_from_then_on_and_all_of_it_together()
    {
        LiveSettings live = Start();
        var heard = new List<(int Before, int Now)>();
        live.Changed += (before, now) => heard.Add((before.Get(SettingTable.MaxClients), now.Get(SettingTable.MaxClients)));
        live.Configure(Wishes(("MaxClients", "7"), ("timeout", "30"))).ShouldBeNull();
        live.Now.Get(SettingTable.MaxClients).ShouldBe(7);
        live.Now.Get(SettingTable.Timeout).ShouldBe(30);
        live.Now.PlaceOf(SettingTable.MaxClients).ShouldBe("CONFIG SET");
        heard.ShouldBe([(10_000, 7)]);
    }

    [Theory]
    [InlineData("nothing-like-this", "1", "Unknown option or number of arguments for CONFIG SET - 'nothing-like-this'")]
    [InlineData("timeout", "soon",
        "CONFIG SET failed (possibly related to argument 'timeout') - argument must be between 0 and 31536000 seconds; 0: never")]
    [InlineData("port", "7000", "CONFIG SET failed (possibly related to argument 'port') - can't set immutable config")]
    [InlineData("maxclients", "8", "CONFIG SET failed (possibly related to argument 'maxclients') - duplicate parameter")]
    [InlineData("client-query-buffer-limit", "1mb", "client-query-buffer-limit (CONFIG SET): it must be at least the maximum argument size")]
    public void When_one_cannot_be_set_none_is_and_the_error_names_it(string name, string value, string error)
    {
        LiveSettings live = Start();
        live.Configure(Wishes(("maxclients", "7"), (name, value)))!.ShouldContain(error);
        live.Now.Get(SettingTable.MaxClients).ShouldBe(10_000);
    }

    [Fact]
    public void A_setting_that_needs_a_restart_may_be_set_to_what_it_is() =>
        Start().Configure(Wishes(("port", "6379"), ("durability", "always"))).ShouldBeNull();

    [Fact]
    public void What_changed_in_the_file_counts_when_it_is_read_again_and_what_a_command_set_stays()
    {
        using var directory = new TemporaryDirectory();
        string file = directory.File("torc.conf");
        File.WriteAllText(file, "maxclients = 5\nport = 7000\n");
        SettingValues Read() => SettingSources.Read(None, None, file);
        var live = new LiveSettings(Read(), Read);
        live.Configure(Wishes(("timeout", "30"))).ShouldBeNull();

        File.WriteAllText(file, "maxclients = 6\nport = 7001\n");
        live.ReadAgain().ShouldBe([$"port ({file}, line 2) is now 7001, but the node keeps using 7000: it is read only when the node starts"]);
        (live.Now.Get(SettingTable.MaxClients), live.Now.Get(SettingTable.Timeout), live.Now.Get(SettingTable.Port)).ShouldBe((6, 30, 7000));

        File.WriteAllText(file, "maxclients = 7\nport = x\n");
        live.ReadAgain().Single().ShouldStartWith("nothing was changed: port");
        live.Now.Get(SettingTable.MaxClients).ShouldBe(6);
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
        live.ReadAgain().Single().ShouldStartWith("nothing was changed: ");
        live.Now.Get(SettingTable.RequirePass).ShouldBe("s3cret");
    }

    [Fact]
    public void What_a_command_set_can_be_written_into_the_file()
    {
        using var directory = new TemporaryDirectory();
        string file = directory.File("torc.conf");
        File.WriteAllText(file, "timeout = 5 # seconds\n");
        SettingValues Read() => SettingSources.Read(new Dictionary<string, string> { ["maxclients"] = "5" }, None, file);
        var live = new LiveSettings(Read(), Read);
        live.Configure(Wishes(("timeout", "30"), ("requirepass", "#1"))).ShouldBeNull();
        live.Rewrite().ShouldBeNull();
        File.ReadAllText(file).ShouldBe("timeout = 30 # seconds\nrequirepass = \"#1\"\n");

        live.Configure(Wishes(("maxclients", "6"))).ShouldBeNull();
        live.Rewrite()!.ShouldContain("maxclients is also set by option --maxclients");
        Start().Rewrite().ShouldBe("The server is running without a config file");
    }

    [Fact]
    public void A_file_with_a_mistake_is_not_written()
    {
        using var directory = new TemporaryDirectory();
        string file = directory.File("torc.conf");
        File.WriteAllText(file, "maxclients = 5\n");
        SettingValues Read() => SettingSources.Read(None, None, file);
        var live = new LiveSettings(Read(), Read);
        File.WriteAllText(file, "maxclients = abc\n");
        live.Configure(Wishes(("timeout", "30"))).ShouldBeNull();
        live.Rewrite()!.ShouldContain("maxclients");
        File.ReadAllText(file).ShouldBe("maxclients = abc\n");
    }

    /// <summary>Nodes with a secret and nodes without one refuse each other's connections.</summary>
    [Fact]
    public void A_cluster_gets_no_secret_while_it_runs() =>
        Start().Configure(Wishes(("cluster-secret", "a secret of some length")))!.ShouldContain("Stop all nodes");

    private static LiveSettings Start() => new(SettingSources.Read(None, None, null), static () => SettingSources.Read(None, None, null));

    private static IEnumerable<KeyValuePair<string, string>> Wishes(params (string Name, string Value)[] wishes) =>
        wishes.Select(static wish => KeyValuePair.Create(wish.Name, wish.Value));
}
