using Torc.Base;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Tests.Node.Replication.Transactions.Commits;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Routing;

/// <summary>
/// Node F freezes in the middle of its work, while nodes A and B keep using the same keys. To commit, a transaction
/// sends its writes (a batch) to the replicas, which lock the keys and vote. If its node stalls, the replicas decide
/// the outcome themselves to release the locks (a recovery).
/// </summary>
public sealed class FrozenTransactionTests
{
    private const int F = 0, A = 1, B = 2;
    private const int WaitMsMax = 500;

    /// <summary>
    /// B has missed a write, and refuses the repair because it has promised F to reject older writes.
    /// </summary>
    [Fact]
    public void A_transaction_does_not_wait_for_the_frozen_vote_on_every_attempt()
    {
        foreach (int[] roles in StagedCluster.RoleAssignments(3))
        {
            var stage = new StagedCluster(roles);
            stage.Delay(static (_, to, _) => to == B);
            stage.Call(F, "SET a 1").ShouldBe("+OK");
            stage.LoseDelayed();
            stage.Delay(static (_, _, kind) => kind == Kind.TreeRoots);
            stage.Cluster.WallMs++;
            stage.RequestPromise(F, B, "a");
            stage.Freeze(F);

            (stage.Exec(B, "INCR a", "INCR b") + stage.Await(B, WaitMsMax)).ShouldBe("*2 :2 :1");
        }
    }

    /// <summary>
    /// B votes against its own transaction, because its earlier INCR of the same key is still in flight. A votes in
    /// favor, so only F could break the tie.
    /// </summary>
    [Fact]
    public void A_transaction_that_its_own_node_refuses_does_not_wait_for_the_frozen_vote()
    {
        foreach (int[] roles in StagedCluster.RoleAssignments(3))
        {
            var stage = new StagedCluster(roles);
            stage.Freeze(F);
            stage.Delay(static (_, _, kind) => kind == Kind.Proposal);
            stage.Call(B, "INCR a").ShouldBeEmpty();
            stage.Exec(B, "SET a 5", "INCR b").ShouldBeEmpty();
            stage.Heal();

            stage.Await(B, WaitMsMax).ShouldBe("*2 +OK :1");
        }
    }

    [Fact]
    public void The_locks_of_a_transaction_that_was_slow_before_are_recovered_soon_after_a_freeze()
    {
        StagedCluster stage = WithUndecidedTransaction();
        foreach (int timeoutMs in (int[])[150, 300, 600])
        {
            stage.Call(A, "GET a").ShouldBeEmpty();
            stage.Await(A, timeoutMs + 100).ShouldBe("$1 0");
            DeliverVotesOnce(stage);
        }
        stage.Freeze(F);

        stage.Call(A, "GET a").ShouldBeEmpty();
        stage.Await(A, WaitMsMax).ShouldBe("$1 0");
    }

    [Fact]
    public void A_node_that_stalls_during_every_attempt_still_commits()
    {
        StagedCluster stage = WithUndecidedTransaction();
        string reply = "";
        for (int attempt = 0; attempt < 10 && reply.Length == 0; attempt++)
        {
            stage.Freeze(F);
            stage.Call(A, "GET a").ShouldBeEmpty();
            stage.Cluster.Elapse(WaitMsMax);
            stage.Cluster.Paused = -1;
            DeliverVotesOnce(stage);
            reply = stage[F].TakeOutput();
        }
        reply.ShouldBe("*2 :1 :1");
    }

    /// <summary>
    /// Starts a transaction on F whose votes are delayed. It uses five replicas so that a recovery aborts the
    /// transaction. With three, a single peer's vote would already commit it.
    /// </summary>
    private static StagedCluster WithUndecidedTransaction()
    {
        var stage = new StagedCluster([0, 1, 2, 3, 4]);
        stage.Delay(static (_, _, kind) => kind == Kind.Vote);
        stage.Exec(F, "INCR a", "INCR b").ShouldBeEmpty();
        return stage;
    }

    /// <summary>Lets the current attempt end, and the next one lock its keys.</summary>
    private static void DeliverVotesOnce(StagedCluster stage)
    {
        stage.Delay(static (_, _, kind) => kind == Kind.Prepare);
        stage.Cluster.Elapse(stage.Cluster.Options.TickIntervalMs);
        stage.Delay(static (_, _, kind) => kind == Kind.Vote);
    }

    /// <summary>
    /// A transaction that loses a conflict can claim the key, which makes later writes on other nodes wait for it.
    /// Claims from a node that was just frozen are ignored, because it may stall again.
    /// </summary>
    [Fact]
    public void The_claims_of_a_node_that_has_woken_count_only_once_it_is_responsive()
    {
        var stage = new StagedCluster([0, 1, 2]);
        var key = new ClaimedKey((ushort)stage[F].PartitionOf("a"), Request.DbKeyHashOf(0, StableHash.Hash64("a"u8)));
        Version priority = stage.ShardOf(F).Clock.Stamp(stage.Cluster.Now, Version.None);
        stage.Freeze(F);
        stage.Cluster.Elapse(800);
        stage.Cluster.Paused = -1;
        stage.Cluster.Elapse(40);

        SetAfterClaim().ShouldBe("+OK");
        stage.Cluster.Elapse(WaitMsMax);
        SetAfterClaim().ShouldBeEmpty();

        string SetAfterClaim()
        {
            stage[F].ShardTurn(0, shard => shard.Commits.Claims.Add(key, Claimants.Optimistic, priority));
            stage.Cluster.Run();
            return stage.Call(A, "SET a 1");
        }
    }
}
