using Torc.Core.Topology;
using Torc.Node.Cluster.Control;

namespace Torc.Tests.Node.Cluster.Control;

public sealed class UnannouncedRemovalTests
{
    /// <summary>
    /// A node without replicas leaves in a single map. If it proposes that map itself, it is the first to learn the
    /// decision, and stops communicating after one announcement.
    /// </summary>
    [Fact]
    public void The_voters_finish_a_removal_that_only_the_removed_node_has_learned_of()
    {
        var cluster = new LoopCluster(nodes: 4, partitions: 1, shards: 1);
        int[] others = [.. cluster[0].ReplicasOf("k").Select(static node => (int)node)];
        int leaver = Enumerable.Range(0, 4).Except(others).Single();
        var request = new ClusterRequest(1, new OperatorRequest.Change(new ChangeRequest.Leave([(ushort)leaver])));
        cluster[leaver].ControlTurn((control, outbox) => control.Submit(request, cluster.Now, outbox));

        // The node closes its links when it is removed, which drops the announcement.
        cluster.Elapse(20);
        cluster[leaver].Node.View.Membership.ShouldBe(MembershipState.Removed);
        others.ShouldAllBe(node => cluster[node].Node.View.Map!.Nodes.Count == 4);
        cluster.Elapse(10_000);

        others.ShouldAllBe(node => cluster[node].Node.View.Map!.Nodes.Count == 3);
    }
}
