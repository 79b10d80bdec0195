using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;

namespace Torc.Tests.Node.Cluster.Control;

/// <summary>
/// A node without the <c>partitions</c> setting takes the count from the first cluster map that it receives. First
/// nodes are the nodes that created the cluster.
/// </summary>
public sealed class PartitionAdoptionTests
{
    [Theory]
    [InlineData(256, ClusterLevel.Newest, 256)]
    [InlineData(null, ClusterLevel.ManyPartitions - 1, 256)]
    [InlineData(null, ClusterLevel.Newest, 1_024)]
    public void A_wiped_first_node_gets_its_data_back(int? setting, byte level, int expected)
    {
        var cluster = new LoopCluster(3, setting, levelMax: level) { PartitionsSetting = null };
        cluster[0].Call("SET", "k", "v").ShouldBe("+OK");

        cluster.Kill(1);
        cluster.RestartEmpty(1, losesIdentity: true);
        cluster.Elapse(3_000);

        cluster[1].Node.PartitionCount.ShouldBe(expected);
        cluster[1].Node.AllPartitions.Count(partition => cluster[1].Node.IsInSyncHere(partition)).ShouldBe(expected);
        cluster[1].LiveRecords().ShouldBe(1);
    }

    [Fact]
    public void A_wiped_first_node_with_another_count_reports_the_remedy()
    {
        var cluster = new LoopCluster(2, partitions: null) { PartitionsSetting = 256 };

        cluster.Kill(1);
        cluster.RestartEmpty(1, losesIdentity: true);
        cluster.Elapse(1_000);

        cluster[1].Node.View.IsFormed.ShouldBeFalse();
        cluster[1].Node.Control.FormationProblem.ShouldContain("start it without the partitions setting");
        HandshakeProblem(cluster, partitions: null).ShouldBeNull();
    }

    [Fact]
    public void A_wiped_first_node_that_sets_the_default_count_is_refused_with_a_reason()
    {
        var cluster = new LoopCluster(2, partitions: null);

        HandshakeProblem(cluster, cluster.Partitions).ShouldNotBeNull()
            .ShouldContain("partitions (set it on all first nodes or on none)");
    }

    /// <summary>Why node 0 refuses a link from node 1 after that node was wiped and given this setting.</summary>
    private static string? HandshakeProblem(LoopCluster cluster, int? partitions)
    {
        ControlPlane member = cluster[0].Node.Control;
        ulong digest = (cluster.Settings with { PartitionCount = partitions }).Digest();
        PeerGreeting own = member.Policy.Greet(processId: 1, member.SettingsDigest, incarnation: 1, nonce: 0);
        return member.Policy.FindProblem(own, own with { Node = 1, ClusterId = 0, SettingsDigest = digest });
    }
}
