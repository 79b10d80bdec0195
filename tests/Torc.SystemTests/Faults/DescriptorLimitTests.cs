using System.Net;
using System.Net.Sockets;
using System.Text;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Opens more connections than the file descriptor limit allows. Existing clients must still be served, excess clients
/// get an error, and the node recovers afterward.
/// </summary>
public sealed class DescriptorLimitTests
{
    private const int Limit = 1_024;
    private const int ConnectionCount = 2_000;

    [SystemFact]
    public void A_connection_flood_does_not_affect_existing_clients()
    {
        using TorcCluster cluster = TorcCluster.Prepare(1, "--shards=1");
        TorcNode node = cluster[0];
        node.OpenFilesMax = Limit;
        node.Restart();
        node.Process.Errors.ShouldContain("maxclients is lowered");
        using var existingClient = new PoliteClient(node);
        for (int round = 0; round < 3; round++)
        {
            Socket[] sockets = OpenConnections(node.Port);
            string[] answers = [.. sockets.Select(Ping)];
            answers.Distinct().Order().ShouldBe(["+PONG\r\n", "-ERR max number of clients reached\r\n"]);
            node.TryGet("/readyz")!.Value.Item2.ShouldContain("no more clients are accepted");
            Array.ForEach(sockets, static socket => socket.Dispose());
            Wait.UntilHolds(() => ShouldServe(node));
        }
        foreach (int port in (int[])[node.PeerPort, node.HttpPort])
        {
            Socket[] sockets = OpenConnections(port);
            ShouldServe(node);
            Wait.UntilHolds(() => node.TryGet("/readyz")!.Value.Item1.ShouldBe(HttpStatusCode.OK));
            Array.ForEach(sockets, static socket => socket.Dispose());
        }
        existingClient.Finish();
    }

    [SystemFact]
    public void A_file_limit_that_is_too_low_is_reported_at_startup()
    {
        using TorcCluster cluster = TorcCluster.Prepare(1);
        cluster[0].OpenFilesMax = 256;
        cluster[0].Start();
        cluster[0].Process.WaitForExit().ShouldBe(2);
        cluster[0].Process.Errors.Trim().Split('\n').ShouldHaveSingleItem().ShouldContain("the open file limit is 256");
    }

    private static void ShouldServe(TorcNode node)
    {
        using RespClient client = node.Connect();
        client.Text("SET", "after", "all").ShouldBe("OK");
    }

    private static Socket[] OpenConnections(int port) => [.. Enumerable.Range(0, ConnectionCount).Select(_ =>
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = (int)Wait.Timeout.TotalMilliseconds };
        socket.Connect(IPAddress.Loopback, port);
        return socket;
    })];

    /// <summary>
    /// Sends PING and returns the reply. On a rejected connection the send may fail, but the error can still be read.
    /// </summary>
    private static string Ping(Socket socket)
    {
        try
        {
            socket.Send("PING\r\n"u8);
        }
        catch (SocketException)
        {
        }
        byte[] answer = new byte[100];
        return Encoding.ASCII.GetString(answer, 0, socket.Receive(answer));
    }
}
