using Torc.Core.Maps;
using Torc.Platform.Data;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Faults;

/// <summary>
/// Starts a node on different ports with an existing data directory, as after a move to another host or a restore.
/// </summary>
public sealed class MovedNodeTests
{
    [SystemFact]
    public void A_single_node_restarts_at_a_new_address_and_records_it_in_the_cluster_map()
    {
        using var root = new TemporaryDirectory();
        using TorcNode before = new(0, FreePorts.Take(TorcCluster.PortsPerNode), root.Sub("data"), ["--segment-bytes=1mb", "--shards=1"]);
        before.Restart();
        using (RespClient client = before.Connect())
            client.Text("SET", "k", "v").ShouldBe("OK");
        before.StopCleanly();

        using TorcNode after = new(0, FreePorts.Take(TorcCluster.PortsPerNode), root.Sub("data"), ["--advertise=localhost"]);
        after.Restart();
        using RespClient other = after.Connect();
        other.Text("GET", "k").ShouldBe("v");
        other.Text("SET", "k", "w").ShouldBe("OK");
        Wait.UntilHolds(() => SavedAddress(after, 0).ShouldBe($"localhost:{after.PeerPort}"));
    }

    [SystemFact]
    public void A_member_restarts_at_a_new_address_and_its_peers_learn_that_address()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        var keys = new KnownKeys("moved", 200, 100);
        keys.Write(cluster[0]);
        cluster[2].StopCleanly();
        var missed = new KnownKeys("meanwhile", 200, 100);
        missed.Write(cluster[0]);

        // The original options are not needed, because the data directory has the cluster's configuration.
        using TorcNode moved = new(2, FreePorts.Take(TorcCluster.PortsPerNode), cluster[2].Directory, []);
        moved.Restart();
        foreach (TorcNode node in new[] { cluster[0], cluster[1], moved })
            Wait.UntilHolds(() => SavedAddress(node, 2).ShouldBe($"127.0.0.1:{moved.PeerPort}"));
        cluster[1].Kill();
        cluster[0].Kill();
        // Node 0 can find the moved node only through its saved map, and is ready once the two form a quorum.
        cluster[0].Restart();
        keys.Check(moved);
        missed.Check(moved);
    }

    /// <summary>Returns a node's peer address according to the cluster map in the holder's data directory.</summary>
    private static string SavedAddress(TorcNode holder, int nodeId)
    {
        Identity.TryDecode(File.ReadAllBytes(Path.Combine(holder.Directory, IdentityFile.FileName)),
            out Identity? identity, out string problem).ShouldBeTrue(problem);
        ClusterMap.TryDecode(identity!.Map.Span, out ClusterMap? map).ShouldBeTrue();
        return map!.NodeOf((ushort)nodeId)!.PeerAddress;
    }
}
