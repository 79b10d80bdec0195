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
    private const int Visitors = 2_000;

    [SystemFact]
    public void Too_many_connections_at_once_take_nothing_from_those_that_were_there()
    {
        using TorcCluster cluster = TorcCluster.Prepare(1, "--shards=1");
        TorcNode node = cluster[0];
        node.OpenFilesMax = Limit;
        node.Restart();
        node.Process.Errors.ShouldContain("maxclients is lowered");
        using var polite = new PoliteClient(node);
        for (int round = 0; round < 3; round++)
        {
            Socket[] visitors = Visit(node.Port);
            string[] answers = [.. visitors.Select(Ask)];
            answers.Distinct().Order().ShouldBe(["+PONG\r\n", "-ERR max number of clients reached\r\n"]);
            node.TryGet("/readyz")!.Value.Item2.ShouldContain("no more clients are accepted");
            Array.ForEach(visitors, static visitor => visitor.Dispose());
            Wait.UntilHolds(() => ShouldServe(node));
        }
        foreach (int port in (int[])[node.PeerPort, node.HttpPort])
        {
            Socket[] visitors = Visit(port);
            ShouldServe(node);
            Wait.UntilHolds(() => node.TryGet("/readyz")!.Value.Item1.ShouldBe(HttpStatusCode.OK));
            Array.ForEach(visitors, static visitor => visitor.Dispose());
        }
        polite.Finish();
    }

    [SystemFact]
    public void A_limit_that_is_too_low_for_a_node_is_told_at_once()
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

    private static Socket[] Visit(int port) => [.. Enumerable.Range(0, Visitors).Select(_ =>
    {
        var visitor = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = (int)Wait.Patience.TotalMilliseconds };
        visitor.Connect(IPAddress.Loopback, port);
        return visitor;
    })];

    /// <summary>
    /// Sends PING and returns the reply. On a rejected connection the send may fail, but the error can still be read.
    /// </summary>
    private static string Ask(Socket visitor)
    {
        try
        {
            visitor.Send("PING\r\n"u8);
        }
        catch (SocketException)
        {
        }
        byte[] answer = new byte[100];
        return Encoding.ASCII.GetString(answer, 0, visitor.Receive(answer));
    }
}
