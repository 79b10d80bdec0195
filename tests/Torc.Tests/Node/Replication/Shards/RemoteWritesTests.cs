using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Quorum;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests the measurement of a remote data center's replication lag, both in isolation and in a cluster. Even nodes are
/// one data center, and odd nodes the other.
/// </summary>
public sealed class RemoteWritesTests
{
    private static readonly SortedDictionary<ushort, long> NoHints = [];

    [Fact]
    public void The_lag_of_a_node_is_the_age_of_its_oldest_unacknowledged_write()
    {
        for (ulong seed = 0; seed < 50; seed++)
        {
            var random = new SeededRandom(seed);
            var writes = new RemoteWrites();
            var model = new List<(ulong Operation, ushort Node, long At)>();
            for (ulong now = 1; now < 400; now++)
            {
                ushort node = (ushort)random.Below(3);
                if (random.Chance(0.5))
                {
                    writes.Sent(now, node, 0, (long)now);
                    model.Add((now, node, (long)now));
                }
                else if (model.Count > 0)
                {
                    // Acknowledge mostly in order. Acknowledgments from the wrong node, and duplicates, must be
                    // ignored.
                    (ulong operation, ushort asked, long _) = model[random.Chance(0.8) ? 0 : random.Below(model.Count)];
                    writes.Answered(operation, (ushort)(asked + 1));
                    writes.Answered(operation, asked);
                    writes.Answered(operation, asked);
                    model.RemoveAll(write => write.Operation == operation);
                }
                foreach ((ushort known, long behind) in Lags(writes, (long)now))
                    behind.ShouldBe(
                        model.Where(write => write.Node == known).Select(write => (long)now - write.At)
                        .DefaultIfEmpty(0).Max(),
                        $"seed {seed}, node {known} at {now}");
            }
        }
    }

    [Fact]
    public void Tracked_writes_are_limited_in_number_and_age()
    {
        var writes = new RemoteWrites();
        for (ulong operation = 0; operation < RemoteWrites.WritesPerNodeMax + 10; operation++)
            writes.Sent(operation, 1, 0, 1_000);
        for (ulong operation = 0; operation < RemoteWrites.WritesPerNodeMax; operation++)
            writes.Answered(operation, 1);
        Lags(writes, 5_000)[1].ShouldBe(0);
        writes.Sent(1, 1, 0, 6_000);
        ClusterView view = new LoopCluster(1)[0].Node.View;
        writes.Run(view, NoHints, 6_000 + RemoteWrites.AgeMaxMicros);
        Lags(writes, 6_000 + RemoteWrites.AgeMaxMicros)[1].ShouldBe(RemoteWrites.AgeMaxMicros);
        writes.Run(view, NoHints, 6_001 + RemoteWrites.AgeMaxMicros);
        Lags(writes, 6_001 + RemoteWrites.AgeMaxMicros)[1].ShouldBe(0);
    }

    [Fact]
    public void A_map_change_drops_the_writes_of_moved_partitions_and_removed_nodes()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(3), 2, 3, [], out _);
        ClusterMap planned = ChangePlanner.Plan(map, new ChangeRequest.Join([SampleCluster.Node(9)])).FirstMap!;
        int moving = Enumerable.Range(0, 2).First(partition => planned.MoveOf(partition) is not null);
        var writes = new RemoteWrites();
        writes.Sent(1, 0, (ushort)moving, 1_000);
        writes.Sent(2, 0, (ushort)(1 - moving), 2_000);
        writes.Sent(3, 7, 0, 3_000);
        writes.OnMapChanged(planned, ChangeSteps.Begin(planned, [moving]));
        Lags(writes, 5_000).ShouldBe([KeyValuePair.Create((ushort)0, 3_000L)]);
    }

    [Fact]
    public void Tracking_writes_allocates_nothing()
    {
        var writes = new RemoteWrites();
        ulong operation = 0;
        Allocations.MinBytes(() =>
        {
            for (int time = 0; time < 1_000; time++)
            {
                writes.Sent(++operation, 1, 0, 1);
                writes.Sent(operation, 2, 0, 1);
                writes.Answered(operation, 1);
                writes.Answered(operation, 2);
            }
        }).ShouldBe(0);
    }

    [Fact]
    public void A_slow_data_center_lags_until_it_acknowledges()
    {
        var cluster = new LoopCluster(6, dataCenters: 2);
        LoopNode near = cluster[0];
        near.Call("TORC.CONSISTENCY", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        near.Call("SET", "key", "v").ShouldBe("+OK");
        Lag(near).ShouldBe(new DataCenterLag("dc1", 0, 0), "all have answered");
        foreach (int far in new[] { 1, 3, 5 })
            cluster.Cut(0, far);
        near.Call("SET", "key", "w").ShouldBe("+OK");
        cluster.Elapse(400);
        Lag(near).BehindMicros.ShouldBeInRange(380_000, 400_000);
        near.Call("SET", "key", "x").ShouldBe("+OK");
        cluster.Elapse(200);
        Lag(near).BehindMicros.ShouldBeInRange(580_000, 600_000, "the older write determines the lag");
        foreach (int far in new[] { 1, 3, 5 })
            cluster.Heal(0, far);
        cluster.Elapse(20);
        Lag(near).BehindMicros.ShouldBe(0);
    }

    [Fact]
    public void A_data_center_that_is_down_lags_from_its_first_missed_write_until_hints_are_delivered()
    {
        var cluster = new LoopCluster(8, dataCenters: 2);
        LoopNode near = cluster[cluster[0].ReplicasOf("key").First(static node => node % 2 == 0)];
        near.Call("TORC.CONSISTENCY", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        int[] far = [1, 3, 5, 7];
        foreach (int node in far)
            cluster.Kill(node);
        cluster.Elapse(500);
        Lag(near).BehindMicros.ShouldBe(0, "nothing was written since");
        near.Call("SET", "key", "v").ShouldBe("+OK");
        cluster.Elapse(1_000);
        Lag(near).BehindMicros.ShouldBeInRange(980_000, 1_000_000);
        LoopNode[] all = [.. Enumerable.Range(0, 8).Where(node => node % 2 == 0).Select(node => cluster[node])];
        all.Sum(node => Lag(node).HintBytes).ShouldBeGreaterThan(0, "a spare node keeps the write");
        foreach (int node in far)
            cluster.RestartLinks(node);
        cluster.Elapse(6_000);
        all.ShouldAllBe(node => Lag(node) == new DataCenterLag("dc1", 0, 0));
    }

    [Fact]
    public void A_single_data_center_has_no_lag()
    {
        var cluster = new LoopCluster(3);
        cluster[0].Call("SET", "key", "v").ShouldBe("+OK");
        var behind = new SortedDictionary<ushort, long>();
        cluster[0].ShardTurn(cluster[0].ShardOf("key"), shard => shard.CollectRemoteLags(behind));
        behind.ShouldBeEmpty();
        DataCenterLag.Of(cluster[0].Node.View, NoHints, NoHints).ShouldBeEmpty();
    }

    private static DataCenterLag Lag(LoopNode node)
    {
        var behind = new SortedDictionary<ushort, long>();
        var hints = new SortedDictionary<ushort, long>();
        for (int shard = 0; shard < node.Node.Shards.Count; shard++)
        {
            node.ShardTurn(shard, turn => turn.CollectRemoteLags(behind));
            foreach ((ushort target, long bytes) in node.Node.Shards[shard].HintBytes)
                hints[target] = hints.GetValueOrDefault(target) + bytes;
        }
        return DataCenterLag.Of(node.Node.View, behind, hints).ShouldHaveSingleItem();
    }

    private static SortedDictionary<ushort, long> Lags(RemoteWrites writes, long nowMicros)
    {
        var lags = new SortedDictionary<ushort, long>();
        writes.CollectLags(lags, nowMicros);
        return lags;
    }
}
