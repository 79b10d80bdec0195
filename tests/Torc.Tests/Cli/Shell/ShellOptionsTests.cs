using Torc.Cli.Client;
using Torc.Cli.Shell;
using Torc.Platform.Settings;

namespace Torc.Tests.Cli.Shell;

public sealed class ShellOptionsTests
{
    [Fact]
    public void Options_end_where_the_command_begins()
    {
        ShellOptions options = Read("-h", "db1", "-p", "7000", "-3", "-n", "2", "--user=ada", "set", "-p", "-1");
        (options.Host, options.Port, options.IsResp3, options.Database, options.User, options.OptionWordCount).ShouldBe(("db1", 7000, true, 2, "ada", 8));
        Read("--", "-x").OptionWordCount.ShouldBe(1);
    }

    [Theory]
    [InlineData("db1:7000", "db1", 7000)]
    [InlineData("[::1]:7000", "::1", 7000)]
    [InlineData("::1", "::1", 6379)]
    public void The_host_option_may_include_a_port(string given, string host, int port)
    {
        ShellOptions options = Read("-h", given);
        (options.Host, options.Port).ShouldBe((host, port));
    }

    [Theory]
    [InlineData("--prot 7000", "Did you mean --port?")]
    [InlineData("-p", "-p PORT")]
    [InlineData("-p 70000", "from 1 to 65535")]
    [InlineData("-h a/b", "not a host name")]
    [InlineData("-x", "there is no command")]
    [InlineData("--node db1", "HOST:PORT")]
    [InlineData("-u http://db1", "redis://")]
    [InlineData("-u redis://db1/first", "from 0 to")]
    [InlineData("--scan get key", "--scan cannot be combined with a command")]
    [InlineData("--pattern a* get key", "require --scan")]
    [InlineData("--bigkeys", "redis-cli")]
    public void An_invalid_option_is_reported_with_a_hint(string words, string hint) => Should.Throw<SettingException>(() => Read(words.Split(' '))).Message.ShouldContain(hint);

    [Fact]
    public void Node_and_db_are_spelled_as_in_the_other_commands()
    {
        ShellOptions options = Read("--node", "db1:7000", "--db", "2");
        (options.Host, options.Port, options.Database).ShouldBe(("db1", 7000, 2));
    }

    [Theory]
    [InlineData("redis://db1", "db1", 6379, null, null, 0, false)]
    [InlineData("redis://:p%40ss@db1:7000/2", "db1", 7000, null, "p@ss", 2, false)]
    [InlineData("redis://s3cret@db1/", "db1", 6379, null, "s3cret", 0, false)]
    [InlineData("rediss://ada:a:b@[::1]:7000", "::1", 7000, "ada", "a:b", 0, true)]
    public void A_url_sets_the_server_the_login_and_the_database(
        string url, string host, int port, string? user, string? password, int database, bool usesTls)
    {
        ShellOptions options = Read("-u", url);
        (options.Host, options.Port, options.User, options.Password, options.Database, options.Tls.IsEnabled)
            .ShouldBe((host, port, user, password, database, usesTls));
    }

    [Fact]
    public void An_invalid_url_is_not_echoed_because_it_may_contain_a_password()
    {
        string message = Should.Throw<SettingException>(() => Read("-u", "redis://:s3cret@db1:port")).Message;
        message.ShouldContain("redis://");
        message.ShouldNotContain("s3cret");
    }

    [Fact]
    public void The_port_and_password_default_to_the_environment_variables_of_the_node()
    {
        Dictionary<string, string> variables = new() { ["TORC_PORT"] = "7001", ["TORC_REQUIREPASS"] = "s3cret" };
        ShellOptions options = ShellOptions.Read([], variables.GetValueOrDefault);
        (options.Port, options.Password).ShouldBe((7001, "s3cret"));
        variables["REDISCLI_AUTH"] = "other";
        variables["TORC_PORT"] = "tcp://10.0.0.1:6379"; // Kubernetes sets this for a service named torc.
        options = ShellOptions.Read([], variables.GetValueOrDefault);
        (options.Port, options.Password).ShouldBe((6379, "other"));
        ShellOptions.Read(["-a", "mine"], variables.GetValueOrDefault).Password.ShouldBe("mine");
        (ShellOptions.PortVariable, EnvironmentPassword.TorcVariable).ShouldBe((SettingTable.Port.EnvironmentName, SettingTable.RequirePass.EnvironmentName));
    }

    private static ShellOptions Read(params string[] words) => ShellOptions.Read(words, static _ => null);
}
