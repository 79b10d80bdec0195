using Torc.Base;
using Torc.Platform.Settings;

namespace Torc.Tests.Platform.Settings;

public sealed class SettingSourcesTests
{
    private static readonly Dictionary<string, string> None = [];

    [Fact]
    public void All_defaults_are_valid_and_the_table_lists_each_setting_once()
    {
        SettingValues values = SettingSources.Read(None, None, null);
        values.Get(SettingTable.Port).ShouldBe(6379);
        values.Get(SettingTable.SegmentBytes).ShouldBe(64 << 20);
        values.BulkBytesMax.ShouldBe(512 << 20);
        values.FirstNodes.ToString().ShouldBe("127.0.0.1:7379");
        values.FirstNodeIndex.ShouldBe(0);
        SettingTable.All.Select(static setting => setting.Name).Distinct().Count().ShouldBe(SettingTable.All.Count);
        SettingTable.All.Count.ShouldBe(typeof(SettingTable).Assembly.GetTypes()
            .SelectMany(static type => type.GetFields())
            .Count(static field => field.IsStatic && field.FieldType.IsAssignableTo(typeof(Setting))));
    }

    [Fact]
    public void An_option_wins_over_the_environment_which_wins_over_the_file()
    {
        using var directory = new TemporaryDirectory();
        string file = directory.File("torc.conf");
        File.WriteAllText(file, "# ports\n\nport = 1001\n peer-port=1002\nhttp-port = 1003\n");
        SettingValues values = SettingSources.Read(
            new Dictionary<string, string> { ["port"] = "3001" },
            new Dictionary<string, string> { ["TORC_PORT"] = "2001", ["TORC_PEER_PORT"] = "2002", ["TORC_CONFIG"] = file },
            null);
        values.Get(SettingTable.Port).ShouldBe(3001);
        values.Get(SettingTable.PeerPort).ShouldBe(2002);
        values.Get(SettingTable.HttpPort).ShouldBe(1003);
        values.SourceOf(SettingTable.HttpPort).ShouldBe($"{file}, line 5");
    }

    [Theory]
    [InlineData("port", "0", "port (option --port) is '0'. Expected 1 to 65535.")]
    [InlineData("port", "x", "port (option --port) is 'x'. Expected 1 to 65535.")]
    [InlineData("prot", "1", "unknown setting prot (option --prot). Did you mean port?")]
    [InlineData("durability", "sometimes", "durability (option --durability) is 'sometimes'. Expected always | everysec | os.")]
    [InlineData("bind", "localhost",
        "bind (option --bind) is 'localhost'. Expected 1 to 16 IP addresses, separated by spaces.")]
    [InlineData("unixsocketperm", "780",
        "unixsocketperm (option --unixsocketperm) is '780'. Expected octal 0 to 777; 0: follow the umask.")]
    [InlineData("segment-bytes", "1kb", "segment-bytes (option --segment-bytes) is '1kb'. Expected 1mb to 1gb.")]
    [InlineData("first-nodes", "a", "first-nodes (option --first-nodes) is 'a'. Expected host:port,host:port,...")]
    [InlineData("first-nodes", "a:1,a:1", "first-nodes (option --first-nodes) is 'a:1,a:1'. Expected host:port,host:port,...")]
    [InlineData("partitions", "100", "partitions (option --partitions): 100 is not a power of two. Use 128, for example.")]
    [InlineData("peer-port", "6379", "peer-port (option --peer-port): 6379 is also used as port. Choose a different port for each.")]
    public void An_invalid_setting_gives_a_one_line_error_with_its_name_and_a_remedy(string name, string text, string message) =>
        Should.Throw<SettingException>(() => SettingSources.Read(new Dictionary<string, string> { [name] = text }, None, null))
            .Message.TrimEnd('.').ShouldBe(message.TrimEnd('.'));

    [Theory]
    [InlineData("", "", "127.0.0.1", 6379)]
    [InlineData("db1", "", "db1", 6379)]
    [InlineData("DB1.example:26379", "", "db1.example", 26379)]
    [InlineData("[::1]:26379", "", "::1", 26379)]
    [InlineData("::1", "", "::1", 6379)]
    [InlineData("", "-::1 127.0.0.1", "127.0.0.1", 6379)]
    [InlineData("", "127.0.0.1 192.0.2.1", "192.0.2.1", 6379)]
    [InlineData("", "* -::*", "0.0.0.0", 6379)]
    [InlineData("", "[::1]", "::1", 6379)]
    public void The_advertised_address_may_have_a_port_and_stores_IPv6_hosts_without_brackets(string advertise, string bind, string host, int port)
    {
        var options = new Dictionary<string, string> { ["advertise"] = advertise, ["bind"] = bind.Length == 0 ? "127.0.0.1" : bind };
        SettingValues values = SettingSources.Read(options, None, null);
        (values.AdvertisedHost, values.AdvertisedRespPort, values.AdvertisedHttpPort, values.AdvertisedClusterPort(16379)).ShouldBe((host, port, 8379, 16379));
        values.PeerAddress.ShouldBe(new HostAndPort(host, 7379));
        string[] ports = ["advertise-peer-port", "advertise-http-port", "advertise-cluster-port"];
        for (int i = 0; i < ports.Length; i++)
            options[ports[i]] = $"{30001 + i}";
        values = SettingSources.Read(options, None, null);
        (values.PeerAddress.Port, values.AdvertisedHttpPort,
            values.AdvertisedClusterPort(16379), values.AdvertisedClusterPort(0)).ShouldBe((30001, 30002, 30003, 0));
    }

    [Theory]
    [InlineData("6379", "auto", 16379)]
    [InlineData("60000", "auto", 50000)]
    [InlineData("6379", "7000", 7000)]
    [InlineData("6379", "0", 0)]
    [InlineData("6379", "off", 0)]
    public void The_cluster_port_is_derived_from_the_client_port_unless_it_is_set(string port, string given, int expected) =>
        SettingSources.Read(new Dictionary<string, string> { ["port"] = port, ["cluster-port"] = given }, None, null).ClusterPort.ShouldBe(expected);

    [Fact]
    public void All_errors_are_reported_together_without_cascading_errors()
    {
        using var directory = new TemporaryDirectory();
        string file = directory.File("torc.conf");
        File.WriteAllText(file, "[main]\nport x\npeer-port 6379\nappendfsync no\ndc a\ndc b\npartitions 100\n");

        string message = Should.Throw<SettingException>(() => SettingSources.Read(None, None, file)).Message;

        message.ShouldStartWith("5 mistakes");
        foreach (int line in new[] { 1, 2, 4, 6, 7 })
            message.ShouldContain($"{file}, line {line}");
        message.ShouldContain("Use durability. To convert a redis.conf");
    }

    [Fact]
    public void A_password_is_never_shown_in_a_message() =>
        Should.Throw<SettingException>(() => SettingSources.Read(new Dictionary<string, string> { ["requirepass"] = new('x', 600) }, None, null))
            .Message.ShouldNotContain("xxx");

    [Theory]
    [InlineData("")]
    [InlineData(" ")]
    public void An_empty_config_file_name_is_refused(string file) =>
        Should.Throw<SettingException>(() => SettingSources.Read(None, None, file)).Message.ShouldStartWith("config (option --config) is empty");

    /// <summary>
    /// Docker's --env-file keeps quotes and comments in a value, and a Kubernetes secret that is created from a file
    /// keeps the trailing newline.
    /// </summary>
    [Theory]
    [InlineData("TORC_DATA", "\"/x/db\"", "/x/db")]
    [InlineData("TORC_DATA", "/x/db # main", "/x/db")]
    [InlineData("TORC_DATA", "/x/db\r\n", "/x/db")]
    [InlineData("TORC_REQUIREPASS", "'s3cret'", "s3cret")]
    [InlineData("TORC_REQUIREPASS", "s3cret\n", "s3cret")]
    [InlineData("TORC_REQUIREPASS", "a #b", "a #b")]
    public void Quotes_comments_and_newlines_are_stripped_from_environment_variables(string variable, string text, string value)
    {
        SettingValues values = SettingSources.Read(None, new Dictionary<string, string> { [variable] = text }, null);
        SettingTable.Find(variable["TORC_".Length..])!.Write(values.EntryOf(SettingTable.Find(variable["TORC_".Length..])!).Value).ShouldBe(value);
    }

    [Fact]
    public void A_previous_password_is_accepted_only_together_with_a_current_password()
    {
        SettingSources.Read(
            new Dictionary<string, string> { ["requirepass"] = "new", ["requirepass-previous"] = "old" }, None, null)
            .Passwords.Count.ShouldBe(2);
        Should.Throw<SettingException>(() => SettingSources.Read(new Dictionary<string, string> { ["requirepass-previous"] = "old" }, None, null))
            .Message.ShouldContain("it requires requirepass, which is empty");
    }

    [Fact]
    public void A_tilde_in_a_path_expands_to_the_home_directory()
    {
        string home = Environment.GetEnvironmentVariable("HOME")!;
        SettingValues values = SettingSources.Read(new Dictionary<string, string> { ["data"] = "~/db" }, None, null);
        values.Get(SettingTable.Data).ShouldBe($"{home.TrimEnd('/')}/db");
    }

    [Fact]
    public void A_missing_config_file_is_reported_with_its_path() =>
        Should.Throw<SettingException>(() => SettingSources.Read(None, None, "/nowhere/torc.conf")).Message.ShouldContain("/nowhere/torc.conf does not exist");

    [Fact]
    public void Kubernetes_service_variables_are_ignored()
    {
        SettingSources.Read(None, new Dictionary<string, string>
        {
            ["TORC_PORT"] = "tcp://10.0.0.1:6379",
            ["TORC_SERVICE_HOST"] = "10.0.0.1",
            ["TORC_SERVICE_PORT"] = "6379",
            ["TORC_PORT_6379_TCP_ADDR"] = "10.0.0.1",
            ["TORC_SYSTEM_TESTS"] = "1",
        }, null).Get(SettingTable.Port).ShouldBe(6379);
        Should.Throw<SettingException>(() => SettingSources.Read(None, new Dictionary<string, string> { ["TORC_PROT"] = "1" }, null));
    }

    [Fact]
    public void The_node_id_is_the_position_in_the_sorted_list_of_first_nodes()
    {
        SettingValues values = SettingSources.Read(
            new Dictionary<string, string> { ["first-nodes"] = "b:10000, a:7379 ,b:9999", ["advertise"] = "B", ["peer-port"] = "10000" }, None, null);
        values.FirstNodes.ToString().ShouldBe("a:7379,b:9999,b:10000");
        values.FirstNodeIndex.ShouldBe(2);
    }

    [Fact]
    public void A_node_that_is_not_among_the_first_nodes_or_advertises_no_host_is_refused()
    {
        Should.Throw<SettingException>(() => SettingSources.Read(
            new Dictionary<string, string> { ["first-nodes"] = "a:1,b:1" }, None, null).CheckListedInFirstNodes())
            .Message.ShouldContain("127.0.0.1:7379 is not in a:1,b:1");
        Should.Throw<SettingException>(() => SettingSources.Read(new Dictionary<string, string> { ["first-nodes"] = "a:1", ["bind"] = "0.0.0.0" }, None, null))
            .Message.ShouldStartWith("advertise");
    }

    [Theory]
    [InlineData("1024", 1024)]
    [InlineData("1kb", 1024)]
    [InlineData("2 MiB", 2 << 20)]
    [InlineData("1k", 1000)]
    [InlineData("3gb", 3L << 30)]
    public void Sizes_are_read_as_redis_reads_them(string text, long bytes)
    {
        SizeParser.TryParse(text, out long read).ShouldBeTrue();
        read.ShouldBe(bytes);
    }

    [Theory]
    [InlineData("")]
    [InlineData("-1")]
    [InlineData("1.5gb")]
    [InlineData("99999999999999999999")]
    [InlineData("9999999999tb")]
    public void Invalid_sizes_are_refused(string text) => SizeParser.TryParse(text, out _).ShouldBeFalse();
}
