using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Transactions.Commits;

namespace Torc.Tests.Node.Clients.Transactions;

public sealed class BlockingOrderTests
{
    [Fact]
    public void A_client_that_starts_to_wait_during_a_push_does_not_overtake_a_blocked_client()
    {
        var cluster = new LoopCluster(3, shards: 1);
        LoopNode[] replicas = Array.ConvertAll(cluster[0].ReplicasOf("q"), node => cluster[node]);
        LoopNode coordinator = replicas[0], first = replicas[1], later = replicas[2];
        first.Call("BLPOP", "q", "0").ShouldBeEmpty();
        cluster.Elapse(50);
        later.Send("BLPOP", "q", "0");
        for (int hop = 0; !later.Session.IsWaitingWithNoRepliesDue; hop++)
        {
            hop.ShouldBeLessThan(10);
            cluster.Hop();
        }

        cluster.Deliver(later.Index, coordinator.Index).ShouldBeTrue(); // starts the later client's quorum read
        StoreList(replicas, cluster.WallMs + 1);
        cluster.Elapse(1_000);

        first.TakeOutput().ShouldBe("*2 $1 q $1 a");
        later.TakeOutput().ShouldBe("*2 $1 q $1 b");
    }

    [Fact]
    public void A_blocked_client_keeps_its_turn_when_its_commit_meets_the_lock_of_the_previous_one()
    {
        const int Coordinator = 0, Pusher = 1, Lagging = 2;
        LoopNode any = new LoopCluster(3, partitions: 4, shards: 1)[0];
        var stage = new StagedCluster([.. any.ReplicasOf("q").Select(static node => (int)node)]);
        stage.Call(Coordinator, "BLPOP q 0").ShouldBeEmpty();
        stage.Cluster.Elapse(40);
        stage.Call(Lagging, "BLPOP q 0").ShouldBeEmpty();

        // One replica still has the lock of the push, and the vote of the other is late.
        stage.Delay(static (from, to, kind) => (from, to, kind)
            is (Pusher, Lagging, PeerMessageKind.Resolve) or (Coordinator, Pusher, PeerMessageKind.Prepare));
        stage.Exec(Pusher, "RPUSH q a b", "SET a 1").ShouldBe("*2 :2 +OK");
        stage.Await(Coordinator, 40).ShouldBeEmpty();
        stage.Heal();

        stage.Await(Coordinator, 1_000).ShouldBe("*2 $1 q $1 a");
        stage[Lagging].TakeOutput().ShouldBe("*2 $1 q $1 b");
    }

    /// <summary>
    /// A client is woken while the previous one still holds the key. Each of them needs less than the timeout, but
    /// together they need more.
    /// </summary>
    [Theory]
    [InlineData(140)]
    [InlineData(160)]
    [InlineData(180)]
    [InlineData(200)]
    public void A_woken_client_does_not_lose_its_place_by_waiting_for_the_previous_one(int timeoutMs)
    {
        var cluster = new LoopCluster(7, shards: 1, options: new NodeOptions { OperationTimeoutMs = timeoutMs });
        ushort[] replicas = cluster[0].ReplicasOf("q");
        LoopNode[] clients = [.. Enumerable.Range(0, 7).Except(replicas.Select(static node => (int)node))
            .Select(node => cluster[node])];
        foreach (LoopNode client in clients)
        {
            client.Call("BLPOP", "q", "0").ShouldBeEmpty();
            cluster.Elapse(20);
        }

        cluster[replicas[0]].Send("RPUSH", "q", "a", "b", "c", "d");
        for (int hop = 0; hop < 100; hop++)
            cluster.ElapseOneHop(20);

        clients.Select(static client => client.TakeOutput())
            .ShouldBe(["*2 $1 q $1 a", "*2 $1 q $1 b", "*2 $1 q $1 c", "*2 $1 q $1 d"]);
    }

    /// <summary>The first client's wait has expired, and its renewal has come a number of message delays.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_blocked_client_keeps_its_turn_while_its_wait_is_renewed(int hops)
    {
        LoopCluster cluster = ExpireFirstOfTwoWaits(out LoopNode[] replicas);
        for (int hop = 0; hop < hops; hop++)
            cluster.Hop();
        cluster.Cut(replicas[1].Index, replicas[0].Index);

        StoreList(replicas, cluster.WallMs + 1);
        cluster.Elapse(40);
        cluster.Heal(replicas[1].Index, replicas[0].Index);
        cluster.Elapse(1_000);

        replicas[1].TakeOutput().ShouldBe("*2 $1 q $1 a");
        replicas[2].TakeOutput().ShouldBe("*2 $1 q $1 b");
    }

    [Fact]
    public void A_client_that_leaves_instead_of_renewing_its_wait_does_not_block_the_next_one()
    {
        LoopCluster cluster = ExpireFirstOfTwoWaits(out LoopNode[] replicas);
        replicas[1].Reconnect();

        StoreList(replicas, cluster.WallMs + 1);
        cluster.Elapse(200);

        replicas[2].TakeOutput().ShouldBe("*2 $1 q $1 a");
    }

    private static LoopCluster ExpireFirstOfTwoWaits(out LoopNode[] replicas)
    {
        var cluster = new LoopCluster(3, shards: 1);
        replicas = Array.ConvertAll(cluster[0].ReplicasOf("q"), node => cluster[node]);
        replicas[1].Call("BLPOP", "q", "0").ShouldBeEmpty();
        cluster.Elapse(500);
        replicas[2].Call("BLPOP", "q", "0").ShouldBeEmpty();
        for (int ms = 0; replicas[0].Node.Shards[0].BlockedClients.All.Count() == 2; ms++)
        {
            ms.ShouldBeLessThan(2_000);
            cluster.ElapseOneHop();
        }
        return cluster;
    }

    /// <summary>Stores the list [a, b] on the replicas, as a write of another coordinator would.</summary>
    private static void StoreList(LoopNode[] replicas, long wallMs)
    {
        LoopNode source = new LoopCluster(1, shards: 1) { WallMs = wallMs }[0];
        source.Call("RPUSH", "q", "a", "b").ShouldBe(":2");
        foreach (LoopNode replica in replicas)
        {
            replica.ShardTurn(0, shard =>
            {
                var key = new RecordKey(0, (ushort)replica.PartitionOf("q"), "q"u8);
                source.Node.Shards[0].Rows.Read(key, null, new Outbox(), out RowView row, out _);
                shard.Apply(key, row, null).Outcome.ShouldBe(ApplyOutcome.Applied);
            });
        }
    }
}
