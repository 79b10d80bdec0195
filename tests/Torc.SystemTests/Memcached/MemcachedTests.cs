using System.Diagnostics;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Tls;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Memcached;

/// <summary>Tests the memcached port with real clients, and by comparison with Debian's memcached.</summary>
public sealed class MemcachedTests(MemcachedCluster shared) : IClassFixture<MemcachedCluster>
{
    private const int Requests = 2_000, DifferencesMax = 20;

    [SystemFact]
    public void Generated_requests_get_the_replies_of_memcached()
    {
        int port = FreePorts.Take();
        using Process memcached = Process.Start(Tool.Find("memcached"), ["-l", "127.0.0.1", "-p", $"{port}", "-U", "0", "-t", "1", "-u", "nobody"]);
        try
        {
            using NormalizingMemcachedClient real = new(new MemcachedClient(MemcachedClient.Connect(port))), torc = new(shared.Connect(0));
            torc.Reset();
            var requests = new RandomMemcachedRequests(seed: 21);
            // For each request: its key, and a "request -> reply" line for failure messages.
            var history = new List<(string Key, string Summary)>();
            var differences = new List<string>();
            for (int step = 0; step < Requests && differences.Count < DifferencesMax; step++)
            {
                (string key, string lines) = requests.Next();
                string expected = real.Call(key, lines), got = torc.Call(key, lines);
                history.Add((key, $"{Abbreviate(lines)} -> {Abbreviate(expected)}"));
                if (got == expected)
                    continue;
                differences.Add(
                    $"{string.Join('\n', history.Where(one => one.Key == key).TakeLast(5).Select(static one => one.Summary))}"
                    + $"\nbut request {step} got {Abbreviate(got)}");
                real.Reset();
                torc.Reset();
            }
            Assert.True(differences.Count == 0, string.Join("\n\n", differences));
        }
        finally
        {
            memcached.Kill();
            memcached.WaitForExit();
        }

        // The test runner drops a result whose message contains a NUL character.
        static string Abbreviate(string text) => text[..Math.Min(text.Length, 100)].Replace("\r\n", "|").Replace('\0', '?');
    }

    [SystemTheory]
    [InlineData("node", "node/memcached.js")]
    [InlineData(Tool.Python, "python/memcached.py")]
    public void Client_libraries_work_through_all_nodes(string interpreter, string script) =>
        Tool.Run(interpreter,
            [Path.Combine(Tool.Scripts, script), .. Enumerable.Range(0, 3).Select(node => $"{shared.PortOf(node)}")])
            .ShouldSucceed().Output.Trim().ShouldBe("ok");

    [SystemFact]
    public void The_libmemcached_tools_work()
    {
        Tool.Run("memccapable", "-t", "30", "-h", "127.0.0.1", "-p", $"{shared.PortOf(1)}").ShouldSucceed().Output
            .ShouldContain("All tests passed");
        Tool.Run("memcstat", $"--servers=127.0.0.1:{shared.PortOf(2)}").ShouldSucceed().Output.ShouldContain($"pid: {shared.Cluster[2].Process.Id}");
    }

    [SystemFact]
    public void PHP_sessions_work_with_their_default_settings() => RunPhp($"{shared.PortOf(0)}");

    [SystemFact]
    public async Task A_pipeline_far_longer_than_any_buffer_is_answered_in_order()
    {
        const int count = 5_000;
        using MemcachedClient client = shared.Connect(1);
        string value = new('v', 2_000);
        client.Call($"set piped 0 0 {value.Length}\r\n{value}").ShouldBe("STORED");
        Task sent = Task.Run(() => client.Send($"get{string.Concat(Enumerable.Repeat(" piped", count))}\r\n"
            + $"{string.Concat(Enumerable.Repeat("bogus\r\n", count))}mn\r\nquit"));
        client.ReadUntilNoOperation().ShouldBe(
            $"{string.Concat(Enumerable.Repeat($"VALUE piped 0 {value.Length}|{value}|", count))}END"
            + $"{string.Concat(Enumerable.Repeat("|ERROR", count))}");
        client.ReadLine().ShouldBeNull();
        await sent;
    }

    [SystemFact]
    public void Passwords_limits_and_persistence_also_apply_to_memcached_clients()
    {
        using var root = new TemporaryDirectory();
        int port = FreePorts.Take();
        using var node = new TorcNode(0, FreePorts.Take(TorcCluster.PortsPerNode), root.Sub("data"),
            [$"--memcached-port={port}", "--requirepass=sesame", "--segment-bytes=1mb"]);
        node.Restart();
        string stored;
        using (MemcachedClient first = LogIn(port))
            stored = first.Call("ms kept 1 F12 c\r\nv");
        node.Kill();
        node.Restart();
        using RespClient redis = node.Connect();
        redis.Text("AUTH", "sesame").ShouldBe("OK");
        using MemcachedClient client = LogIn(port);
        client.Call("mg kept c f").ShouldBe($"{stored} f12");
        client.Call("cache_memlimit 50").ShouldBe("OK");
        redis.Call("CONFIG", "GET", "maxmemory").Items[1].Text.ShouldBe($"{50 << 20}");
        RunPhp($"{port}", "default", "sesame");

        redis.Text("CONFIG", "SET", "maxclients", "2").ShouldBe("OK");
        using var third = new MemcachedClient(MemcachedClient.Connect(port));
        third.ReadLine().ShouldBe("ERROR Too many open connections");
        redis.Text("CONFIG", "SET", "timeout", "1").ShouldBe("OK");
        client.ReadLine().ShouldBeNull();
    }

    [SystemFact]
    public void TLS_and_certificate_login_also_apply_to_memcached_clients()
    {
        using var root = new TemporaryDirectory();
        using var files = new CertificateSet();
        int port = FreePorts.Take();
        string[] options = [$"--memcached-port={port}", "--storage=memory", "--tls-clients=required",
            "--tls-auth-clients=yes", "--tls-auth-clients-user=CN", $"--aclfile={root.Sub("users")}"];
        File.WriteAllLines(root.Sub("users"), ["user default off", $"user {CertificateSet.ClientName} on ~bill:* +@string"]);
        using var node = new TorcNode(0, FreePorts.Take(TorcCluster.PortsPerNode), root.Sub("data"), [.. options, .. files.NodeOptions(0)]);
        node.Restart();
        using (var plain = new MemcachedClient(MemcachedClient.Connect(port)))
        {
            plain.Send("version");
            plain.ReadLine().ShouldNotBeNull().ShouldMatch("^SERVER_ERROR .*requires TLS");
        }

        using X509Certificate2 authority = X509CertificateLoader.LoadCertificateFromFile(files.Authority),
            own = X509Certificate2.CreateFromPemFile(files.ClientCertificate, files.ClientKey);
        using var ssl = new SslStream(MemcachedClient.Connect(port));
        ssl.AuthenticateAsClient(new SslClientAuthenticationOptions
        {
            TargetHost = "db0",
            ClientCertificateContext = SslStreamCertificateContext.Create(own, null, offline: true),
            CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { authority },
                RevocationMode = X509RevocationMode.NoCheck
            },
        });
        using var client = new MemcachedClient(ssl);
        client.Call("set bill:1 3 0 1\r\nx\r\nget bill:1\r\nget other").ShouldStartWith("STORED|VALUE bill:1 3 1|x|END|CLIENT_ERROR NOPERM");
    }

    private static void RunPhp(params string[] arguments) =>
        Tool.Run("php", [Path.Combine(Tool.Scripts, "php/memcached.php"), .. arguments]).ShouldSucceed().Output.Trim()
            .ShouldBe("ok");

    private static MemcachedClient LogIn(int port)
    {
        var client = new MemcachedClient(MemcachedClient.Connect(port));
        client.Send("get kept");
        client.ReadLine().ShouldBe("CLIENT_ERROR unauthenticated");
        client.Call("set any 0 0 14\r\ndefault sesame").ShouldBe("STORED");
        return client;
    }
}
