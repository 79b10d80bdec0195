using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Feeds;

public sealed class FeedFlushTests
{
    [SystemFact]
    public void A_flush_needs_all_nodes_and_reports_each_covered_key_to_the_feed()
    {
        using TorcCluster cluster = TorcCluster.Start(3, "--partitions=16");
        using RespClient client = cluster[0].Connect();
        var covered = new KnownKeys("user", 600, 10);
        covered.Write(cluster[0]);
        new KnownKeys("other", 600, 10).Write(cluster[0]);
        client.Text("TORC.FEED", "CREATE", "users", "PREFIX", "user:").ShouldBe("OK");
        cluster[2].Kill();
        Wait.Until("the node to be down", () => client.Text("INFO", "cluster")!.Contains("torc_nodes_up:2"));
        client.Text("FLUSHALL")!.ShouldStartWith("UNAVAILABLE");
        cluster[2].Start();

        Wait.UntilHolds(() => client.Text("FLUSHALL").ShouldBe("OK"));

        client.Call("KEYS", "*").Items.ShouldHaveSingleItem().Text.ShouldBe("__feed__:users:0");
        Wait.UntilHolds(() => client.Call("XRANGE", "__feed__:users:0", "-", "+").Items.Select(Describe).ShouldBe(
            Enumerable.Range(0, covered.Count).Select(index => $"{covered.Key(index)} del"), ignoreOrder: true));
    }

    private static string Describe(RespValue entry) => $"{entry.Items[1]["key"]!.Text} {entry.Items[1]["event"]!.Text}";
}
