using Torc.Core.Maps;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Transactions.LegacyCommits;

/// <summary>Commits below cluster level 7 that meet a second coordinator, or that a replica sees only in part.</summary>
public sealed class LegacyCommitRaceTests
{
    private const byte Level = ClusterLevel.AtomicCommits - 1;
    private const string X = "{t}x", Y = "{t}y", Z = "{t}z";

    /// <summary>
    /// Each transaction writes the key that the other only reads, so one of them must see the other's write. The first
    /// node's commit is delayed while the second node takes over as the coordinator.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_preempted_commit_does_not_take_effect_after_a_key_that_it_read_has_changed(bool writesTwoKeys)
    {
        const int HopsToCommit = 4; // a round trip for the holds, and one to confirm the key that was read
        var cluster = new LoopCluster(3, shards: 1, levelMax: Level);
        ushort[] replicas = cluster[0].ReplicasOf(X);
        (LoopNode first, LoopNode second) = (cluster[replicas[0]], cluster[replicas[1]]);
        first.CallAndWait("SET", X, "old").ShouldBe("+OK");
        cluster.Elapse(100);
        first.CallPipelined("MULTI", $"GET {Z}", $"SET {X} new", writesTwoKeys ? $"SET {Y} new" : $"SET {X} new");
        first.Send("EXEC");
        for (int hop = 0; hop < HopsToCommit; hop++)
            cluster.Hop();
        foreach (ushort peer in replicas[1..])
            cluster.Cut(first.Index, peer);
        second.LinkDown((ushort)first.Index);

        second.CallAndWait("COPY", X, Z).ShouldBe(":1");
        second.CallAndWait("GET", Z).ShouldBe("$3 old");
        second.LinkUp((ushort)first.Index);
        foreach (ushort peer in replicas[1..])
            cluster.Heal(first.Index, peer);
        cluster.Elapse(1_000);

        first.TakeOutput().ShouldBe("*3 $3 old +OK +OK");
    }

    /// <summary>
    /// The replica's recovery reads the large row from a peer, and must be able to store it without the version on
    /// which a patch would build.
    /// </summary>
    [Fact]
    public void A_replica_that_missed_the_end_of_a_batch_with_a_chunked_row_finishes_it()
    {
        LoopCluster cluster = ChunkedCluster.Of(3, levelMax: Level);
        ushort[] replicas = cluster[0].ReplicasOf(X);
        (ushort coordinator, ushort behind, ushort third) = (replicas[0], replicas[1], replicas[2]);
        cluster.FillHash(X, thousands: 20);
        cluster.Elapse(1_000);
        cluster.ChunksOf(behind).ShouldBePositive();
        cluster[coordinator].CallPipelined("MULTI", $"HSET {X} field1 new", $"INCR {Y}");
        cluster[coordinator].Send("EXEC");
        while (!HasWriteBatch(cluster[behind]))
            cluster.RunOnce().ShouldBeTrue();
        cluster.Cut(coordinator, behind);
        cluster.Elapse(40);
        cluster[coordinator].TakeOutput().ShouldBe("*2 :0 :1");

        cluster.Paused = coordinator;
        cluster.Kill(coordinator);
        cluster.Cut(third, behind);
        cluster.Elapse(500); // recovery begins, and its promises keep repair from bringing the row
        cluster.Heal(third, behind);
        cluster.Elapse(20_000);

        HasWriteBatch(cluster[behind]).ShouldBeFalse();
        cluster.Ask(behind, "HGET", X, "field1").ShouldBe("$3 new");
        cluster.Ask(behind, "INCR", Y).ShouldBe(":2");
    }

    private static bool HasWriteBatch(LoopNode node) => !node.Node.Shards[0].LegacyBatches.IsEmpty;
}
