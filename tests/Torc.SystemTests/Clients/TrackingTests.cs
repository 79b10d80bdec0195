using System.Globalization;
using Torc.Protocols.Resp;
using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Clients;

/// <summary>Tests client-side caching (CLIENT TRACKING) and its invalidation messages.</summary>
public sealed class TrackingTests
{
    [SystemFact]
    public async Task A_client_side_cache_stays_correct_during_writes_and_a_node_failure()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using var reader = new ScriptClient(["node", "node/cached_reader.js"], cluster.Nodes.Select(static node => $"{node.Port}"));

        int port = int.Parse(await reader.AskAsync("the port").WaitAsync(Wait.Timeout), CultureInfo.InvariantCulture);
        cluster.Nodes.Single(node => node.Port == port).Kill();

        (await reader.AskAsync("the end").WaitAsync(Wait.Timeout)).ShouldBe("ok");
    }

    [SystemFact]
    public void Invalidations_are_redirected_to_another_connection_until_it_closes()
    {
        using TorcCluster cluster = TorcCluster.Start(1);
        using RespClient reader = cluster[0].Connect(), writer = cluster[0].Connect();
        RespClient redirectTarget = cluster[0].Connect();
        string id = redirectTarget.Call("CLIENT", "ID").Integer.ToString(CultureInfo.InvariantCulture);
        redirectTarget.Call("SUBSCRIBE", "__redis__:invalidate").Items.Count.ShouldBe(3);
        reader.Call("HELLO", "3");
        reader.Text("CLIENT", "TRACKING", "ON", "REDIRECT", id).ShouldBe("OK");
        reader.Call("CLIENT", "GETREDIR").Integer.ToString(CultureInfo.InvariantCulture).ShouldBe(id);

        reader.Call("GET", "k");
        writer.Call("SET", "k", "v");
        RespValue message = redirectTarget.ReadReply();
        (message.Kind, message.Items[0].Text, message.Items[1].Text, message.Items[2].Items.Single().Text)
            .ShouldBe((RespKind.Array, "message", "__redis__:invalidate", "k"));
        writer.Call("FLUSHALL");
        redirectTarget.ReadReply().Items[2].Kind.ShouldBe(RespKind.Null);

        reader.Call("GET", "k");
        redirectTarget.Dispose();
        Wait.UntilHolds(() => writer.Text("CLIENT", "LIST")!.ShouldNotContain($"id={id} "));
        writer.Call("SET", "k", "w");
        reader.ReadReply().Items[0].Text.ShouldBe("tracking-redir-broken");
        // Ask through the writer, because the reader may get another push message for the flush.
        writer.Text("CLIENT", "LIST")!.ShouldContain("flags=tR ");
        writer.Text("INFO", "clients")!.ShouldContain("tracking_clients:1\r\n");
    }
}
