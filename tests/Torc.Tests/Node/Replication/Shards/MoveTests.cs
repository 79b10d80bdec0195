using System.Globalization;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Node;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests requests while partitions move from their current replica set to a new one. A newcomer is a node that is only
/// in the new set. Each test installs a cluster map as if the voters had decided it, and the nodes then drive the
/// change themselves.
/// </summary>
public class MoveTests
{
    private const int Nodes = 5;
    private const int Keys = 60;

    [Fact]
    public void A_move_transfers_all_rows()
    {
        var cluster = new LoopCluster(Nodes);
        Fill(cluster, "before");
        ClusterMap map = PlanMoves(cluster);
        Dictionary<int, ushort[]> goals = Moving(map).ToDictionary(partition => partition, partition => map.MoveOf(partition)!.Replicas.ToArray());
        Fill(cluster, "while moving", from: Keys);
        AwaitEnd(cluster);
        foreach ((int partition, ushort[] goal) in goals)
            cluster[0].Node.View.Map!.ReplicasOf(partition).ToArray().ShouldBe(goal);
        ReadAll(cluster, 2 * Keys);
        cluster[1].CallAndWait("DBSIZE").ShouldBe(":120");
    }

    [Fact]
    public void Former_replicas_drop_their_data_when_the_change_ends()
    {
        var cluster = new LoopCluster(Nodes);
        Fill(cluster, "before");
        PlanMoves(cluster);
        AwaitEnd(cluster);
        cluster.Elapse(1_000);
        ClusterMap map = cluster[0].Node.View.Map!;
        for (int node = 0; node < Nodes; node++)
        {
            for (ushort partition = 0; partition < map.PartitionCount; partition++)
            {
                bool isHeld = cluster[node].Node.Shards[cluster[node].Node.ShardOf(partition)].Store.Counts(0, partition).Records > 0;
                isHeld.ShouldBe(map.IsReplica(partition, (ushort)node), $"node {node}, partition {partition}");
            }
        }
        cluster.Events.ShouldContain(nodeEvent => nodeEvent.Kind == NodeEventKind.PartitionDropped);
        ReadAll(cluster, Keys);
    }

    [Fact]
    public void A_write_waits_for_a_majority_of_both_sets()
    {
        var cluster = new LoopCluster(Nodes);
        (ClusterMap map, string key) = BeginMoveToTwoNewcomers(cluster);
        ushort[] current = map.ReplicasOf(PartitionOf(map, key)).ToArray();
        ushort[] added = [.. map.MoveTargetsOf(PartitionOf(map, key)).ToArray().Except(current)];
        added.Length.ShouldBe(2);
        foreach (ushort node in added)
            cluster.Cut(current[0], node);
        cluster[current[0]].Call("SET", key, "new").ShouldBe("", "only one replica of the new set has the write");
        cluster.Heal(current[0], added[0]);
        cluster.Run();
        cluster[current[0]].TakeOutput().ShouldBe("+OK");
    }

    [Fact]
    public void A_command_that_was_queued_while_its_partition_moved_away_is_rerouted()
    {
        var cluster = new LoopCluster(Nodes);
        (ClusterMap map, string key) = BeginMoveToTwoNewcomers(cluster);
        ushort[] current = map.ReplicasOf(PartitionOf(map, key)).ToArray();
        ushort coordinator = current[0];
        for (int other = 0; other < Nodes; other++)
        {
            if (other != coordinator)
                cluster.Cut(coordinator, other);
        }
        cluster[coordinator].Call("INCR", key).ShouldBe("", "it waits for the other replicas");
        cluster[coordinator].Call("INCR", key).ShouldBe("", "it waits for the first INCR");
        ClusterMap moved = ChangeSteps.Complete(map, [PartitionOf(map, key)]);
        moved.IsMember(PartitionOf(map, key), coordinator).ShouldBeFalse();
        for (int node = 0; node < Nodes; node++)
            Adopt(cluster, node, moved);
        for (int other = 0; other < Nodes; other++)
        {
            if (other != coordinator)
                cluster.Heal(coordinator, other);
        }
        cluster.Run();
        cluster[coordinator].TakeOutput().ShouldBeEmpty("the new replicas may soon report that they are in sync");
        cluster.Elapse(1_000);
        cluster[coordinator].TakeOutput().Split("-UNAVAILABLE").Length.ShouldBe(3, "they have copied nothing");
    }

    [Fact]
    public void A_read_repairs_newcomers_so_that_the_new_set_alone_gives_the_same_answer()
    {
        var cluster = new LoopCluster(Nodes);
        Fill(cluster, "before");
        (ClusterMap map, string key) = BeginMoveToTwoNewcomers(cluster);
        int partition = PartitionOf(map, key);
        ushort[] current = map.ReplicasOf(partition).ToArray(), next = map.MoveTargetsOf(partition).ToArray();
        ushort stays = current.Intersect(next).Single();
        // Kill the node that is in both sets, so that the new set's majority is the two newcomers, which have copied
        // nothing yet.
        ushort coordinator = current.First(node => node != stays);
        cluster.Kill(stays);
        CallAndWait(cluster, coordinator, "GET", key).ShouldBe("$6 before");
    }

    [Fact]
    public void A_coordinator_with_a_stale_map_is_refused_and_retries_with_the_new_map()
    {
        var cluster = new LoopCluster(Nodes);
        Fill(cluster, "before");
        ClusterMap map = PlanMoves(cluster);
        int[] moving = Moving(map);
        string key = KeyIn(map, moving[0]);
        ushort[] current = map.ReplicasOf(moving[0]).ToArray();
        ClusterMap pending = ChangeSteps.Begin(map, moving);
        ushort coordinator = current[0];
        Adopt(cluster, current[1], pending);
        Adopt(cluster, current[2], pending);
        cluster[coordinator].Node.View.Map!.Epoch.ShouldBeLessThan(pending.Epoch);
        cluster[coordinator].Call("SET", key, "after").ShouldBe("+OK");
        cluster[coordinator].Node.View.Map!.Epoch.ShouldBe(pending.Epoch);
        cluster.Events.ShouldContain(nodeEvent => nodeEvent.Kind == NodeEventKind.StaleRefused);
        foreach (ushort node in pending.MoveTargetsOf(moving[0]))
            cluster[node].Node.View.Map!.Epoch.ShouldBe(pending.Epoch);
    }

    [Fact]
    public void A_replica_with_a_stale_map_fetches_the_new_one_before_it_acts()
    {
        var cluster = new LoopCluster(Nodes);
        ClusterMap map = PlanMoves(cluster);
        int[] moving = Moving(map);
        string key = KeyIn(map, moving[0]);
        ClusterMap pending = ChangeSteps.Begin(map, moving);
        ushort coordinator = pending.ReplicasOf(moving[0])[0];
        Adopt(cluster, coordinator, pending);
        cluster[coordinator].CallAndWait("SET", key, "value").ShouldBe("+OK");
        foreach (ushort node in pending.MembersOf(moving[0]))
            cluster[node].Node.View.Map!.Epoch.ShouldBe(pending.Epoch);
    }

    [Fact]
    public void A_newcomer_that_restarts_empty_copies_the_partition_again()
    {
        var cluster = new LoopCluster(Nodes);
        Fill(cluster, "before");
        (ClusterMap map, _) = BeginMoveToTwoNewcomers(cluster);
        ushort newcomer = map.MoveTargetsOf(0).ToArray().First(node => map.IsIncomingReplica(0, node));
        // Another newcomer cannot copy, so the move stays pending.
        ushort other = map.MoveTargetsOf(0).ToArray().Last(node => map.IsIncomingReplica(0, node));
        cluster.Kill(other);
        Await(cluster, () => cluster[newcomer].Node.IsInSyncHere(0));
        cluster.Kill(newcomer);
        cluster.RestartEmpty(newcomer, losesIdentity: false);
        cluster[newcomer].Node.IsInSyncHere(0).ShouldBeFalse();
        cluster[newcomer].LiveRecords().ShouldBe(0);
        Await(cluster, () => cluster[newcomer].Node.IsInSyncHere(0));
        cluster[newcomer].LiveRecords().ShouldBeGreaterThan(0);
    }

    /// <summary>
    /// The other two replicas are a majority, but copying from them alone would lose the write, because the only
    /// replica that has it drops its data after the move.
    /// </summary>
    [Theory]
    [InlineData(2_000, 2_000)]
    [InlineData(60_000, 20_000)]
    public void A_write_at_level_ONE_on_a_departing_replica_is_transferred(int timeoutMs, int silentMs)
    {
        var options = new NodeOptions { OperationTimeoutMs = timeoutMs, PeerSilenceMs = 600_000 };
        var cluster = new LoopCluster(Nodes, options: options);
        Fill(cluster, "before");
        ClusterMap map = cluster[0].Node.View.Map!;
        ushort[] current = map.ReplicasOf(0).ToArray();
        string key = KeyIn(map, 0);
        cluster.Cut(current[2], current[0]);
        cluster.Cut(current[2], current[1]);
        cluster[current[2]].Call("TORC.CONSISTENCY", "WRITE", "ONE").ShouldBe("+OK");
        cluster[current[2]].Call("SET", key, "only here").ShouldBe("+OK");
        ushort[] newcomers = [.. Enumerable.Range(0, Nodes).Select(node => (ushort)node).Except(current)];
        foreach (ushort newcomer in newcomers)
            cluster.Cut(current[2], newcomer);
        BeginMoveToTwoNewcomers(cluster);
        cluster.Elapse(silentMs);
        cluster[current[0]].Node.View.Map!.IsChanging.ShouldBeTrue("a majority was copied, and the third is not known to be down");
        foreach (ushort newcomer in newcomers)
            cluster.Heal(current[2], newcomer);
        Await(cluster, () => !cluster[current[0]].Node.View.Map!.IsChanging);
        cluster.Heal(current[2], current[0]);
        cluster.Heal(current[2], current[1]);
        AwaitEnd(cluster);
        cluster.Elapse(1_000);
        CallAndWait(cluster, current[1], "GET", key).ShouldBe("$9 only here");
    }

    /// <summary>
    /// The replication factor drops from three to one. The remaining replica must first catch up, because it may have
    /// missed a write that the other two acknowledged.
    /// </summary>
    [Fact]
    public void A_remaining_replica_catches_up_from_the_departing_ones()
    {
        var cluster = new LoopCluster(Nodes);
        Fill(cluster, "before");
        ClusterMap map = cluster[0].Node.View.Map!;
        ushort[] current = map.ReplicasOf(0).ToArray();
        string key = KeyIn(map, 0);
        cluster.Cut(current[0], current[1]);
        cluster.Cut(current[0], current[2]);
        cluster.Cut(current[1], current[0]);
        cluster[current[1]].Call("SET", key, "not there").ShouldBe("+OK");
        cluster.DropFrames(current[1], current[0]); // The remaining replica misses the write.
        cluster.Heal(current[1], current[0]);
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.WantedReplicas = 1;
        draft.Moves[0] = new ReplicaMove(MoveStage.Planned, [current[0]]);
        ClusterMap pending = ChangeSteps.Begin(draft.ToMap(), [0]);
        for (int node = 0; node < Nodes; node++)
            Adopt(cluster, node, pending);
        cluster[current[0]].Node.IsBehindHere(0).ShouldBeTrue();
        cluster.Elapse(1_000);
        cluster[current[1]].Node.View.Map!.IsChanging.ShouldBeTrue("the one that stays cannot catch up yet");
        cluster.Heal(current[0], current[1]);
        cluster.Heal(current[0], current[2]);
        AwaitEnd(cluster);
        cluster[current[0]].Node.View.Map!.ReplicasOf(0).ToArray().ShouldBe([current[0]]);
        cluster.Elapse(1_000);
        CallAndWait(cluster, current[1], "GET", key).ShouldBe("$9 not there");
    }

    [Fact]
    public void A_cancelled_move_leaves_everything_where_it_was()
    {
        var cluster = new LoopCluster(Nodes);
        Fill(cluster, "before");
        (ClusterMap map, _) = BeginMoveToTwoNewcomers(cluster);
        ushort[] current = map.ReplicasOf(0).ToArray();
        ushort newcomer = map.MoveTargetsOf(0).ToArray().First(node => map.IsIncomingReplica(0, node));
        ushort other = map.MoveTargetsOf(0).ToArray().Last(node => map.IsIncomingReplica(0, node));
        cluster.Kill(other);
        Await(cluster, () => cluster[newcomer].Node.IsInSyncHere(0));
        Adopt(cluster, current[0], ChangeSteps.Cancel(map));
        cluster.RestartLinks(other);
        AwaitEnd(cluster);
        cluster[newcomer].Node.IsInSyncHere(0).ShouldBeFalse();
        cluster[0].Node.View.Map!.ReplicasOf(0).ToArray().ShouldBe(current);
        Fill(cluster, "after");
        ReadAll(cluster, Keys);
    }

    /// <summary>
    /// Nodes die and return at random stages of the move while clients write. Acknowledged writes must be readable
    /// throughout.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    public void No_acknowledged_write_is_lost_if_any_node_dies_at_any_stage(ulong seed)
    {
        var random = new SeededRandom(seed);
        var cluster = new LoopCluster(Nodes);
        var acknowledged = new Dictionary<string, int>();
        var attempted = new Dictionary<string, int>();
        Write(cluster, random, acknowledged, attempted, dead: -1);
        PlanMoves(cluster);
        for (int deaths = 0; deaths < 4; deaths++)
        {
            int dead = random.Below(Nodes);
            cluster.Kill(dead);
            Write(cluster, random, acknowledged, attempted, dead);
            cluster.Elapse(random.Below(1_500));
            Check(cluster, acknowledged, attempted, dead);
            cluster.RestartLinks(dead);
            cluster.Elapse(random.Below(1_000));
            Write(cluster, random, acknowledged, attempted, dead: -1);
        }
        AwaitEnd(cluster);
        Check(cluster, acknowledged, attempted, dead: -1);
    }

    private static void Write(LoopCluster cluster, SeededRandom random, Dictionary<string, int> acknowledged, Dictionary<string, int> attempted, int dead)
    {
        for (int i = 0; i < 40; i++)
        {
            string key = $"key:{random.Below(Keys)}";
            int node = random.Below(Nodes);
            int value = attempted.GetValueOrDefault(key) + 1;
            if (node == dead)
                continue;
            attempted[key] = value;
            if (CallAndWait(cluster, node, "SET", key, value.ToString(CultureInfo.InvariantCulture)) == "+OK")
                acknowledged[key] = value;
            cluster[node].Reconnect();
        }
    }

    private static void Check(LoopCluster cluster, Dictionary<string, int> acknowledged, Dictionary<string, int> attempted, int dead)
    {
        foreach ((string key, int least) in acknowledged)
        {
            for (int node = 0; node < Nodes; node++)
            {
                if (node == dead)
                    continue;
                string reply = CallAndWait(cluster, node, "GET", key);
                cluster[node].Reconnect();
                reply.ShouldStartWith("$", Case.Sensitive, $"{key} read by node {node} with {dead} dead");
                int value = int.Parse(reply.Split(' ')[1], CultureInfo.InvariantCulture);
                value.ShouldBeInRange(least, attempted[key], $"{key} read by node {node} with {dead} dead");
            }
        }
    }

    private static void Fill(LoopCluster cluster, string value, int from = 0)
    {
        for (int i = from; i < from + Keys; i++)
            CallAndWait(cluster, i % Nodes, "SET", $"key:{i}", value).ShouldBe("+OK");
    }

    private static void ReadAll(LoopCluster cluster, int keys)
    {
        for (int node = 0; node < Nodes; node++)
        {
            CallAndWait(cluster, node, "TORC.CONSISTENCY", "READ", "ALL").ShouldBe("+OK");
            for (int i = 0; i < keys; i++)
                CallAndWait(cluster, node, "EXISTS", $"key:{i}").ShouldBe(":1");
        }
    }

    /// <summary>Installs a map that plans to move one replica of every second partition.</summary>
    private static ClusterMap PlanMoves(LoopCluster cluster)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(cluster[0].Node.View.Map!);
        for (int partition = 0; partition < cluster.Partitions; partition += 2)
        {
            ushort[] set = draft.Replicas[partition].ToArray();
            ushort added = Enumerable.Range(0, Nodes).Select(node => (ushort)node).First(node => !set.Contains(node));
            set[partition / 2 % set.Length] = added;
            draft.Moves[partition] = new ReplicaMove(MoveStage.Planned, set);
        }
        return AdoptAndRun(cluster, 0, draft.ToMap());
    }

    /// <summary>
    /// Begins to move partition 0 to a replica set that shares only one node with the current set. Returns the map and
    /// a key of that partition.
    /// </summary>
    private static (ClusterMap Map, string Key) BeginMoveToTwoNewcomers(LoopCluster cluster)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(cluster[0].Node.View.Map!);
        ushort[] current = draft.Replicas[0];
        ushort[] others = [.. Enumerable.Range(0, Nodes).Select(node => (ushort)node).Except(current)];
        draft.Moves[0] = new ReplicaMove(MoveStage.Planned, [current[1], .. others]);
        ClusterMap map = ChangeSteps.Begin(draft.ToMap(), [0]);
        for (int node = 0; node < Nodes; node++)
            Adopt(cluster, node, map);
        return (map, KeyIn(map, 0));
    }

    /// <summary>Waits until all nodes have finished the change.</summary>
    private static void AwaitEnd(LoopCluster cluster) =>
        Await(cluster, () => Enumerable.Range(0, Nodes).All(node => !cluster[node].Node.View.Map!.IsChanging));

    private static int[] Moving(ClusterMap map) =>
        [.. Enumerable.Range(0, map.PartitionCount).Where(partition => map.MoveOf(partition) is not null)];

    /// <summary>
    /// Gives a node a new map, as if it had been decided and saved there. Gossip spreads it to the others.
    /// </summary>
    private static void Adopt(LoopCluster cluster, int node, ClusterMap map) =>
        cluster[node].ControlTurn((control, outbox) => control.OnMapPersisted(map, cluster.Now, outbox));

    private static ClusterMap AdoptAndRun(LoopCluster cluster, int node, ClusterMap map)
    {
        Adopt(cluster, node, map);
        cluster.Run();
        return map;
    }

    private static void Await(LoopCluster cluster, Func<bool> condition)
    {
        for (int waited = 0; !condition(); waited += 100)
        {
            waited.ShouldBeLessThan(60_000);
            cluster.Elapse(100);
        }
    }

    private static string KeyIn(ClusterMap map, int partition) =>
        Enumerable.Range(0, 10_000).Select(i => $"key:{i}").First(key => PartitionOf(map, key) == partition);

    private static int PartitionOf(ClusterMap map, string key) => map.PartitionOf(Slots.Of(System.Text.Encoding.UTF8.GetBytes(key)));

    private static string CallAndWait(LoopCluster cluster, int node, params string[] command)
    {
        string reply = cluster[node].Call(command);
        for (int waited = 0; reply.Length == 0 && waited < 8_000; waited += 300)
        {
            cluster.Elapse(300);
            reply = cluster[node].TakeOutput();
        }
        return reply;
    }
}
