using Torc.Cli.Client;

namespace Torc.Tests.Cli.Client;

/// <summary>
/// Tests the CLI's connection and topology change commands against a fake node that sends one scripted reply per
/// request.
/// </summary>
public sealed class ClusterChangeTests
{
    [Fact]
    public async Task The_outcome_is_reported_as_unknown_if_the_node_dies_before_the_decision()
    {
        var server = new ScriptedServer(["+PONG\r\n", ":1\r\n", "*2\r\n$8\r\ndeciding\r\n$0\r\n\r\n"]);
        using NodeConnection node = NodeConnection.Open($"{server.Address}", NodeAccess.Plaintext);
        IOException error = await Should.ThrowAsync<IOException>(new ClusterChange(node, CancellationToken.None).Cancel());
        error.Message.ShouldStartWith("the node closed the connection. The change may have been accepted");
        error.Message.ShouldContain("torc progress");
        await server.Served;
    }

    [Theory]
    [InlineData("HTTP/1.1 400 Bad Request\r\n\r\n")]
    [InlineData("")]
    public async Task A_server_that_does_not_speak_RESP_is_reported(string answer)
    {
        var server = new ScriptedServer([answer]);
        Should.Throw<IOException>(() => NodeConnection.Open($"{server.Address}",
            NodeAccess.Plaintext)).Message.ShouldStartWith(
                $"the server at {server.Address} does not speak the Redis protocol");
        await server.Served;
    }

    [Fact]
    public async Task A_redirection_from_the_port_for_cluster_clients_is_explained()
    {
        var server = new ScriptedServer(["+PONG\r\n", "-MOVED 866 127.0.0.1:1\r\n"]);
        using NodeConnection node = NodeConnection.Open($"{server.Address}", NodeAccess.Plaintext);
        Should.Throw<RefusedException>(() => node.Call("GET", "hello"))
            .Message.ShouldStartWith($"{server.Address} is the port for cluster clients");
        await server.Served;
    }

    /// <summary>The client looks up the node's RESP address through the HTTP API.</summary>
    [Fact]
    public async Task Connecting_to_the_HTTP_address_of_a_node_also_works()
    {
        var clients = new ScriptedServer(["+PONG\r\n"]);
        string node = $$"""{"id":0,"state":"up","peerAddress":"a:1","respAddress":"0.0.0.0:{{clients.Address.Port}}","httpAddress":"a:2","dataCentre":"","rack":"","weight":1}""";
        var http = new ScriptedServer(
            ["HTTP/1.1 400 Bad Request\r\n\r\n"],
            [$"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: {node.Length}\r\n\r\n{node}"]);
        using NodeConnection connection = NodeConnection.Open($"{http.Address}", NodeAccess.Plaintext);
        await clients.Served;
        await http.Served;
    }
}
