using Torc.Core.Maps;

namespace Torc.Tests.Node.Replication.Routing;

public sealed class LockOrderTests
{
    [Fact]
    public void Transactions_from_before_and_after_a_node_returns_do_not_deadlock()
    {
        // At this older cluster level (feature version), every transaction locks its keys before it runs.
        var cluster = new LoopCluster(3, partitions: 64, levelMax: ClusterLevel.AtomicCommits - 1);
        string[] script = ["EVAL", "return redis.call('EXISTS', KEYS[1], KEYS[2])", "2", KeyOn(0, 2), KeyOn(1, 2)];
        cluster.Kill(0);
        cluster[2].Send(script).ShouldBe("");
        cluster.Cut(2, 1);
        cluster.Cut(0, 1);
        cluster.RestartLinks(0);
        cluster.Run();
        cluster[0].Send(script).ShouldBe("");
        cluster.Elapse(100);
        cluster.Heal(2, 1);
        cluster.Run();
        cluster.Heal(0, 1);

        cluster.Elapse(300);
        cluster[0].TakeOutput().ShouldBe(":0");
        cluster[2].TakeOutput().ShouldBe(":0");

        string KeyOn(params ushort[] replicas) => Enumerable.Range(0, 1_000).Select(static number => $"k{number}")
            .First(key => cluster[0].ReplicasOf(key).Take(2).SequenceEqual(replicas));
    }
}
