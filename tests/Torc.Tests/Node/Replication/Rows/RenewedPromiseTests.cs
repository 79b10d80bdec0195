using Torc.Core.Maps;
using Torc.Core.Topology;

namespace Torc.Tests.Node.Replication.Rows;

/// <summary>
/// An operation that may write a key first obtains a Paxos promise from each replica to reject older writes, including
/// repairs. A blocked XREAD keeps renewing its promises without ever writing. This must not keep a replica from
/// catching up.
/// </summary>
public sealed class RenewedPromiseTests
{
    private const string Key = "{t}a", OtherKey = "{t}b";

    [Fact]
    public void A_former_replica_stops_retrying_a_write_batch_that_is_over()
    {
        var cluster = new LoopCluster(4, levelMax: ClusterLevel.Collections);
        ushort[] replicas = cluster[0].ReplicasOf(Key);
        (ushort coordinator, ushort former) = (replicas[0], replicas[2]);
        cluster[coordinator].Call("MULTI");
        cluster[coordinator].Call("INCR", Key);
        cluster[coordinator].Call("INCR", OtherKey);
        cluster[coordinator].Send("EXEC");
        while (!HasWriteBatch(cluster[former]))
            cluster.RunOnce().ShouldBeTrue();
        cluster.Paused = former;
        cluster.Kill(former);
        cluster.Elapse(30_000);
        cluster[coordinator].CallPipelined($"INCR {Key}", $"INCR {OtherKey}").ShouldBe("*2 :1 :1 :2 :2");
        BeginMove(cluster, [coordinator, replicas[1], (ushort)(6 - replicas.Sum(static node => node))]);
        AwaitEnd(cluster, coordinator);

        Adopt(cluster, former, cluster[coordinator].Node.View.Map!);
        cluster.Paused = -1;
        cluster.RestartLinks(former);
        cluster.Elapse(5_000);

        HasWriteBatch(cluster[former]).ShouldBeFalse();
        cluster[former].CallAndWait("MGET", Key, OtherKey).ShouldBe("*2 $1 2 $1 2");
    }

    [Fact]
    public void A_blocked_reader_does_not_stall_a_move()
    {
        (LoopCluster cluster, int from, int to) = MoveUnderBlockedReader();

        AwaitEnd(cluster, from);

        cluster[to].CallAndWait("XLEN", Key).ShouldBe(":1");
    }

    /// <summary>
    /// The new replica copies the row although it has promised to reject it. The operation that got the promise may not
    /// have read that row and could still overwrite it, so the replica must not count as in sync yet.
    /// </summary>
    [Fact]
    public void A_replica_that_bypassed_a_promise_is_not_in_sync_until_the_promise_has_ended()
    {
        (LoopCluster cluster, int from, int to) = MoveUnderBlockedReader();

        cluster.Elapse(2 * cluster.Options.OperationTimeoutMs + cluster.Options.ForwardTimeoutMs);

        cluster[to].LiveRecords().ShouldBe(1);
        cluster[to].Node.IsInSyncHere(cluster[to].PartitionOf(Key)).ShouldBeFalse();
        cluster[to].CallAndWait("XADD", Key, "2-0", "f", "v").ShouldBe("$3 2-0");
        AwaitEnd(cluster, from, withinMs: 1_500);
    }

    [Fact]
    public void A_blocked_reader_does_not_keep_a_remaining_replica_from_catching_up()
    {
        var cluster = new LoopCluster(3, options: LoopCluster.TwoRounds);
        ushort[] replicas = cluster[0].ReplicasOf(Key);
        (ushort coordinator, ushort behind, ushort dead) = (replicas[0], replicas[1], replicas[2]);
        cluster.Cut(coordinator, behind);
        cluster[coordinator].CallAndWait("XADD", Key, "1-0", "f", "v").ShouldBe("$3 1-0");
        cluster[coordinator].CallAndWait("XREAD", "BLOCK", "0", "STREAMS", Key, "$").ShouldBeEmpty();
        cluster.DropFrames(coordinator, behind);
        cluster.Heal(coordinator, behind);
        cluster.Paused = dead;
        cluster.Kill(dead);
        cluster[behind].LiveRecords().ShouldBe(0);

        BeginMove(cluster, [behind]);
        AwaitEnd(cluster, behind);

        cluster[behind].CallAndWait("XLEN", Key).ShouldBe(":1");
    }

    private static (LoopCluster Cluster, int From, int To) MoveUnderBlockedReader()
    {
        var cluster = new LoopCluster(2, replicas: 1);
        int from = cluster[0].ReplicasOf(Key)[0], to = 1 - from;
        cluster[from].Call("XADD", Key, "1-0", "f", "v").ShouldBe("$3 1-0");
        cluster[from].Call("XREAD", "BLOCK", "0", "STREAMS", Key, "$").ShouldBeEmpty();
        BeginMove(cluster, [(ushort)to]);
        return (cluster, from, to);
    }

    private static bool HasWriteBatch(LoopNode node) => !node.Node.Shards[node.ShardOf(Key)].LegacyBatches.IsEmpty;

    private static void BeginMove(LoopCluster cluster, ushort[] replicas)
    {
        int partition = cluster[0].PartitionOf(Key);
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(cluster[replicas[0]].Node.View.Map!);
        draft.Moves[partition] = new ReplicaMove(MoveStage.Planned, replicas);
        ClusterMap map = ChangeSteps.Begin(draft.ToMap(), [partition]);
        foreach (int node in Enumerable.Range(0, map.Nodes.Count).Where(node => node != cluster.Paused))
            Adopt(cluster, node, map);
        cluster.Run();
    }

    private static void Adopt(LoopCluster cluster, int node, ClusterMap map) =>
        cluster[node].ControlTurn((control, outbox) => control.OnMapPersisted(map, cluster.Now, outbox));

    private static void AwaitEnd(LoopCluster cluster, int node, int withinMs = 30_000)
    {
        for (int waited = 0; cluster[node].Node.View.Map!.IsChanging; waited += 100)
        {
            waited.ShouldBeLessThan(withinMs, "the move has stalled");
            cluster.Elapse(100);
        }
    }
}
