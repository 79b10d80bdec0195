using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Hosting;
using Torc.Platform.Settings;

namespace Torc.Tests.Hosting;

public sealed class NodeConfigurationTests
{
    /// <summary>
    /// Peers cannot dial 0.0.0.0, so a member that binds to all interfaces advertises its host from the cluster map,
    /// with its current port.
    /// </summary>
    [Theory]
    [InlineData("0.0.0.0", "", "db1.example:7400")]
    [InlineData("::", "", "db1.example:7400")]
    [InlineData("0.0.0.0", "db2.example", "db2.example:7400")]
    [InlineData("10.0.0.5", "", "10.0.0.5:7400")]
    public void A_node_advertises_a_host_that_peers_can_dial(string bind, string advertise, string expected)
    {
        var given = new Dictionary<string, string> { ["bind"] = bind, ["advertise"] = advertise, ["peer-port"] = "7400" };
        SettingValues settings = SettingSources.Read(given, new Dictionary<string, string>(), null);
        ClusterMap map = Planner.Create(
            [new NodeInfo(0, "db1.example:7379", "db1.example", 6379, 8379, "dc1", "r1", 100, 1)], 8, 1,
            [new KeyspaceSettings(0, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum)], out _);

        NodeConfiguration.Member(settings, NodeConfiguration.Self(settings, 0, birth: 1), map).PeerAddress.ShouldBe(expected);
    }
}
