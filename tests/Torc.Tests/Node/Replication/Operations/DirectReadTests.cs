using Torc.Node.Cluster.Messages;
using Torc.Tests.Node.Replication.Homes;

namespace Torc.Tests.Node.Replication.Operations;

public sealed class DirectReadTests
{
    [Fact]
    public void A_read_counts_once_even_if_it_is_repeated()
    {
        var cluster = new HomeCluster();
        cluster.Run(cluster.Outsider, "GET {q}").ShouldBe("$-1");
        cluster.Replica.SendTogether("SET {q} 1");
        cluster.Loop.Lose(cluster.Replica.Index, cluster.Home.Index);
        cluster.AwaitReplies(cluster.Replica);
        cluster.Replica.TakeOutput().ShouldBe("+OK");
        cluster.Messages.Clear();

        cluster.Run(cluster.Outsider, "GET {q}").ShouldBe("$1 1");

        cluster.Count(PeerMessageKind.Forward).ShouldBe(2);
        LoopNode[] nodes = [cluster.Outsider, cluster.Home, cluster.Replica, cluster.LastReplica];
        nodes.Sum(static node => node.Node.Shards.Sum(static shard => shard.Keys.Now.Hits)).ShouldBe(1);
        nodes.Sum(static node => node.Node.Shards.Sum(static shard => shard.Keys.Now.Misses)).ShouldBe(1);
    }
}
