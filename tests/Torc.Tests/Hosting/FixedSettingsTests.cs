using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Hosting;
using Torc.Platform.Data;
using Torc.Platform.Settings;

namespace Torc.Tests.Hosting;

public sealed class FixedSettingsTests
{
    private static readonly Dictionary<string, string> None = [];

    private static readonly Identity Directory = new()
    {
        Birth = 1,
        IncarnationSeed = 1,
        StartCounter = 1,
        ShardCount = 2,
        SegmentBytes = 4 << 20,
        FirstNodes = "",
        Map = default,
    };

    [Fact]
    public void Stored_settings_take_precedence_and_each_conflicting_option_is_reported()
    {
        SettingValues settings = SettingSources.Read(
            new Dictionary<string, string>
            {
                ["replication-factor"] = "3",
                ["read-consistency"] = "one",
                ["write-consistency"] = "quorum",
                ["sloppy-quorum"] = "off",
                ["partitions"] = "64",
                ["rack"] = "r9",
                ["weight"] = "200",
                ["shards"] = "4",
            }, None, null);
        Dictionary<Setting, object> effective = FixedSettings.Effective(Directory, Map(), 0);
        FixedSettings.Differences(settings, effective).ShouldBe(
        [
            "partitions is 8, not 64 (option --partitions): it was fixed when the cluster was created",
            "rack is r1, not r9 (option --rack): it was stored when the node joined; to change it, restart with "
                + "move-on-rack-change = on",
            "read-consistency is quorum, not one (option --read-consistency): the cluster has stored its own value "
                + "since it was created; change it with 'torc database', or for one connection with TORC.CONSISTENCY",
            "replication-factor is 1, not 3 (option --replication-factor): the cluster has stored its own value "
                + "since it was created; change it with 'torc replicas'",
            "sloppy-quorum is on, not off (option --sloppy-quorum): the cluster has stored its own value since it was "
                + "created; change it with 'torc database'",
            "weight is 100, not 200 (option --weight): the cluster has stored the weight since the node joined; change it with 'torc weight'",
        ]);
        IReadOnlyDictionary<string, string> shown = NodeConfiguration.ConfigValues(settings, 16379, effective);
        (shown["partitions"], shown["read-consistency"], shown["segment-bytes"], shown["maxclients"]).ShouldBe(("8", "quorum", "4194304", "10000"));
    }

    [Fact]
    public void Settings_that_the_user_did_not_specify_are_not_reported() =>
        FixedSettings.Differences(
            SettingSources.Read(new Dictionary<string, string> { ["shards"] = "0" }, None, null),
            FixedSettings.Effective(Directory, Map(), 0)).ShouldBeEmpty();

    [Fact]
    public void A_pending_move_to_another_rack_is_reported()
    {
        var options = new Dictionary<string, string> { ["rack"] = "r9", ["move-on-rack-change"] = "on" };

        FixedSettings.Differences(SettingSources.Read(options, None, null), FixedSettings.Effective(Directory, Map(), 0))
            .ShouldHaveSingleItem().ShouldStartWith("rack is r1, not r9 (option --rack): the node will move");
    }

    private static ClusterMap Map() => Planner.Create(
        [new NodeInfo(0, "127.0.0.1:7379", "127.0.0.1", 6379, 8379, "dc1", "r1", 100, 1)], 8, 1,
        [new KeyspaceSettings(0, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum)], out _);
}
