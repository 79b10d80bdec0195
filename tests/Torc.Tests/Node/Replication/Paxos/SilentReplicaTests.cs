using System.Text;
using Torc.Node;
using Torc.Tests.Node.Replication.Transactions.Commits;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// An INCR turns 0 into 1, and a SET to 20 overwrites it before its coordinator knows the outcome. The check of that
/// outcome may ignore a silent replica and run the INCR again, which gives 21. Nobody may then see the 1 as well.
/// A, B and C are the key's replicas in that order, and N is not a replica. Five replicas include D and E.
/// </summary>
public sealed class SilentReplicaTests
{
    private const int A = 0, B = 1, C = 2, N = 3, D = 3, E = 4;

    /// <summary>Long enough to detect a stall, and for a silence to exceed the clock skew.</summary>
    private const int StallMs = 400;

    private static readonly NodeOptions Options =
        LoopCluster.TwoRounds with { ClockSkewMsMax = 100, PeerSilenceMs = 10_000 };

    /// <summary>A does not hear from C, but the hedge at B hears from both.</summary>
    [Fact]
    public void An_update_that_a_hedge_has_found_on_the_other_replicas_does_not_run_again()
    {
        StagedCluster stage = Stage(nodes: 4);
        Silence(stage, [C], to: [A]);
        stage.Delay(static (from, to, kind) => (from, to) is (A, B) && IsRow(kind));
        stage.Call(N, "INCR k").ShouldBeEmpty();
        Overwrite(stage, B);
        stage.Cut(A, N);
        stage.Await(N, StallMs).ShouldBe(":1");

        stage.Heal();
        stage.Cluster.Elapse(100);

        Finish(stage).ShouldBe("$2 20");
    }

    /// <summary>The link from A to C is down, so C gets the attempt as a hint, through N.</summary>
    [Fact]
    public void A_hedge_and_a_coordinator_with_a_broken_link_do_not_disagree()
    {
        StagedCluster stage = Stage(nodes: 4);
        stage.Cut(A, C);
        stage.Cut(C, A);
        stage[A].LinkDown(IdOf(stage, C));
        stage[C].LinkDown(IdOf(stage, A));
        stage.Cluster.Elapse(StallMs);
        stage.Delay(static (_, to, kind) => (to == B && IsRow(kind)) || kind == Kind.TreeRoots);
        stage.Call(N, "INCR k").ShouldBeEmpty();
        stage.Cluster.Elapse(600);
        Overwrite(stage, B);
        stage.Cut(A, N);
        string reply = stage.Await(N, StallMs);

        stage.Heal();
        stage.Restore(A, N);

        reply += stage.Await(N, 100);
        (reply.Split(' ')[0], stage[B].CallAndWait("GET", "k"))
            .ShouldBeOneOf((":1", "$2 20"), ("-TIMEOUT", "$2 20"), (":21", "$2 21"), ("-TIMEOUT", "$2 21"));
    }

    /// <summary>The hedge at B still waits for C's acknowledgment when the first coordinator gets the INCR.</summary>
    [Fact]
    public void An_update_that_a_late_answer_can_still_commit_does_not_run_again()
    {
        StagedCluster stage = Stage(nodes: 4);
        Silence(stage, [C], to: [A, B]);
        stage.Delay(static (from, to, kind) => (from, to) is (B, A) && IsRow(kind));
        stage.Cut(N, A);
        (stage.Call(N, "INCR k") + stage.Await(N, StallMs)).ShouldBeEmpty();
        Overwrite(stage, A);
        stage.Restore(N, A);
        stage.Cluster.Elapse(100);

        stage.Restore(C, B);

        stage.Await(N, 100).ShouldBe(":1");
        Finish(stage).ShouldBe("$2 20");
    }

    [Fact]
    public void A_late_answer_does_not_complete_a_read_of_an_update_that_has_run_again()
    {
        StagedCluster stage = Stage(nodes: 3);
        Silence(stage, [C], to: [A]);
        stage.Delay(static (from, to, kind) => (from, to) is (A, B) && (IsRow(kind) || kind == Kind.Read));
        SendFromOtherClient(stage, A, "INCR k");
        (stage.Call(A, "GET k") + stage.Await(A, 100)).ShouldBeEmpty();
        Overwrite(stage, B);
        stage.Delay(static (from, to, kind) => (from, to, kind) is (A, B, Kind.Read));
        stage.Cluster.Elapse(100);

        stage.Restore(C, A);
        stage.Cluster.Elapse(20);
        stage.Heal();

        stage.Await(A, 100).ShouldBe("$2 21");
    }

    /// <summary>B gets the attempt from both other replicas, but a promise keeps B from storing it.</summary>
    [Fact]
    public void A_replica_does_not_return_an_update_that_it_would_deny_having_seen()
    {
        StagedCluster stage = Stage(nodes: 3);
        Silence(stage, [C], to: [A]);
        stage.Delay(static (from, to, kind) => (from, to) is (A, B) && IsRow(kind));
        SendFromOtherClient(stage, A, "INCR k");
        stage.RequestPromise(A, B, "k");
        stage.Delay(static (from, to, kind) => to == B && (kind == Kind.ReadReply || (from == A && IsRow(kind))));
        (stage.Call(B, "GET k") + stage.Await(B, 100)).ShouldBeEmpty();
        stage.Delay(static (from, to, kind) => (from, to) is (A, B) && IsRow(kind));
        stage.Cluster.WallMs++;
        SendFromOtherClient(stage, B, "SET k 20");

        stage.Heal();

        (stage.Await(B, 100), Finish(stage)).ShouldBeOneOf(("$1 1", "$2 20"), ("$2 21", "$2 21"));
    }

    /// <summary>The SET has not reached B, D and E, whose rows are a quorum for the first attempt.</summary>
    [Fact]
    public void An_update_that_silent_replicas_can_still_read_from_a_peer_does_not_run_again()
    {
        StagedCluster stage = Stage(nodes: 5);
        Silence(stage, [D, E], to: [A, B]);
        stage.Delay(static (from, to, kind) => IsRow(kind) && (from, to) is (A, C) or (C, not A));
        stage.Call(A, "INCR k").ShouldBeEmpty();
        stage.Cluster.WallMs++;
        SendFromOtherClient(stage, C, "SET k 20");
        stage.Delay(static (from, to, kind) =>
            (from, kind) is (A, Kind.Promise) || ((from, to) is (C, not A) && IsRow(kind)));
        stage.Delay(static (from, to, kind) => (from is A or C && IsRow(kind)) || (from, to) is (D, C));
        stage.Cluster.Elapse(40);
        stage.Restore(D, B);
        (stage.Call(D, "GET k") + stage.Await(D, 200)).ShouldBe("$1 1");

        Finish(stage).ShouldBe("$2 20");

        stage[A].TakeOutput().ShouldNotBe(":21");
    }

    /// <summary>The second attempt is only on A when the silent replicas return, and report the first.</summary>
    [Fact]
    public void A_first_attempt_is_not_reported_while_a_second_can_still_take_effect()
    {
        StagedCluster stage = Stage(nodes: 5);
        Silence(stage, [D, E], to: [A, B]);
        stage.Delay(static (from, to, kind) => (from, to) is (A, C) && IsRow(kind));
        stage.Call(A, "INCR k").ShouldBeEmpty();
        Overwrite(stage, C);
        stage.Delay(static (from, _, kind) => (from, kind) is (A, Kind.Promise));
        stage.Delay(static (from, _, kind) => from == A && IsRow(kind));
        stage.Await(A, 40).ShouldBeEmpty();
        stage.Cluster.WallMs++;
        stage.RequestPromise(C, B, "k");
        stage.RestoreLinks();

        stage.Delay(static (from, to, kind) => from == A && to != B && IsRow(kind));

        stage.Await(A, 100).ShouldStartWith("-TIMEOUT");
        Finish(stage).ShouldBe("$2 21");
    }

    /// <summary>C's clock is behind, so the INCR appears to be newer than C's restart.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_update_that_was_read_does_not_run_again_after_a_replica_has_lost_it(bool catchesUpFirst)
    {
        StagedCluster stage = Stage(nodes: 3, LoopCluster.TwoRounds);
        stage[A].ClockErrorMs = stage[B].ClockErrorMs = 2_000;
        stage.Delay(static (from, to, kind) =>
            (from, to, kind) is (C, A, Kind.WriteReply) or (C, B, Kind.Read) || ((from, to) is (A, B) && IsRow(kind)));
        stage.Call(A, "INCR k").ShouldBeEmpty();
        (stage.Call(C, "GET k") + stage.Await(C, 100)).ShouldBe("$1 1");
        Overwrite(stage, B);
        stage.Wipe(C);
        stage.Delay((from, _, kind) =>
            from == A ? IsRow(kind) : (from, kind, catchesUpFirst) is (C, Kind.TreeRoots, false));
        stage.Cluster.Elapse(600);
        stage.ShardOf(C).IsInSync(stage[C].PartitionOf("k")).ShouldBe(catchesUpFirst);

        stage.Delay(static (from, _, kind) => (from, kind) is (C, Kind.TreeRoots));

        stage.Await(A, 100).ShouldStartWith("-TIMEOUT");
        Finish(stage).ShouldBe("$2 20");
    }

    /// <summary>C has sent the SET before it freezes, so it cannot be ignored. It never counts as down.</summary>
    [Fact]
    public void An_outcome_that_only_a_frozen_replica_knows_does_not_keep_its_key_waiting()
    {
        StagedCluster stage = Stage(nodes: 3);
        stage.Delay(static (from, _, kind) => from == A && IsRow(kind));
        SendFromOtherClient(stage, A, "INCR k");
        Overwrite(stage, C);
        stage.Freeze(C);
        stage.Delay(static (from, to, _) => (from, to) is (A, C));
        stage.Call(A, "INCRBY k 100").ShouldBeEmpty();
        stage.Await(A, Options.OperationTimeoutMs / 4).ShouldBeEmpty();

        stage.Await(A, Options.OperationTimeoutMs / 4).ShouldBe(":120");
    }

    private static ushort IdOf(StagedCluster stage, int role) => (ushort)stage[role].Index;

    private static bool IsRow(Kind kind) => kind is Kind.Write or Kind.Follow;

    /// <summary>Assigns the roles in the order of the key's replicas, which decides who coordinates.</summary>
    private static StagedCluster Stage(int nodes, NodeOptions? options = null)
    {
        int[] ids = [.. Enumerable.Range(0, nodes)];
        int[] roles = [.. new StagedCluster(ids)[0].ReplicasOf("k").Select(static id => (int)id).Union(ids)];
        var stage = new StagedCluster(roles, options: options ?? Options);
        stage[B].CallAndWait("SET", "k", "0").ShouldBe("+OK");
        return stage;
    }

    private static void Silence(StagedCluster stage, int[] silent, int[] to)
    {
        foreach (int listener in to)
            Array.ForEach(silent, node => stage.Cut(node, listener));
        foreach (int listener in to)
            stage.Call(listener, "SET {k}other 1");
        stage.Cluster.Elapse(StallMs);
        to.ShouldAllBe(listener => silent.All(node => stage[listener].Node.View.IsStalled(IdOf(stage, node))));
    }

    private static void Overwrite(StagedCluster stage, int role)
    {
        stage.Cluster.WallMs++;
        stage.Call(role, "SET k 20").ShouldBe("+OK");
    }

    /// <summary>Delivers all messages, and returns the key's final value.</summary>
    private static string Finish(StagedCluster stage)
    {
        stage.RestoreLinks();
        stage.Heal();
        stage.Cluster.Elapse(500);
        return stage.Call(B, "GET k") + stage.Await(B, 200);
    }

    private static void SendFromOtherClient(StagedCluster stage, int role, string command)
    {
        stage[role].ReceiveFromOther(Encoding.ASCII.GetBytes($"{command}\r\n"));
        stage.Cluster.Run();
    }
}
