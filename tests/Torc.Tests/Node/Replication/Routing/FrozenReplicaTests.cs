using Torc.Core.Maps;
using Torc.Node;
using Torc.Tests.Node.Replication.HotKeys;
using Torc.Tests.Node.Replication.Transactions.Commits;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;

namespace Torc.Tests.Node.Replication.Routing;

/// <summary>
/// Node F freezes while node A runs a command on a single key. Node B is the third replica. Proposals, acceptances and
/// promises are the messages of Paxos, and a hedge is a second attempt at another coordinator.
/// </summary>
public sealed class FrozenReplicaTests
{
    private const int F = 0, A = 1, B = 2;
    private const int WaitMsMax = 500;

    [Fact]
    public void An_acceptance_that_arrives_after_a_newer_promise_counts_once_and_needs_no_frozen_peer()
    {
        const int delayMs = 200;
        foreach (int[] roles in StagedCluster.RoleAssignments(3))
        {
            var stage = new StagedCluster(roles);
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

    /// <summary>Only F could have formed a quorum for A's SET, but it has sent nothing since that SET began.</summary>
    [Fact]
    public void A_SET_that_loses_to_a_newer_version_needs_no_peer_that_froze_before_it_began()
    {
        foreach (int[] roles in StagedCluster.RoleAssignments(3))
        {
            var stage = new StagedCluster(roles);
            stage[F].ClockErrorMs = 5;
            stage.Delay(static (from, to, kind) => (from, to, kind) == (F, A, Kind.Write));
            stage.Call(F, "SET a first").ShouldBe("+OK");
            stage.Freeze(F);
            stage.Call(A, "SET a retried").ShouldBeEmpty();

            stage.Await(A, WaitMsMax).ShouldBe("+OK");
            stage.Cluster.Elapse(300);
            stage.Call(A, "GET a").ShouldBe("$7 retried");
        }
    }

    /// <summary>
    /// A's SET loses to a newer version, and a still newer SET from F reaches only B. Only F knows whether it has
    /// accepted A's, so A cannot answer yet. Repeating the SET instead could undo the newest one.
    /// </summary>
    [Fact]
    public void A_retried_SET_that_only_one_replica_has_overwritten_waits_for_the_frozen_peer()
    {
        foreach (int[] roles in StagedCluster.RoleAssignments(3))
        {
            var stage = new StagedCluster(roles);
            stage[F].ClockErrorMs = 5;
            stage.Delay(static (from, to, kind) => kind == Kind.Promise || (from, to, kind) == (F, A, Kind.Write));
            stage.Call(F, "SET a first").ShouldBe("+OK");
            stage.Call(A, "SET a retried").ShouldBeEmpty();
            stage.Delay(static (from, to, kind) =>
                (from, to, kind) is (A, B, Kind.Write) or (F, A, Kind.Write or Kind.WriteReply));
            stage.Cluster.WallMs += 20;
            stage.Call(F, "SET a last").ShouldBe("+OK");
            stage.Freeze(F);
            stage.Delay(static (from, to, _) => to == F || from == F);
            stage.Await(A, WaitMsMax).ShouldBeEmpty();

            stage.Cluster.Paused = -1;
            stage.Heal();

            stage.Await(A, WaitMsMax).ShouldBe("+OK");
            stage.Call(A, "GET a").ShouldBe("$4 last");
        }
    }

    [Fact]
    public void The_SETs_of_a_contended_hot_key_get_past_a_frozen_coordinator_and_are_applied_once()
    {
        var cluster = new LoopCluster(
            3, options: new NodeOptions { HotKeys = HotCluster.Eager }, order: PipelineOrder.Key);
        LoopNode first = cluster.FirstReplica(), node = cluster.NodeOf(isReplica: true);
        cluster.MakeHot(node, "SET k 0");
        first.ClockErrorMs = 5;
        cluster.Cut(first.Index, node.Index);
        first.CallPipelined("SET k newer").ShouldBe("+OK");
        cluster.DropFrames(first.Index, node.Index);
        cluster.Heal(first.Index, node.Index);
        node.CallPipelined("SET k superseded").ShouldBe("+OK");
        cluster.Events.ShouldContain(nodeEvent => nodeEvent.Kind == NodeEventKind.Restamped);
        cluster.Paused = first.Index;

        string replies = node.CallPipelined("SET k 1", "GET k", "SET k 2");
        cluster.Elapse(WaitMsMax);
        (replies + node.TakeOutput()).ShouldBe("+OK $1 1 +OK");
        node.CallPipelined("SET k last").ShouldBe("+OK");

        cluster.Paused = -1;
        cluster.Elapse(1_000);
        first.CallAndWait("GET", "k").ShouldBe("$4 last");
    }

    /// <summary>
    /// A has missed a write, so B refuses its proposal. A then forwards the INCR to the key's coordinator, which may be
    /// F, just before it notices that F has frozen.
    /// </summary>
    [Fact]
    public void The_time_spent_on_a_proposal_counts_toward_the_hedge()
    {
        foreach (int[] roles in StagedCluster.RoleAssignments(3))
        {
            var stage = new StagedCluster(roles);
            stage.Delay(static (_, to, _) => to == A);
            stage.Call(B, "SET a 7").ShouldBe("+OK");
            stage.LoseDelayed();
            // Anti-entropy must not run, because a message from F would show that it had not stalled yet.
            stage.Delay(static (_, to, kind) => (to == F && kind == Kind.Proposal) || kind == Kind.TreeRoots);
            stage.Cluster.WallMs++;
            stage.Call(A, "INCR a").ShouldBeEmpty();
            stage.Await(A, 60).ShouldBeEmpty();
            stage.Freeze(F);
            stage[A].CallPipelined("SET b 1").ShouldBeEmpty();

            stage.Await(A, 260).ShouldBe(":8 +OK");
        }
    }

    [Fact]
    public void A_read_that_asked_the_frozen_node_asks_another_replica_on_the_next_tick()
    {
        var stage = new StagedCluster([0, 1, 2]);
        stage.Freeze(F);
        for (int reads = 0; stage.Call(A, "GET a").Length > 0; reads++)
            reads.ShouldBeLessThan(100, "no read asked the frozen node");

        stage.Await(A, stage.Cluster.Options.TickIntervalMs).ShouldBe("$1 0");
    }

    [Fact]
    public void Reads_are_not_repeated_early_while_all_replicas_are_slow()
    {
        var stage = new StagedCluster([0, 1, 2]);
        stage.Delay(static (_, _, kind) => kind == Kind.ReadReply);
        for (int reads = 0; reads < 20; reads++)
            stage[A].CallPipelined($"GET key{reads}").ShouldBeEmpty();

        stage.Await(A, stage.Cluster.Options.TickIntervalMs).ShouldBeEmpty();
        stage.Cluster.Events.ShouldNotContain(nodeEvent => nodeEvent.Kind == NodeEventKind.SpeculativeRead);
    }
}
