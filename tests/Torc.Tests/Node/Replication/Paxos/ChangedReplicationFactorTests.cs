using Torc.Core.Topology;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// An update at a local level runs through Paxos with three replicas in one data center, and without it otherwise. Its
/// retry must find the first attempt although the replication factor has changed in between.
/// </summary>
public sealed class ChangedReplicationFactorTests
{
    private const int TickMs = 20;

    [Theory]
    [InlineData("LOCAL_ONE", 4)]
    [InlineData("LOCAL_QUORUM", 4)]
    [InlineData("LOCAL_QUORUM", 5)]
    public void A_retried_update_at_a_local_level_takes_effect_once(string level, int replicas)
    {
        LoopCluster cluster = NewCluster();
        string key = Enumerable.Range(0, 1_000).Select(static index => $"key{index}")
            .First(key => cluster[0].ReplicasOf(key) is [not 0, _, _]); // node 0 drives the change
        int coordinator = cluster[0].ReplicasOf(key)[0];
        int client = Enumerable.Range(1, 4).First(node => !cluster[0].ReplicasOf(key).Contains((ushort)node));
        cluster[client].Call("TORC.CONSISTENCY", "WRITE", level).ShouldBe("+OK");
        cluster.Submit(ChangeTo(replicas), elapseMs: MsUntilChanged(replicas) - TickMs);
        cluster[client].Node.View.Map!.ReplicasPerPartition.ShouldBe(3);
        cluster.Cut(coordinator, client);
        cluster[client].Call("APPEND", key, "x").ShouldBeEmpty();

        cluster.Elapse(4 * TickMs);
        cluster[client].Node.View.Map!.ReplicasPerPartition.ShouldBe(replicas);
        cluster[client].TakeOutput().ShouldBeEmpty();
        cluster.Kill(coordinator);
        cluster.Elapse(5_000);

        cluster[client].TakeOutput().ShouldBe(":1");
        cluster[0].CallAndWait("GET", key).ShouldBe("$1 x");
    }

    private static LoopCluster NewCluster() => new(5, partitions: 16, replicas: 3);

    private static OperatorRequest.Change ChangeTo(int replicas) => new(new ChangeRequest.ReplicationFactor(replicas));

    /// <summary>Rehearses the change, which takes the same time in every such cluster.</summary>
    private static int MsUntilChanged(int replicas)
    {
        LoopCluster cluster = NewCluster();
        long startMs = cluster.WallMs;
        cluster.Submit(ChangeTo(replicas), elapseMs: 0);
        while (cluster[0].Node.View.Map!.ReplicasPerPartition == 3 && cluster.WallMs - startMs < 60_000)
            cluster.Elapse(TickMs);
        return (int)(cluster.WallMs - startMs);
    }
}
