using System.Net;
using System.Net.Sockets;
using System.Text;
using Torc.Cli.Terminal;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.CommandLine;

/// <summary>The options that all client commands share: <c>--node</c>, <c>--db</c> and <c>--timeout</c>.</summary>
[Collection(SharedClusterTests.Name)]
public sealed class NodeOptionTests(SharedCluster shared)
{
    private TorcNode Node => shared.Cluster[0];

    [SystemTheory]
    [InlineData("cli ping", "PONG")]
    [InlineData("sql --csv VALUES(42)", "42")]
    [InlineData("keyspace --db 3", "Database 3")]
    [InlineData("bench --workload get --requests 10 --connections 1", "operations/s")]
    public void A_command_that_needs_the_Redis_port_accepts_the_HTTP_port(string command, string expected) =>
        Torc(command, Node.HttpPort).ShouldSucceed().Output.ShouldContain(expected);

    [SystemTheory]
    [InlineData("cli ping")]
    [InlineData("status")]
    [InlineData("progress")]
    public void Connecting_to_the_peer_port_suggests_the_correct_ports(string command) =>
        Torc(command, Node.PeerPort).Errors.ShouldContain("Redis port or its HTTP port");

    [SystemFact]
    public void The_HTTP_port_of_a_protected_node_requires_and_accepts_the_password()
    {
        using TorcCluster cluster = TorcCluster.Start(1, "--requirepass=s3cret", "--http-auth=yes");
        int port = cluster[0].HttpPort;

        Tool.Run("dotnet", TorcProcess.Executable, "cli", "-p", $"{port}", "-a", "s3cret", "ping")
            .ShouldSucceed().Output.ShouldBe("PONG\n");
        Torc("progress", port).Errors.ShouldContain("--password");
    }

    [SystemFact]
    public void Scan_lists_the_matching_keys_of_the_database_in_the_url()
    {
        string[] keys = [.. Enumerable.Range(0, 30).Select(static key => $"scan option:{key}")];
        using RespClient client = Node.Connect();
        client.Text("SELECT", "11").ShouldBe("OK");
        client.Text(["MSET", "other", "1", .. keys.SelectMany(static key => new[] { key, "1" })]).ShouldBe("OK");

        string listed = Tool.Run("dotnet", TorcProcess.Executable, "cli", "-u", $"redis://127.0.0.1:{Node.Port}/11",
            "--scan", "--pattern", "scan option:*", "--count", "4").ShouldSucceed().Output;

        listed.TrimEnd('\n').Split('\n').ShouldBe(keys, ignoreOrder: true);
        client.Call(["DEL", "other", .. keys]).Integer.ShouldBe(keys.Length + 1);
    }

    [SystemTheory]
    [InlineData("status")]
    [InlineData("progress")]
    [InlineData("cli ping")]
    [InlineData("cli --insecure ping")]
    public void A_silent_server_is_reported_with_the_timeout(string command)
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();

        ToolResult result = Torc(command, PortOf(silent), "--timeout=0.2");

        result.ExitCode.ShouldBeOneOf(ExitCode.Failed, ExitCode.NoConnection);
        result.Errors.ShouldContain("no response within 0.2 s");
        result.Errors.ShouldContain("--timeout");
    }

    [SystemFact]
    public async Task A_live_member_that_does_not_answer_HTTP_is_listed_as_up_without_statistics()
    {
        static string Listed(int id) => $$"""
            {"id":{{id}},"state":"down","peerAddress":"p","respAddress":"r","httpAddress":"h","dataCentre":"dc",
            "rack":"a","weight":1,"problem":"no answer in time"}
            """;
        string status = $$$"""
            {"clusterId":"1","epoch":1,"answeredBy":0,"replicationFactor":3,"partitions":8,
            "nodes":[{{{Listed(1)}}},{{{Listed(2)}}}],
            "outlook":{"members":[{"id":1,"role":"member","isUp":true},{"id":2,"role":"member","isUp":false}]}}
            """;
        using var http = new TcpListener(IPAddress.Loopback, 0);
        http.Start();
        Task served = AnswerOnce(http, status);

        string table = Torc("status", PortOf(http)).ShouldSucceed().Output;

        table.ShouldMatch("1 +up +r +p +h +dc/a");
        table.ShouldMatch("2 +down +r +p +h +dc/a");
        await served;
    }

    private static async Task AnswerOnce(TcpListener listener, string json)
    {
        using TcpClient client = await listener.AcceptTcpClientAsync();
        await client.GetStream().ReadAtLeastAsync(new byte[4096], 1);
        await client.GetStream().WriteAsync(
            Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nContent-Length: {json.Length}\r\n\r\n{json}"));
    }

    private static int PortOf(TcpListener listener) => ((IPEndPoint)listener.LocalEndpoint).Port;

    /// <summary>
    /// Runs a torc subcommand against a port. Options go last, except for <c>torc cli</c>, which would take them for
    /// arguments of the Redis command.
    /// </summary>
    private static ToolResult Torc(string command, int port, params string[] more)
    {
        string[] words = command.Split(' ');
        string[] options = [$"--node=127.0.0.1:{port}", .. more];
        string[] arguments = words[0] == "cli" ? ["cli", .. options, .. words[1..]] : [.. words, .. options];
        return Tool.Run("dotnet", [TorcProcess.Executable, .. arguments]);
    }
}
