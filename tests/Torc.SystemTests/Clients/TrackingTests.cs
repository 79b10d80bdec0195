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
    public async Task The_cache_of_a_library_is_right_while_others_write_and_a_node_dies()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using var reader = new ScriptClient(["node", "node/cached_reader.js"], cluster.Nodes.Select(static node => $"{node.Port}"));

        int port = int.Parse(await reader.AskAsync("the port").WaitAsync(Wait.Patience), CultureInfo.InvariantCulture);
        cluster.Nodes.Single(node => node.Port == port).Kill();

        (await reader.AskAsync("the end").WaitAsync(Wait.Patience)).ShouldBe("ok");
    }

    [SystemFact]
    public void Another_connection_can_be_told_until_it_ends()
    {
        using TorcCluster cluster = TorcCluster.Start(1);
        using RespClient reader = cluster[0].Connect(), writer = cluster[0].Connect();
        RespClient told = cluster[0].Connect();
        string id = told.Call("CLIENT", "ID").Integer.ToString(CultureInfo.InvariantCulture);
        told.Call("SUBSCRIBE", "__redis__:invalidate").Items.Count.ShouldBe(3);
        reader.Call("HELLO", "3");
        reader.Text("CLIENT", "TRACKING", "ON", "REDIRECT", id).ShouldBe("OK");
        reader.Call("CLIENT", "GETREDIR").Integer.ToString(CultureInfo.InvariantCulture).ShouldBe(id);

        reader.Call("GET", "k");
        writer.Call("SET", "k", "v");
        RespValue message = told.ReadReply();
        (message.Kind, message.Items[0].Text, message.Items[1].Text, message.Items[2].Items.Single().Text)
            .ShouldBe((RespKind.Array, "message", "__redis__:invalidate", "k"));
        writer.Call("FLUSHALL");
        told.ReadReply().Items[2].Kind.ShouldBe(RespKind.Null);

        reader.Call("GET", "k");
        told.Dispose();
        Wait.UntilHolds(() => writer.Text("CLIENT", "LIST")!.ShouldNotContain($"id={id} "));
        writer.Call("SET", "k", "w");
        reader.ReadReply().Items[0].Text.ShouldBe("tracking-redir-broken");
        // Ask through the writer, because the reader may get another push message for the flush.
        writer.Text("CLIENT", "LIST")!.ShouldContain("flags=tR ");
        writer.Text("INFO", "clients")!.ShouldContain("tracking_clients:1\r\n");
    }
}
