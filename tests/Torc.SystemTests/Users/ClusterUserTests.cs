using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using StackExchange.Redis;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Users;

/// <summary>
/// Tests ACL users on real nodes: persistence across kills, HTTP authentication, ACL files and the audit log.
/// </summary>
public sealed class ClusterUserTests
{
    private const string Password = "hunter2";

    [SystemFact]
    public void Users_are_replicated_and_survive_a_kill_of_all_nodes()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using (RespClient admin = cluster[0].Connect())
        {
            admin.Text("ACL", "SETUSER", "root", "on", ">" + Password, "~*", "&*", "+@all").ShouldBe("OK");
            admin.Text("ACL", "SETUSER", "shop", "on", ">" + Password, "~shop:*", "&*", "+@all", "-@admin").ShouldBe("OK");
            admin.Text("ACL", "SETUSER", "default", "off").ShouldBe("OK");
        }
        cluster.KillAll();
        cluster.StartAll();

        using ConnectionMultiplexer shop = ConnectionMultiplexer.Connect(
            $"127.0.0.1:{cluster[1].Port},user=shop,password={Password},syncTimeout=20000,connectTimeout=20000");
        shop.GetDatabase().StringSet("shop:1", "apples").ShouldBeTrue();
        Should.Throw<RedisException>(() => shop.GetDatabase().StringGet("bank:1")).Message.ShouldContain("NOPERM");
        string script = $"import redis; nodes = [redis.Redis(port=port, username='root', password='{Password}', "
            + "decode_responses=True) "
            + $"for port in [{string.Join(',', cluster.Nodes.Select(static node => node.Port))}]]; "
            + "print(nodes[0].acl_getuser('shop')['keys'], [e['client-info']['user'] for r in nodes "
            + "for e in r.acl_log(100) if e['object'] == 'bank:1'], nodes[0].get('shop:1'))";
        Tool.Run(Tool.Python, "-c", script).ShouldSucceed().Output.Trim().ShouldBe("['~shop:*'] ['shop'] apples");

        using RespClient anonymous = cluster[2].Connect(), idle = cluster[2].Connect(), root = cluster[0].Connect();
        anonymous.Text("GET", "shop:1").ShouldStartWith("NOAUTH");
        idle.Text("AUTH", "shop", Password).ShouldBe("OK");
        root.Text("AUTH", "root", Password).ShouldBe("OK");
        root.Text("ACL", "DELUSER", "shop").ShouldBe("1");
        idle.IsClosedByNode().ShouldBeTrue();
    }

    [SystemFact]
    public void An_ACL_file_protects_HTTP_and_denials_appear_in_the_audit_log()
    {
        using var root = new TemporaryDirectory();
        (string users, string audit) = (root.Sub("users.acl"), root.Sub("audit.jsonl"));
        File.WriteAllText(users, $"user default off\nuser root on >{Password} ~* &* +@all\nuser prometheus on >{Password} +info\n");
        using TorcCluster cluster = TorcCluster.Start(1, $"--aclfile={users}", $"--audit-log={audit}", "--slowlog-log-slower-than=0");
        TorcNode node = cluster[0];

        Get(node, "/readyz", null).ShouldBe(HttpStatusCode.OK);
        Get(node, "/metrics", null).ShouldBe(HttpStatusCode.Unauthorized);
        Get(node, "/metrics", "prometheus:wrong").ShouldBe(HttpStatusCode.Unauthorized);
        Get(node, "/metrics", $"prometheus:{Password}").ShouldBe(HttpStatusCode.OK);
        Get(node, "/v1/ring", $"prometheus:{Password}").ShouldBe(HttpStatusCode.Forbidden);
        using RespClient client = node.Connect();
        client.Text("AUTH", "root", Password).ShouldBe("OK");
        client.Text("ACL", "SETUSER", "ada", "on", ">" + Password).ShouldBe("OK");
        client.Text("ACL", "SAVE").ShouldBe("OK");
        string slow = string.Join(' ', client.Call("SLOWLOG", "GET").Items.SelectMany(static entry => entry.Items[3].Items).Select(static word => word.Text));
        node.StopCleanly();

        slow.ShouldContain("ACL SETUSER ada on (redacted)");
        File.ReadAllText(users).ShouldContain("user ada on #");
        new[] { slow, File.ReadAllText(users), File.ReadAllText(audit), node.Process.Errors }
            .ShouldAllBe(static text => !text.Contains(Password, StringComparison.Ordinal));
        File.ReadLines(audit).Select(static line => JsonElement.Parse(line))
            .Select(static line => $"{line.GetProperty("user")} {line.GetProperty("outcome")} "
                + $"{line.GetProperty("context")} {line.GetProperty("command")}")
            .ShouldBe(["prometheus denied http info", "prometheus denied http cluster|slots",
                "root allowed toplevel acl|setuser", "root allowed toplevel acl|save",
                "root allowed toplevel slowlog|get"]);
    }

    [SystemFact]
    public void Requirepass_leaves_HTTP_open_until_http_auth_is_enabled()
    {
        using TorcCluster cluster = TorcCluster.Start(1, $"--requirepass={Password}");
        using RespClient client = cluster[0].Connect();
        Get(cluster[0], "/metrics", null).ShouldBe(HttpStatusCode.OK);

        client.Text("AUTH", Password).ShouldBe("OK");
        client.Call("CONFIG", "GET", "*").Items.ShouldAllBe(static item => item.Text != Password);
        client.Text("CONFIG", "SET", "http-auth", "yes").ShouldBe("OK");
        Get(cluster[0], "/metrics", null).ShouldBe(HttpStatusCode.Unauthorized);
        Get(cluster[0], "/metrics", $"default:{Password}").ShouldBe(HttpStatusCode.OK);
    }

    [SystemTheory]
    [InlineData("--aclfile", "none.acl", "does not exist")]
    [InlineData("--aclfile", "wrong.acl", "wrong.acl:2: Error in rule 2: Syntax error")]
    [InlineData("--audit-log", "none/audit", "cannot be written")]
    public void An_invalid_ACL_or_audit_file_is_reported_at_startup(string option, string file, string expectedError)
    {
        using var root = new TemporaryDirectory();
        File.WriteAllText(root.Sub("wrong.acl"), $"user ada on\nuser bob on {Password}\n");
        using TorcCluster cluster = TorcCluster.Prepare(1, $"{option}={root.Sub(file)}");
        cluster[0].Start();

        cluster[0].Process.WaitForExit().ShouldNotBe(0);
        cluster[0].Process.Errors.ShouldContain(expectedError);
        cluster[0].Process.Errors.ShouldNotContain(Password);
    }

    private static HttpStatusCode Get(TorcNode node, string path, string? login)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{node.Host}:{node.HttpPort}{path}");
        request.Headers.Authorization = login is null ? null : new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(login)));
        using HttpResponseMessage response = http.Send(request);
        return response.StatusCode;
    }
}
