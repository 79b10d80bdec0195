using System.Net.Sockets;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>Clients that close their sending side, and then read their replies.</summary>
public sealed class HalfClosedClientTests
{
    [SystemFact]
    public void A_popped_element_is_delivered_although_the_next_call_finds_nothing()
    {
        const int rounds = 50;
        using TorcCluster cluster = TorcCluster.Start(1);
        for (int round = 0; round < rounds; round++)
        {
            using RespClient client = cluster[0].Connect();
            client.Text("RPUSH", $"queue{round}", "job").ShouldBe("1");

            client.Append("BLPOP", $"queue{round}", "0");
            client.Append("BLPOP", $"queue{round}", "0");
            client.Flush();
            client.Socket.Shutdown(SocketShutdown.Send);

            RespClient.TextOf(client.ReadReply().Items[1]).ShouldBe("job");
            client.IsClosedByNode().ShouldBeTrue();
        }
    }
}
