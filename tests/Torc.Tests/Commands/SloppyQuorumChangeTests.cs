using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Commands;

/// <summary>Tests <c>TORC.CLUSTER DATABASE db SLOPPY-QUORUM</c> on a cluster with spare nodes.</summary>
public sealed class SloppyQuorumChangeTests
{
    [Theory]
    [InlineData("off", "-UNAVAILABLE")]
    [InlineData("off ON", "+OK")]
    public void Sloppy_quorums_can_be_turned_off_and_on_for_one_database(string values, string reply)
    {
        var cluster = new IndexedCluster(5);
        foreach (string value in values.Split(' '))
            Change(cluster, 0, "SLOPPY-QUORUM", value);
        Change(cluster, 0, "READ", "ONE");
        ushort[] replicas = cluster[0].ReplicasOf("k");
        cluster.Loop.Kill(replicas[1]);
        cluster.Loop.Kill(replicas[2]);

        cluster.Ask(replicas[0], "SET k v").ShouldStartWith(reply);
        cluster[replicas[0]].CallPipelined("SELECT 1", "SET k v").ShouldBe("+OK +OK");
    }

    [Fact]
    public void Backups_and_tombstone_collection_still_allow_for_the_earlier_hints()
    {
        var cluster = new IndexedCluster(5);
        for (int database = 0; database < KeyspaceSettings.UserKeyspacesMax; database++)
            Change(cluster, database, "SLOPPY-QUORUM", "off");
        ClusterMap map = cluster[4].Node.View.Map!;

        map.Keyspaces.ShouldAllBe(static database => !database.Sloppy);
        WriteCoverage.MayMissWrites(map, 0, ReplicaSet.Single(0), map.Nodes).ShouldBeTrue();
    }

    [Theory]
    [InlineData(ClusterLevel.Newest, "maybe", "-ERR SLOPPY-QUORUM must be on or off, not 'maybe'")]
    [InlineData(9, "off", "-ERR SLOPPY-QUORUM requires cluster level 10")]
    public void An_invalid_change_is_refused(byte level, string value, string error) =>
        new LoopCluster(3, levelMax: level).Ask(0, "TORC.CLUSTER", "DATABASE", "0", "SLOPPY-QUORUM", value)
            .ShouldStartWith(error);

    private static void Change(IndexedCluster cluster, int database, string option, string value)
    {
        cluster.Ask(0, $"TORC.CLUSTER DATABASE {database} {option} {value}").ShouldNotStartWith("-");
        cluster.SubmitClusterRequests(0);
        cluster.Loop.Elapse(1_000);
    }
}
