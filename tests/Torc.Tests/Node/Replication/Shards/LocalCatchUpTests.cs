using Torc.Core.Maps;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests catching up from the local data center alone. Nodes 0, 2 and 4 are the surviving data center, and lose disks
/// while the other one is down.
/// </summary>
public sealed class LocalCatchUpTests
{
    private const int Keys = 20;
    private static readonly int[] Far = [1, 3, 5];
    private readonly HashSet<int> _down = [];
    private LoopCluster _cluster = null!;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_replica_that_lost_its_data_serves_the_local_levels(bool isWiped)
    {
        Start();
        Kill(Far);
        LoseData(isWiped, 0);
        Kill(2);

        ShouldServeLocally(0);
        ShouldServeLocally(4);
        _cluster[0].Call("GET", "count").ShouldBe("$1 2");
    }

    [Fact]
    public void Every_replica_of_the_data_center_can_lose_its_data_in_turn()
    {
        Start();
        Kill(Far);
        foreach (int node in (int[])[0, 2, 4])
            LoseData(isWiped: false, node);

        ShouldServeLocally(0);
    }

    [Fact]
    public void A_locally_caught_up_replica_takes_part_in_active_active_updates()
    {
        var hosted = new IndexedCluster(6, partitions: 2, shards: 1, dataCenters: 2);
        _cluster = hosted.Loop;
        hosted.Await(0, _cluster[0].Call("TORC.CLUSTER", "POLICY", "0", "active-active")).ShouldBe("+OK");
        _cluster[0].CallAndWait("HINCRBY", "hash", "count", "1").ShouldBe(":1");
        Kill(Far);
        LoseData(isWiped: true, 0);
        Kill(2);

        foreach ((int node, string count) in new[] { (0, ":2"), (4, ":3") })
        {
            SetLevel(node, "LOCAL_QUORUM");
            _cluster[node].CallAndWait("HINCRBY", "hash", "count", "1").ShouldBe(count);
        }
    }

    [Fact]
    public void A_replica_counts_toward_a_global_quorum_only_after_a_full_catch_up()
    {
        Start();
        Kill(2, 4);
        _cluster[0].Call("SET", "global", "1").ShouldBe("+OK");
        Kill([0, .. Far]);
        Revive(2, 4);
        LoseData(isWiped: false, 0);
        LoseData(isWiped: false, 1); // four replicas are up now, and none has the write
        ShouldServeLocally(0);

        Enumerable.Range(0, _cluster.Partitions).Where(_cluster[0].Node.IsInSyncHere).ShouldBeEmpty();
        foreach (int node in (int[])[0, 2])
        {
            SetLevel(node, "QUORUM");
            _cluster[node].Call("GET", "global").ShouldStartWith("-UNAVAILABLE");
        }
        Kill(2);
        SetLevel(4, "TWO");
        _cluster[4].Call("GET", "key1").ShouldStartWith("-UNAVAILABLE");
        _cluster[4].Call("SET", "key1", "x").ShouldStartWith("-UNAVAILABLE");

        Revive(2, 3, 5);
        Enumerable.Range(0, _cluster.Partitions).All(_cluster[0].Node.IsInSyncHere).ShouldBeTrue();
        SetLevel(0, "LOCAL_ONE");
        _cluster[0].Call("GET", "global").ShouldBe("$1 1");
    }

    [Fact]
    public void Two_replicas_that_lose_their_data_together_wait_for_the_other_data_center()
    {
        Start();
        Kill(Far);
        LoseData(isWiped: false, 0, 2);

        SetLevel(4, "LOCAL_QUORUM");
        _cluster[4].Call("GET", "key1").ShouldStartWith("-UNAVAILABLE");
    }

    [Fact]
    public void An_older_cluster_has_no_local_catch_up()
    {
        Start(ClusterLevel.LocalCatchUp - 1);
        Kill(Far);
        LoseData(isWiped: false, 0);
        Kill(2);

        SetLevel(4, "LOCAL_QUORUM");
        _cluster[4].Call("GET", "key1").ShouldStartWith("-UNAVAILABLE");
    }

    private void Start(byte level = ClusterLevel.Newest)
    {
        _cluster = new LoopCluster(nodes: 6, dataCenters: 2, levelMax: level);
        for (int key = 0; key < Keys; key++)
            _cluster[0].Call("SET", $"key{key}", "old").ShouldBe("+OK");
    }

    private void SetLevel(int node, string level) =>
        _cluster[node].Call("TORC.CONSISTENCY", "READ", level, "WRITE", level).ShouldBe("+OK");

    private void ShouldServeLocally(int node)
    {
        SetLevel(node, "LOCAL_QUORUM");
        for (int key = 0; key < Keys; key++)
        {
            _cluster[node].Call("GET", $"key{key}").ShouldBe("$3 old");
            _cluster[node].Call("SET", $"new{key}", "new").ShouldBe("+OK");
            _cluster[node].Call("DEL", $"new{key}").ShouldBe(":1");
        }
        _cluster[node].Call("INCR", "count").ShouldStartWith(":");
        _cluster[node].Call("KEYS", "key*").ShouldStartWith($"*{Keys} ");
        _cluster[node].Call("DBSIZE").ShouldBe($":{Keys + 1}");
    }

    private void Kill(params int[] nodes)
    {
        _down.UnionWith(nodes);
        Array.ForEach(nodes, _cluster.Kill);
        _cluster.Elapse(500);
    }

    private void Revive(params int[] nodes) => Restart(nodes, _cluster.RestartLinks);

    private void LoseData(bool isWiped, params int[] nodes)
    {
        Kill(nodes);
        Restart(nodes, node => _cluster.RestartEmpty(node, isWiped));
    }

    /// <summary>A restart links a node with all others, so the links to those that are down are cut first.</summary>
    private void Restart(int[] nodes, Action<int> restart)
    {
        foreach (int node in nodes)
        {
            _down.Remove(node);
            foreach (int other in _down)
                _cluster.Cut(other, node);
            restart(node);
            foreach (int other in _down)
            {
                _cluster.Kill(other);
                _cluster.Heal(other, node);
            }
        }
        _cluster.Elapse(5_000);
    }
}
