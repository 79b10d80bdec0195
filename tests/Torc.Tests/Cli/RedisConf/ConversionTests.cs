using System.CommandLine;
using Torc.Cli.Terminal;
using Torc.Cli.Verbs;
using Torc.Platform.Settings;
using Torc.Services.Users;
using Torc.Tests.Node;

namespace Torc.Tests.Cli.RedisConf;

public sealed class ConversionTests : IDisposable
{
    private static readonly Dictionary<string, string> None = [];
    private readonly TemporaryDirectory _directory = new();

    private string Target => _directory.File("torc.conf");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("bind localhost -::1", "bind", "127.0.0.1 -::1")]
    [InlineData("\uFEFFport 7000\r\nPORT\t7001\r\n", "port", "7001")]
    [InlineData("requirepass #a", "requirepass", "#a")]
    [InlineData("requirepass \"A #\\\"b\"", "requirepass", "A #\"b")]
    [InlineData("requirepass a", "http-auth", "yes")]
    [InlineData("save 60 1\nsave \"\"", "storage", "memory")]
    [InlineData("save \"\"\nsave 60 1", "storage", "log")]
    [InlineData("appendonly yes\nsave \"\"", "storage", "log")]
    [InlineData("appendonly no", "storage", "log")]
    [InlineData("appendonly yes\nappendfsync no", "durability", "os")]
    [InlineData("appendonly yes", "durability", "always")]
    [InlineData("appendonly no\nappendfsync everysec", "durability", "always")]
    [InlineData("hz 10", "info-cluster-enabled", "off")]
    [InlineData("cluster-enabled no", "info-cluster-enabled", "off")]
    [InlineData("cluster-enabled YES", "info-cluster-enabled", "on")]
    [InlineData("hz 10", "search-default-dialect", "1")]
    [InlineData("search-default-dialect 3", "search-default-dialect", "3")]
    [InlineData("loadmodule /lib/redisearch.so TIMEOUT 9 DEFAULT_DIALECT 2", "search-default-dialect", "2")]
    [InlineData("hz 10", "search-flush-drops-indexes", "yes")]
    [InlineData("hz 10", "ts-duplicate-policy", "block")]
    [InlineData("ts-duplicate-policy LAST", "ts-duplicate-policy", "last")]
    [InlineData("loadmodule redistimeseries.so duplicate_policy SUM", "ts-duplicate-policy", "sum")]
    [InlineData("loglevel verbose", "log-level", "debug")]
    [InlineData("maxmemory 50mb", "maxmemory-scope", "data")]
    [InlineData("slave-read-only yes", "protected-mode", "yes")]
    [InlineData("unixsocket r.sock\ndir /srv", "unixsocket", "/srv/r.sock")]
    [InlineData("cluster-port 17000", "peer-port", "17000")]
    [InlineData("tls-port 6380", "tls-clients", "optional")]
    [InlineData("tls-port 6380", "tls-auth-clients", "yes")]
    [InlineData("tls-port 6380\nport 0", "port", "6380")]
    [InlineData("tls-port 6380\nport 0", "tls-clients", "required")]
    [InlineData("tls-port 6380\nport 0", "tls-auth-http", "yes")]
    [InlineData("logfile \"x\\nport 1\"", "port", "6379")]
    [InlineData("client-output-buffer-limit normal 1mb 0 0\nclient-output-buffer-limit pubsub 9 8 7",
        "client-output-buffer-limit", "normal 1048576 0 0 slave 0 0 0 pubsub 9 8 7")]
    public void The_converted_file_has_the_same_effect(string conf, string name, string expected)
    {
        Convert(conf, ExitCode.Done);

        Setting setting = SettingTable.Find(name)!;
        setting.Write(Load().EntryOf(setting).Value).ShouldBe(expected);
        Load().ClusterSecrets.ShouldHaveSingleItem();
    }

    [Theory]
    [InlineData("requirepas hunter2")]
    [InlineData("requirepass=hunter2")]
    [InlineData("requirepass \"hunter2")]
    [InlineData("requirepass hunter2 # comment")]
    [InlineData("requirepass \"hunter2\\xff\"")]
    [InlineData("rename-command AUTH hunter2")]
    [InlineData("user app on hunter2")]
    [InlineData("aclfile missing.acl")]
    [InlineData("include missing.conf")]
    [InlineData("include redis.conf")]
    [InlineData("tls-protocols TLSv1.3")]
    [InlineData("tls-key-file-pass hunter2")]
    [InlineData("tls-cluster true")]
    [InlineData("loadmodule auth.so hunter2")]
    [InlineData("loadmodule redistimeseries.so DUPLICATE_POLICY hunter2")]
    [InlineData("databases 32")]
    [InlineData("port 0")]
    [InlineData("port 8379")]
    public void A_line_that_cannot_be_converted_keeps_the_node_from_starting(string line)
    {
        string report = Convert($"dir {_directory.Path}\n{line}", ExitCode.Failed);

        report.ShouldContain("Unresolved (1)");
        report.ShouldNotContain("hunter2");
        Should.Throw<SettingException>(Load).Message.ShouldContain("could not be converted");
    }

    [Theory]
    [InlineData("appendonly yes\nappendfsync everysec", "durability = everysec", "power failure")]
    [InlineData("appendonly yes\nappendfsync no", "durability = os", "power failure")]
    [InlineData("durability os", "durability = os", "power failure")]
    [InlineData("save \"\"", "storage = memory", "backups")]
    [InlineData("appendonly no\nsave \"\"", "storage = memory", "backups")]
    [InlineData("write-consistency one", "write-consistency = one", "acknowledged write")]
    [InlineData("replication-factor 1", "replication-factor = 1", "loses its keys")]
    public void Whatever_weakens_durability_is_listed_for_review(string conf, string setting, string consequence)
    {
        string[] parts = Convert(conf, ExitCode.Done).Split("To review");

        parts[0].ShouldNotContain(setting);
        parts[1].ShouldMatch($"{setting}.*{consequence}");
        File.ReadAllText(Target).ShouldMatch($"# Review .*{setting}.*{consequence}");
    }

    [Fact]
    public void Every_line_is_reported_and_includes_apply_in_order()
    {
        File.WriteAllText(_directory.File("1.inc"), "timeout 1\nmaxclients 5");
        File.WriteAllText(_directory.File("2.inc"), "timeout 2");

        string report = Convert(
            $"include {_directory.File("*.inc")}\nmaxclients 6\nhz 10\nmasterauth hunter2", ExitCode.Done);

        (Load().Get(SettingTable.Timeout), Load().Get(SettingTable.MaxClients)).ShouldBe((2, 6));
        foreach (string place in new[] { "1.inc:1", "1.inc:2", "2.inc:1", "conf:1", "conf:2", "conf:3", "conf:4" })
            report.ShouldContain(place + ": ");
        report.ShouldNotContain("hunter2");
        report.ShouldNotContain(Load().Get(SettingTable.ClusterSecret));
    }

    [Theory]
    [InlineData("user app on \">a b\" ~* +@all (~x* +@all)", "app", "a b")]
    [InlineData("aclfile users.acl", "app", "secret")]
    [InlineData("", "default", "any")]
    public void A_renamed_command_is_denied_to_every_user(string users, string user, string password)
    {
        File.WriteAllText(_directory.File("users.acl"), "user app on >secret ~* +@all ( +@all )\n");
        Convert($"dir {_directory.Path}\nrename-command FLUSHALL \"\"\n{users}", ExitCode.Done);
        LoopNode node = new LoopCluster(1, replicas: 1)[0];
        node.Node.Access.UseFile(new UserFile(Load().Get(UserSettings.File))).ShouldBeNull();
        node.Reconnect();

        node.Call("AUTH", user, password).ShouldStartWith("+OK");
        node.Call("SET", "k", "v").ShouldStartWith("+OK");
        node.Call("FLUSHALL").ShouldStartWith("-NOPERM");
        node.Call("ACL", "SETUSER", user, "+flushall").ShouldStartWith("-NOPERM");
    }

    [Theory]
    [InlineData("user default on nopass ~* &* +@all", true)]
    [InlineData("user default reset >old ON NOPASS ~* +@all", true)]
    [InlineData("aclfile users.acl", true)]
    [InlineData("aclfile empty.acl", true)]
    [InlineData("user default on nopass >other ~* +@all", false)]
    [InlineData("user default off nopass", false)]
    [InlineData("user app on nopass ~* +@all", false)]
    [InlineData("rename-command FLUSHALL \"\"", false)]
    [InlineData("aclfile \"\"", false)]
    public void A_password_that_Redis_ignored_is_listed_for_review(string users, bool isIgnored)
    {
        File.WriteAllText(_directory.File("users.acl"), "user app on >secret ~* +@all\n");
        File.WriteAllText(_directory.File("empty.acl"), "");

        string report = Convert($"requirepass hunter2\ndir {_directory.Path}\n{users}", ExitCode.Done);

        report.Split("To review")[1].Contains("conf:1: requirepass", StringComparison.Ordinal).ShouldBe(isIgnored);
        report.ShouldNotContain("hunter2");
        Load().Get(SettingTable.RequirePass).ShouldBe("hunter2");
    }

    [Fact]
    public void An_existing_file_is_not_replaced()
    {
        File.WriteAllText(Target, "port = 1");

        Should.Throw<SettingException>(() => Convert("port 2", ExitCode.Done)).Message.ShouldContain("already exists");

        File.ReadAllText(Target).ShouldBe("port = 1");
    }

    private SettingValues Load() => SettingSources.Read(None, None, Target);

    private string Convert(string conf, int expectedExitCode)
    {
        string source = _directory.File("redis.conf");
        File.WriteAllText(source, conf);
        using var output = new StringWriter();
        TorcCommands.Make().Parse(["settings", "--from-redis", source, "--output", Target])
            .Invoke(new InvocationConfiguration { Output = output, EnableDefaultExceptionHandler = false })
            .ShouldBe(expectedExitCode, output.ToString());
        return output.ToString();
    }
}
