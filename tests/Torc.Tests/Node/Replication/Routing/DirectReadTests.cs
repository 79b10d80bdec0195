using Torc.Node.Cluster.Messages;
using Torc.Tests.Node.Replication.Transactions.Homes;

namespace Torc.Tests.Node.Replication.Routing;

/// <summary>
/// Tests reads from a node that is not a replica of the key (the outsider). The read is repeated if the replicas
/// differ, as they do here because the first replica (the home) misses a write.
/// </summary>
public sealed class DirectReadTests
{
    [Fact]
    public void A_repeated_read_counts_once_in_the_hit_statistics()
    {
        var cluster = new HomeCluster();
        cluster.Run(cluster.Outsider, "GET {q}").ShouldBe("$-1");
        cluster.Replica.SendPipelined("SET {q} 1");
        cluster.Loop.DropFrames(cluster.Replica.Index, cluster.Home.Index);
        cluster.AwaitReplies(cluster.Replica);
        cluster.Replica.TakeOutput().ShouldBe("+OK");
        cluster.Messages.Clear();

        cluster.Run(cluster.Outsider, "GET {q}").ShouldBe("$1 1");

        cluster.Count(PeerMessageKind.Forward).ShouldBe(2);
        LoopNode[] nodes = [cluster.Outsider, cluster.Home, cluster.Replica, cluster.LastReplica];
        nodes.Sum(static node => node.Node.Shards.Sum(static shard => shard.KeyStats.Current.Hits)).ShouldBe(1);
        nodes.Sum(static node => node.Node.Shards.Sum(static shard => shard.KeyStats.Current.Misses)).ShouldBe(1);
    }
}
