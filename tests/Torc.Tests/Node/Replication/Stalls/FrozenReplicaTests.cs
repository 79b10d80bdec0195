using Torc.Tests.Node.Replication.Commits;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;

namespace Torc.Tests.Node.Replication.Stalls;

/// <summary>Node F freezes while node A runs a command on a single key. Node B is the third replica.</summary>
public sealed class FrozenReplicaTests
{
    private const int F = 0, A = 1, B = 2;
    private const int WaitMsMax = 500;

    [Fact]
    public void An_acceptance_that_arrives_after_a_newer_promise_counts_once_and_needs_no_frozen_peer()
    {
        const int delayMs = 200;
        foreach (int[] cast in Stage.Casts(3))
        {
            var stage = new Stage(cast);
            stage.Freeze(F);
            stage.Delay(static (from, _, kind) => from == B && kind == Kind.WriteReply);
            stage.Call(A, "INCR a").ShouldBeEmpty();
            stage.RequestPromise(B, A, "a");
            stage.Await(A, delayMs).ShouldBeEmpty();
            stage.Heal();

            stage.Await(A, WaitMsMax - delayMs).ShouldBe(":1");
            stage.Call(B, "GET a").ShouldBe("$1 1");
        }
    }
}
