using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Node;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Node.Cluster.Control;

public sealed class RetiredDataCenterTests
{
    /// <summary>The odd nodes are in dc1. Their write never reaches dc0, and background repair is too rare.</summary>
    [Theory]
    [InlineData(2, "dc0:1,dc1:1", "dc0:1")]
    [InlineData(6, "dc0:3,dc1:1", "dc0:3")]
    [InlineData(6, "dc0:3,dc1:3", "dc0:3")]
    [InlineData(6, "dc0:1,dc1:3", "dc0:3")]
    public void Its_local_writes_are_copied_before_its_replicas_are_dropped(int nodes, string before, string after)
    {
        var options = new NodeOptions { RepairIntervalMs = 1_000_000 };
        var cluster = new LoopCluster(
            nodes, partitions: 1, shards: 1, dataCenters: 2, sloppy: false, options: options, factor: Parse(before));
        cluster.Elapse(1_000);
        int writer = cluster[0].ReplicasOf("k").First(static node => node % 2 == 1);
        int[] remaining = [.. Enumerable.Range(0, nodes).Where(static node => node % 2 == 0)];
        Array.ForEach(remaining, node => cluster.Cut(writer, node));
        cluster[writer].CallPipelined("TORC.CONSISTENCY WRITE LOCAL_QUORUM", "SET k v").ShouldBe("+OK +OK");
        Array.ForEach(remaining, node => cluster.DropFrames(writer, node));
        Array.ForEach(remaining, node => cluster.Heal(writer, node));

        ChangeReplicas(cluster, after);

        cluster[0].ReplicasOf("k").Select(static node => (int)node).ShouldBe(remaining, ignoreOrder: true);
        cluster[0].CallAndWait("GET", "k").ShouldBe("$1 v");
    }

    [Fact]
    public void While_it_is_down_the_other_replicas_can_still_get_back_in_sync()
    {
        const int Partitions = 32, Last = Partitions - 1, RetiringNode = 3;
        var cluster = new LoopCluster(
            4, Partitions, shards: 1, dataCenters: 4, factor: Parse("dc0:1,dc1:1,dc2:1,dc3:1"));
        cluster.Kill(RetiringNode);
        cluster.Elapse(10_000);
        ChangeReplicas(cluster, "dc0:1,dc1:1,dc2:1");

        cluster[0].ShardTurn(0, static shard => shard.SetInSync(Last, false));
        cluster.Elapse(2_000);

        cluster[0].Node.IsInSyncHere(Last).ShouldBeTrue();
        cluster[0].Node.IsBehindHere(Last).ShouldBeTrue();
        cluster.RestartLinks(RetiringNode);
        cluster.Elapse(30_000);
        cluster[0].Node.View.Map!.ReplicasOf(Last).Length.ShouldBe(3);
    }

    private static void ChangeReplicas(LoopCluster cluster, string factor) =>
        cluster.Submit(new OperatorRequest.Change(new ChangeRequest.ReplicationFactor(Parse(factor))), 10_000);

    private static ReplicationFactor Parse(string text)
    {
        ReplicationFactor.TryParse(text, out ReplicationFactor? factor, out string problem).ShouldBeTrue(problem);
        return factor;
    }
}
