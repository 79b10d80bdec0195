using System.Net;
using System.Text;
using System.Text.Json;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Tls;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Monitoring;

/// <summary>
/// Tests who may run commands through the dashboard's HTTP routes on a real node. A guest is a caller that has not
/// logged in. The guard is the check of a request's origin, host name and address.
/// </summary>
public sealed class DashboardRouteTests : IDisposable
{
    private const string Repair = """{"command":["TORC.REPAIR","START"]}""", SlowLog = """{"command":["SLOWLOG","GET"],"onAllNodes":true}""";
    private static readonly (string, string) DashboardHeader = ("Torc-Dashboard", "1");
    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose() => _client.Dispose();

    [SystemFact]
    public void Commands_run_only_from_the_dashboard_page_and_for_an_authorized_user()
    {
        using TorcCluster cluster = TorcCluster.Start(1);
        _client.BaseAddress = new Uri($"http://127.0.0.1:{cluster[0].HttpPort}");
        using RespClient client = cluster[0].Connect();

        Post(Repair).ShouldBe((403, "Commands are accepted only from the dashboard's own page.\n"));
        Post(Repair, DashboardHeader, ("Origin", "http://other.example")).Code.ShouldBe(403);
        Post(Repair, DashboardHeader, ("Host", "rebound.example"), ("Origin", "http://rebound.example")).Text.ShouldContain("does not recognize as its own");
        Post(Repair, DashboardHeader, ("Host", "rebound.example"), Login("default:anything")).Text.ShouldContain("does not recognize as its own");
        Post(Repair, DashboardHeader, ("X-Forwarded-For", "192.0.2.1")).Text.ShouldContain("only from the node's own machine");
        using HttpResponseMessage preflight = _client.Send(new HttpRequestMessage(HttpMethod.Options, "/dashboard/run"));
        (preflight.StatusCode, preflight.Headers.Contains("Access-Control-Allow-Origin")).ShouldBe((HttpStatusCode.MethodNotAllowed, false));
        string[] invalid =
        [
            "", "null", "{", "{}", """{"command":[]}""", """{"command":["SLOWLOG",null]}""",
            """{"command":["FLUSHALL"]}""", """{"command":["SLOWLOG","RESET"]}""",
            """{"command":["TORC.CLUSTER","JOIN"],"onAllNodes":true}""",
            $$"""{"command":["SLOWLOG","GET","{{new string('1', 70_000)}}"]}"""
        ];
        invalid.ShouldAllBe(body => Post(body, DashboardHeader).Code == 400);
        client.Text("INFO", "commandstats")!.ShouldNotMatch("repair|flushall|slowlog");
        Post(Repair, DashboardHeader).ShouldBe((200, """[{"node":0,"reply":"OK"}]"""));

        // With a password set, the status stays public. The slow log needs a login, because it shows keys and values.
        client.Text("CONFIG", "SET", "requirepass", "long-password").ShouldBe("OK");
        JsonElement.Parse(cluster[0].Get("/v1/status")).GetProperty("verdict").GetProperty("headline").GetString().ShouldBe("All is well");
        (Post(SlowLog, DashboardHeader).Code, Post(SlowLog, DashboardHeader, Login("default:wrong")).Code,
            Post(SlowLog, DashboardHeader, Login("nobody:long-password")).Code).ShouldBe((401, 401, 401));
        Post(SlowLog, DashboardHeader, ("Host", "torc.example"), ("X-Forwarded-For", "192.0.2.1"),
            Login("default:long-password"))
            .Text.ShouldStartWith("""[{"node":0,"reply":[""");
        client.Text("ACL", "SETUSER", "viewer", "on", ">other-password", "+info").ShouldBe("OK");
        Post(Repair, DashboardHeader, Login("viewer:other-password")).Text.ShouldStartWith("""[{"node":0,"error":"NOPERM""");
        client.Text("CONFIG", "SET", "dashboard-commands", "off").ShouldBe("OK");
        Post(SlowLog, DashboardHeader, Login("default:long-password")).Code.ShouldBe(403);

        File.ReadAllText($"/proc/{cluster[0].Process.Id}/maps")
            .ShouldNotContain("OpenTelemetry", customMessage: "a node without a collector has loaded the library");
    }

    [SystemFact]
    public void The_data_route_applies_the_guard_the_ACL_rules_and_the_conditions()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--storage=memory", "--partitions=8");
        _client.BaseAddress = new Uri($"http://127.0.0.1:{cluster[0].HttpPort}");
        using RespClient client = cluster[0].Connect();
        client.Text("MSET", "app:1", "old", "other", "hidden").ShouldBe("OK");
        string get = Data("GET other");

        PostData(get).Code.ShouldBe(403);
        PostData(get, DashboardHeader, ("Origin", "http://other.example")).Code.ShouldBe(403);
        PostData(get, DashboardHeader, ("Host", "rebound.example")).Code.ShouldBe(403);
        client.Text("CONFIG", "SET", "dashboard-commands", "any").ShouldBe("OK");
        PostData(get, DashboardHeader, ("X-Forwarded-For", "192.0.2.1")).Text.ShouldContain("dashboard-data = any");
        string[] invalid =
        [
            "", "{}", """{"commands":[[]]}""", """{"commands":[null]}""", """{"commands":[[null]]}""",
            """{"commands":[["not base64"]]}""", """{"commands":[["UElORw=="]],"conditions":[{}]}""",
        ];
        invalid.ShouldAllBe(body => PostData(body, DashboardHeader).Code == 400);
        PostData(Data("FLUSHALL"), DashboardHeader).Text.ShouldContain("unconfirmed");
        PostData(Data("SET app:1 new", expected: "stale"), DashboardHeader).Text.ShouldContain("changed");
        client.Text("GET", "app:1").ShouldBe("old");

        // A write with a condition (an expected current value) runs in WATCH and MULTI. This user may not run MULTI, so
        // the write must fail instead of running unconditionally.
        client.Text("ACL", "SETUSER", "app", "on", ">app-password", "~app:*", "+get", "+set", "+watch").ShouldBe("OK");
        client.Text("CONFIG", "SET", "requirepass", "long-password").ShouldBe("OK");
        PostData(get, DashboardHeader).Code.ShouldBe(401);
        PostData(Data("SET app:1 new", expected: "old"), DashboardHeader, Login("app:app-password")).Text.ShouldContain("NOPERM");
        client.Text("GET", "app:1").ShouldBe("old");
        FirstReply(PostData(get, DashboardHeader, Login("app:app-password")).Text).ShouldStartWith("NOPERM");
        FirstReply(PostData(Data("SET app:1 new", "old"), DashboardHeader, Login("default:long-password")).Text).ShouldBe("OK");
        client.Text("GET", "app:1").ShouldBe("new");

        static string FirstReply(string answer) => Encoding.UTF8.GetString(
            JsonElement.Parse(answer).GetProperty("replies")[0].GetProperty("bytes").GetBytesFromBase64());

        static string Data(string command, string? expected = null)
        {
            string key = Words("app:1");
            string conditions = expected is null
                ? "null"
                : $$"""[{"key":{{key}},"command":[{{Words("GET app:1")}}],"expected":[{{Words(expected)}}]}]""";
            return $$"""{"commands":[[{{Words(command)}}]],"conditions":{{conditions}}}""";
        }

        static string Words(string text) => string.Join(
            ',', text.Split(' ').Select(static word => $"\"{Convert.ToBase64String(Encoding.UTF8.GetBytes(word))}\""));
    }

    [SystemFact]
    public void A_client_certificate_logs_its_user_in_but_a_node_certificate_does_not()
    {
        using var files = new CertificateSet();
        using var directory = new TemporaryDirectory();
        File.WriteAllLines(
            directory.Sub("users"),
            ["user default off", $"user {CertificateSet.ClientName} on +slowlog|get",
            "user db1 on >long-password +@all"]);
        using TorcCluster cluster = TorcCluster.Start(
            1, [$"--aclfile={directory.Sub("users")}", "--tls-clients=required",
                "--tls-auth-clients=yes", "--tls-http=optional", "--tls-auth-http=optional",
                "--tls-auth-clients-user=CN", .. files.NodeOptions(0)]);

        LogIn("--cert", files.ClientCertificate, "--key", files.ClientKey).ShouldBe("""{"user":"billing","isGuest":false,"may":["slowlog|get"]}""");
        LogIn("--cert", files.CertificateOf(1), "--key", files.KeyOf(1)).ShouldBe("Log in first.\n");
        LogIn("--user", "db1:long-password").ShouldContain("requires a client certificate");

        string LogIn(params string[] credentials) =>
            Tool.Run(
                "curl",
                ["-sS", "--noproxy", "*", "-X", "POST", "-H", "Torc-Dashboard: 1", "--cacert", files.Authority,
                .. credentials, $"https://127.0.0.1:{cluster[0].HttpPort}/dashboard/login"])
                .ShouldSucceed().Output;
    }

    [SystemFact]
    public void A_node_certificate_does_not_make_a_remote_guest_local()
    {
        using var files = new CertificateSet();
        using TorcCluster cluster = TorcCluster.Start(
            1, ["--tls-http=optional", "--tls-auth-http=optional", .. files.NodeOptions(0)]);
        string[] node = ["--cert", files.CertificateOf(1), "--key", files.KeyOf(1)];
        string[] client = ["--cert", files.ClientCertificate, "--key", files.ClientKey];

        AskRemotely("POST", "/dashboard/login", node).ShouldContain("dashboard-commands = any");
        AskRemotely("GET", "/v1/watch", node).ShouldContain("http-watch = any");
        AskRemotely("POST", "/dashboard/login", client).ShouldContain("\"user\":\"default\"");

        string AskRemotely(string method, string path, string[] certificate) => Tool.Run(
            "curl",
            [
                "-sS", "--noproxy", "*", "-X", method, "-H", "Torc-Dashboard: 1", "-H", "X-Forwarded-For: 192.0.2.1",
                "--cacert", files.Authority, .. certificate, $"https://127.0.0.1:{cluster[0].HttpPort}{path}",
            ]).ShouldSucceed().Output;
    }

    [SystemFact]
    public void A_forwarded_command_of_a_remote_guest_is_not_local_at_a_node_on_the_same_machine()
    {
        using TorcCluster cluster = TorcCluster.Start(2, "--storage=memory", "--partitions=8");
        _client.BaseAddress = new Uri($"http://127.0.0.1:{cluster[0].HttpPort}");
        using RespClient client = cluster[0].Connect();
        client.Text("CONFIG", "SET", "dashboard-commands", "any").ShouldBe("OK");

        Wait.UntilHolds(() => Post(SlowLog, DashboardHeader).Text.ShouldContain("""{"node":1,"reply":["""));
        string remote = Post(SlowLog, DashboardHeader, ("X-Forwarded-For", "192.0.2.1")).Text;
        remote.ShouldContain("""{"node":0,"reply":[""");
        remote.ShouldContain("Without a password, commands are accepted only from the node");
    }

    private static (string, string) Login(string login) => ("Authorization", $"Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes(login))}");

    private (int Code, string Text) Post(string body, params (string Name, string Value)[] headers) =>
        PostTo("/dashboard/run", body, headers);

    private (int Code, string Text) PostData(string body, params (string Name, string Value)[] headers) =>
        PostTo("/dashboard/data", body, headers);

    private (int Code, string Text) PostTo(string path, string body, (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, path) { Content = new StringContent(body) };
        Array.ForEach(headers, header => request.Headers.Add(header.Name, header.Value));
        using HttpResponseMessage response = _client.Send(request);
        using var text = new StreamReader(response.Content.ReadAsStream());
        return ((int)response.StatusCode, text.ReadToEnd());
    }
}
