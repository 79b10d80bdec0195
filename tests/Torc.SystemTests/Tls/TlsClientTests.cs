using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using StackExchange.Redis;
using Torc.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using static Torc.SystemTests.Tls.CertificateSet;

namespace Torc.SystemTests.Tls;

/// <summary>A fixture of two nodes that require TLS on every port, and certificates from their clients.</summary>
public sealed class TlsCluster : IDisposable
{
    private readonly Lazy<CertificateSet> _files = new(static () => new CertificateSet());
    private TorcCluster? _cluster;

    internal CertificateSet Files => _files.Value;

    /// <summary>The cluster, which starts on first use.</summary>
    internal TorcCluster Cluster => _cluster ?? Start();

    public void Dispose()
    {
        _cluster?.Dispose();
        if (_files.IsValueCreated)
            Files.Dispose();
    }

    private TorcCluster Start()
    {
        _cluster = TorcCluster.Prepare(2, ["--tls-mode=required", "--tls-auth-clients=yes",
            "--tls-auth-http=optional", "--replication-factor=2", "--partitions=16", "--durability=os",
            .. Files.NodeOptions(0)]);
        foreach (TorcNode node in _cluster.Nodes)
            node.Start();
        foreach (TorcNode node in _cluster.Nodes)
        {
            Wait.Until($"node {node.Id} to serve", () => Tool.Run(
                "redis-cli", [.. Files.ClientOptions, "-p", $"{node.Port}", "set", "ready", "yes"]).Output.Trim() == "OK",
                TimeSpan.FromMinutes(2), () => node.Process.Errors);
        }
        return _cluster;
    }
}

/// <summary>Real clients, and torc's own commands, over TLS.</summary>
public sealed class TlsClientTests(TlsCluster shared) : IClassFixture<TlsCluster>
{
    private CertificateSet Files => shared.Files;

    private TorcNode First => shared.Cluster[0];

    private TorcNode Second => shared.Cluster[1];

    private string[] ScriptArguments => [Files.Authority, Files.ClientCertificate, Files.ClientKey, $"{First.Port}", $"{First.ClusterPort}"];

    [SystemFact]
    public void Redis_cli_works_on_both_ports_and_gets_clear_errors_without_TLS_or_a_certificate()
    {
        RedisCli([.. Files.ClientOptions, "-p", $"{First.Port}", "set", "cli", "value"]).ShouldBe("OK");
        foreach (TorcNode node in shared.Cluster.Nodes)
            RedisCli([.. Files.ClientOptions, "-c", "-p", $"{node.ClusterPort}", "get", "cli"]).ShouldBe("value");
        RedisCli("-p", $"{First.Port}", "ping").ShouldStartWith("DENIED this port requires TLS");
        RedisCli("--tls", "--cacert", Files.Authority, "-p", $"{First.ClusterPort}", "ping").ShouldStartWith("DENIED this port requires a client certificate");

        static string RedisCli(params string[] arguments) => Tool.Run("redis-cli", arguments).Output.Trim();
    }

    [SystemFact]
    public void Redis_py_is_served() =>
        Tool.Run(Tool.Python,
            ["-B", Path.Combine(Tool.Scripts, "python", "over_tls.py"), .. ScriptArguments, $"{First.HttpPort}"])
            .ShouldSucceed().Output.Trim().ShouldBe("ok");

    [SystemFact]
    public void Ioredis_is_served() =>
        Tool.Run("node", [Path.Combine(Tool.Scripts, "node", "over_tls.js"), .. ScriptArguments]).ShouldSucceed().Output.Trim().ShouldBe("ok");

    [SystemFact]
    public async Task StackExchange_Redis_is_served()
    {
        var options = new ConfigurationOptions { EndPoints = { { "127.0.0.1", Second.Port } }, Ssl = true, ConnectTimeout = 30_000, AsyncTimeout = 30_000 };
        options.TrustIssuer(X509CertificateLoader.LoadCertificateFromFile(Files.Authority));
        options.SetUserPemCertificate(Files.ClientCertificate, Files.ClientKey);
        await using ConnectionMultiplexer connection = await ConnectionMultiplexer.ConnectAsync(options);
        IDatabase database = connection.GetDatabase();

        await Task.WhenAll(Enumerable.Range(0, 500).Select(i => database.StringSetAsync($"se:{i}", i)));
        RedisValue[] values = await Task.WhenAll(Enumerable.Range(0, 500).Select(i => database.StringGetAsync($"se:{i}")));

        values.Select(static value => (int)value).ShouldBe(Enumerable.Range(0, 500));
    }

    [SystemFact]
    public void Torc_commands_support_TLS()
    {
        string clients = $"127.0.0.1:{First.Port}";
        RunTorc(["cli", .. Files.ClientOptions, "-p", $"{First.HttpPort}", "echo", "hello"]).ShouldSucceed().Output.Trim().ShouldBe("hello");
        Wait.UntilHolds(() => RunTorc(["status", "--node", clients, .. Files.ClientOptions]).ShouldSucceed().Output
            .ShouldMatch(@"(?s)( required +required +required +0 +0 .*){2}"));
        RunTorc(["repair", "--node", clients, .. Files.ClientOptions]).ShouldSucceed();
        RunTorc(["weight", "0", "200", "--plan", "--at", $"127.0.0.1:{Second.HttpPort}", .. Files.ClientOptions]).ShouldSucceed().Output.ShouldContain("Plan:");
        ToolResult bench = RunTorc(["bench", "--targets", clients, "--connections=4", "--pipeline=16", "--keys=100",
            "--value-bytes=3000", "--requests=2000", "--json", .. Files.ClientOptions]);
        JsonElement figures = JsonDocument.Parse(bench.ShouldSucceed().Output).RootElement;
        figures.GetProperty("operations").GetInt64().ShouldBe(2000);
        figures.GetProperty("errors").EnumerateObject().ShouldBeEmpty();
    }

    [SystemFact]
    public void A_certificate_authenticates_its_user_and_status_accepts_a_certificate_or_a_password()
    {
        string[] asNode = ["--tls", "--cacert", Files.Authority, "--cert", Files.CertificateOf(1), "--key", Files.KeyOf(1)];
        RunCli(First, asNode, "acl", "setuser", ClientName, "on", ">word", "~invoice:*", "+@read", "+info", "+acl|whoami").ShouldBe("OK");
        RunCli(First, Files.ClientOptions, "acl", "whoami").ShouldBe("default");
        Configure("CN", "yes", "word");
        try
        {
            Wait.UntilHolds(() => RunCli(Second, Files.ClientOptions, "acl", "whoami").ShouldBe(ClientName));
            RunCli(Second, Files.ClientOptions, "get", "other").ShouldStartWith("NOPERM");
            RunCli(Second, asNode, "ping").ShouldStartWith("NOAUTH", Case.Sensitive, "no user has the name of that certificate");
            AllAreUp(Files.ClientOptions);
            AllAreUp(["--cacert", Files.Authority, "--user", ClientName, "--password", "word"]);
        }
        finally
        {
            Configure("off", "no", "");
        }

        void Configure(string user, string overHttp, string password)
        {
            foreach (TorcNode node in shared.Cluster.Nodes)
                RunCli(node, [.. asNode, "-a", "word"], "config", "set", "tls-auth-clients-user", user,
                    "http-auth", overHttp, "requirepass", password).ShouldBe("OK");
        }

        void AllAreUp(string[] options) => Wait.UntilHolds(() =>
            JsonElement.Parse(RunTorc(["status", "--json", "--node", $"127.0.0.1:{First.HttpPort}", .. options])
                .ShouldSucceed().Output).GetProperty("nodes").EnumerateArray()
                .Select(static node => node.GetProperty("state").GetString()).ShouldBe(["up", "up"]));

        static string RunCli(TorcNode node, string[] options, params string[] command) =>
            Tool.Run("redis-cli", [.. options, "-p", $"{node.Port}", .. command]).Output.Trim();
    }

    [SystemFact]
    public void Torc_dev_generates_certificates_and_prints_working_example_commands()
    {
        using var root = new TemporaryDirectory();
        int port = FreePorts.Take(TorcCluster.PortsPerNode);
        using TorcProcess dev = TorcProcess.Start("dev", "--tls", "--nodes=1", $"--port={port}",
            $"--peer-port={port + 1}", $"--http-port={port + 2}", $"--cluster-port={port + 3}",
            $"--data={root.Path}");
        Wait.Until("the example commands",
            () => dev.HasExited || dev.Output.Contains("Ctrl-C stops", StringComparison.Ordinal),
            TimeSpan.FromMinutes(2), () => dev.Output + dev.Errors);

        string line = dev.Output.Split('\n')
            .Where(static line => line.EndsWith(" set hello world", StringComparison.Ordinal))
            .ShouldHaveSingleItem(dev.Output + dev.Errors);
        line.ShouldContain("--tls");
        Tool.Run("sh", "-c", line).ShouldSucceed().Output.Trim().ShouldBe("OK");
        dev.Stop().ShouldBe(ExitCode.Done);
    }

    [SystemFact]
    public void A_TLS_failure_is_explained_in_one_line()
    {
        First.TryGet("/readyz").ShouldNotBeNull().Item1.ShouldBe(HttpStatusCode.Forbidden);
        Fails(ExitCode.NoConnection, "requires TLS", "cli", "-p", $"{First.Port}", "ping");
        Fails(ExitCode.NoConnection, "which is not among the system's trusted CAs", "cli", "--tls", "-p", $"{First.Port}", "ping");
        Fails(ExitCode.Failed, "requires TLS", "status", "--node", $"127.0.0.1:{First.Port}");
        Fails(ExitCode.Failed, "requires a client certificate", "progress", "--at", $"127.0.0.1:{First.Port}", "--cacert", Files.Authority);
        Fails(ExitCode.Usage, "does not match the certificate", "serve", "--storage=memory", "--tls-clients=required",
            $"--tls-cert-file={Files.CertificateOf(0)}", $"--tls-key-file={Files.KeyOf(1)}");

        static void Fails(int code, string cause, params string[] arguments)
        {
            ToolResult result = RunTorc(arguments);
            result.Errors.Trim().Split('\n').ShouldHaveSingleItem().ShouldContain(cause);
            result.ExitCode.ShouldBe(code);
        }
    }
}
