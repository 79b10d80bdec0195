using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Upgrades;

/// <summary>Nodes with default settings work in a cluster that has the older default of 256 partitions.</summary>
public sealed class DefaultPartitionsTests
{
    [SystemFact]
    [Trait(Nightly.Trait, Nightly.Slow)]
    public void A_cluster_forms_with_a_node_of_an_older_release_and_readmits_a_wiped_node()
    {
        using TorcCluster cluster = TorcCluster.Prepare(2, "--storage=memory");
        cluster[0].Released = ReleasedBuild.Third;
        cluster.StartAll();
        var keys = new KnownKeys("key", 100, 10);
        keys.Write(cluster[0]);

        cluster[1].Kill();
        cluster[1].Restart();

        Wait.UntilHolds(() => keys.Check(cluster[1]));
        using RespClient client = cluster[1].Connect();
        client.Call("CONFIG", "GET", "partitions").Items[1].Text.ShouldBe("256");
    }
}
