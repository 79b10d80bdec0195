using Torc.Tests.Node.Replication.Commits;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;

namespace Torc.Tests.Node.Replication.Stalls;

/// <summary>Node F freezes in the middle of its work, while nodes A and B keep using the same keys.</summary>
public sealed class FrozenTransactionTests
{
    private const int F = 0, A = 1, B = 2;
    private const int WaitMsMax = 500;

    /// <summary>B has missed a write, and its promise to F makes it refuse the repair.</summary>
    [Fact]
    public void A_transaction_does_not_wait_for_the_frozen_vote_on_every_attempt()
    {
        foreach (int[] cast in Stage.Casts(3))
        {
            var stage = new Stage(cast);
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

    /// <summary>B refuses its own batch because of its undecided INCR, and A votes in favor.</summary>
    [Fact]
    public void A_transaction_that_its_own_node_refuses_does_not_wait_for_the_frozen_vote()
    {
        foreach (int[] cast in Stage.Casts(3))
        {
            var stage = new Stage(cast);
            stage.Freeze(F);
            stage.Delay(static (_, _, kind) => kind == Kind.Proposal);
            stage.Call(B, "INCR a").ShouldBeEmpty();
            stage.Exec(B, "SET a 5", "INCR b").ShouldBeEmpty();
            stage.Heal();

            stage.Await(B, WaitMsMax).ShouldBe("*2 +OK :1");
        }
    }
}
