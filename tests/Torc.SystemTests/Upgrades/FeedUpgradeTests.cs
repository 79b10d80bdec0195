using Torc.Core.Maps;
using Torc.Protocols.Resp;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Upgrades;

/// <summary>
/// Change feeds become available when an upgrade completes, and their consumer groups survive a later rolling restart.
/// </summary>
public sealed class FeedUpgradeTests
{
    private const string Stream = "__feed__:counts:0";
    private const int WritesPerStep = 5;

    private static readonly string[] Create = "TORC.FEED CREATE counts PREFIX count VALUES new SNAPSHOT".Split(' ');

    private readonly List<string> _received = [];
    private int _count;

    [SystemFact]
    [Trait(Nightly.Trait, Nightly.Upgrades)]
    public void A_group_gets_every_change_once_while_the_nodes_are_replaced_one_at_a_time()
    {
        using TorcCluster cluster = TorcCluster.Prepare(3, "--shards=1", "--partitions=16");
        Array.ForEach(cluster.Nodes, static node => node.Released = ReleasedBuild.Third);
        cluster.StartAll();
        Call(cluster[0], "SET", "count", "0").Text.ShouldBe("OK");
        foreach (TorcNode node in cluster.Nodes)
        {
            if (node != cluster[0])
                Call(cluster[0], Create).Text.ShouldContain($"level {ClusterLevel.Feeds}");
            node.StopCleanly();
            node.Released = null;
            node.Restart();
        }
        Wait.Until("the newest level", () => cluster.Nodes.All(static node => node.Level == ClusterLevel.Newest));
        Call(cluster[0], Create).Text.ShouldBe("OK");
        Call(cluster[0], "XGROUP", "CREATE", Stream, "sync", "0").Text.ShouldBe("OK");
        Consume(cluster[0]);
        Wait.UntilHolds(() => Call(cluster[0], "TORC.FEED", "INFO", "counts")["state"]!.Text.ShouldBe("active"));

        for (int index = 0; index < cluster.Nodes.Length; index++)
        {
            TorcNode other = cluster[(index + 1) % cluster.Nodes.Length];
            Write(cluster[index]);
            cluster[index].StopCleanly();
            Write(other);
            Consume(other);
            cluster[index].Restart();
        }

        _received.ShouldBe(Enumerable.Range(0, _count + 1).Select(static value => $"{value}"));
        Call(cluster[2], "XPENDING", Stream, "sync").Items[0].Integer.ShouldBe(_received.Count);
        Call(cluster[2], "XLEN", Stream).Integer.ShouldBe(_received.Count);
    }

    private static RespValue Call(TorcNode node, params string[] command)
    {
        using RespClient client = node.Connect();
        return client.Call(command);
    }

    private void Write(TorcNode node)
    {
        for (int write = 0; write < WritesPerStep; write++)
        {
            RespValue reply = Call(node, "INCR", "count");
            reply.Integer.ShouldBe(++_count, reply.Text);
        }
    }

    private void Consume(TorcNode node) => Wait.Until($"the change to {_count}", () =>
    {
        RespValue reply = Call(node, "XREADGROUP", "GROUP", "sync", "worker", "STREAMS", Stream, ">");
        reply.IsError.ShouldBeFalse(reply.Text);
        if (!reply.IsNull)
            _received.AddRange(reply.Items[0].Items[1].Items.Select(static entry => entry.Items[1]["new"]!.Text));
        return _received.Count > _count;
    });
}
