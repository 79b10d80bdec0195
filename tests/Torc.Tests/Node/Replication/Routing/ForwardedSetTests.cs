using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;
using Torc.Tests.Node.Replication.Transactions.Commits;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;

namespace Torc.Tests.Node.Replication.Routing;

/// <summary>N is not a replica, and forwards a SET to A, which then fails. B and C are the other replicas.</summary>
public sealed class ForwardedSetTests
{
    private const int A = 0, B = 1, C = 2, N = 3;
    private const int HedgeMsMax = 400;

    [Theory]
    [InlineData(0)]
    [InlineData(30_000)] // longer than rows keep request IDs
    public void A_SET_that_reaches_its_coordinator_late_is_applied_once(int lateMs)
    {
        foreach ((StagedCluster stage, string key) in Stages())
        {
            stage.Delay(static (from, to, _) => (from, to) is (N, A));
            stage.Call(N, $"SET {key} 10").ShouldBeEmpty();
            stage.Freeze(A);
            stage.Await(N, HedgeMsMax).ShouldBe("+OK");
            stage.Call(B, $"GET {key}").ShouldBe("$2 10");
            stage.Call(B, $"SET {key} 20").ShouldBe("+OK");
            stage.Cluster.Paused = -1;
            stage.Cluster.Elapse(lateMs);

            stage.Heal();

            ShouldSettleAt(stage, key, "$2 20");
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_SET_survives_the_death_of_its_coordinator(bool wasReplicated)
    {
        foreach ((StagedCluster stage, string key) in Stages())
        {
            stage.Delay((from, to, _) => from == A && (to == N || !wasReplicated));
            stage.Call(N, $"SET {key} 10 EX 100").ShouldBeEmpty();

            stage.Kill(A);

            stage.Await(N, HedgeMsMax).ShouldBe("+OK");
            stage.Call(N, $"GET {key}").ShouldBe("$2 10");
            stage.Call(N, $"TTL {key}").ShouldBe(":100");
        }
    }

    [Theory]
    [InlineData("SET {0} 20", "+OK", "$2 20")]
    [InlineData("INCR {0}", ":11", "$2 11")]
    [InlineData("DEL {0}", ":1", "$-1")]
    public void A_SET_whose_reply_is_stuck_does_not_undo_a_later_write(string write, string reply, string value)
    {
        foreach ((StagedCluster stage, string key) in Stages())
        {
            stage.Delay(static (from, to, _) => (from, to) is (A, N));
            stage.Call(N, $"SET {key} 10").ShouldBeEmpty();
            stage.Call(B, $"GET {key}").ShouldBe("$2 10");
            stage.Call(B, string.Format(null, write, key)).ShouldBe(reply);

            stage.Freeze(A);

            stage.Await(N, HedgeMsMax).ShouldBe("+OK");
            ShouldSettleAt(stage, key, value);
        }
    }

    /// <summary>Only A and one peer have had the SET, so only A could confirm that they were a quorum.</summary>
    [Theory]
    [InlineData(B, C)]
    [InlineData(C, B)]
    public void A_hedge_does_not_wait_for_the_coordinator_to_confirm_its_own_copy(int holder, int other)
    {
        foreach ((StagedCluster stage, string key) in Stages())
        {
            stage.Delay((from, to, _) => from == A ? to != holder : to == A && from != N);
            stage.Call(N, $"SET {key} 10").ShouldBeEmpty();
            stage.Freeze(A);
            stage.Cluster.WallMs++;
            stage.Call(holder, $"SET {key} 20").ShouldBe("+OK");

            stage.Await(N, HedgeMsMax).ShouldBe("+OK");

            // A now learns that its write was superseded, but hears nothing from the peer that had it.
            stage.Cluster.Paused = -1;
            stage.Delay((from, to, _) => (from, to) == (holder, A));
            stage.Cluster.Elapse(600);
            stage.Call(other, $"GET {key}").ShouldBe("$2 20");
            ShouldSettleAt(stage, key, "$2 20");
        }
    }

    /// <summary>A and the holder have stored the SET, and the holder must say so after the hedge's write.</summary>
    [Theory]
    [InlineData(B)]
    [InlineData(C)]
    public void A_hedge_that_is_interrupted_leaves_the_evidence_of_the_first_attempt(int holder)
    {
        foreach ((StagedCluster stage, string key) in Stages())
        {
            stage.Delay((from, to, _) => from == A ? to != holder : to == A && from != N);
            stage.Call(N, $"SET {key} 10").ShouldBeEmpty();
            stage.Freeze(A);
            stage.Cluster.WallMs++;
            stage.Call(holder, $"SET {key} 20").ShouldBe("+OK");
            stage.Delay(static (from, to, kind) => from == A || to == A || kind == Kind.Write);
            stage.Await(N, HedgeMsMax).ShouldBeEmpty();

            // A misses the holder's acknowledgment, and finds its write superseded at the other peer.
            stage.Cluster.Paused = -1;
            stage.Delay((from, _, kind) =>
                (from != A && kind == Kind.Write) || (from == holder && kind == Kind.WriteReply));
            stage.Cluster.Elapse(600);

            ShouldSettleAt(stage, key, "$2 20");
        }
    }

    /// <summary>If the second SET were sent at once, the peers would accept it, and refuse the first.</summary>
    [Fact]
    public void A_hedge_does_not_overwrite_a_later_SET_of_its_connection()
    {
        foreach ((StagedCluster stage, string key) in Stages())
        {
            stage.Call(N, "TORC.CONSISTENCY PIPELINE-ORDER key").ShouldBe("+OK");
            stage.Delay(static (from, to, _) => from == A || (from != N && to == A));
            stage[N].Call("SET", key, "10").ShouldBeEmpty();
            stage.Cluster.WallMs++;
            stage.Call(B, $"SET {key} 15").ShouldBe("+OK");
            stage.Cluster.WallMs++;
            stage[N].Call("SET", key, "20").ShouldBeEmpty();
            stage.Delay(static (from, to, _) => (from, to) is (A, N) || (from != N && to == A));

            stage.Kill(A);

            stage.Await(N, HedgeMsMax).ShouldBe("+OK +OK");
            stage.Call(B, $"GET {key}").ShouldBe("$2 20");
        }
    }

    /// <summary>All SETs are on their way when A writes the key.</summary>
    [Fact]
    public void One_conflict_does_not_turn_a_pipeline_of_SETs_into_a_series_of_updates()
    {
        const int Sets = 100;
        foreach ((StagedCluster stage, string key) in Stages())
        {
            stage.Call(N, "TORC.CONSISTENCY PIPELINE-ORDER key").ShouldBe("+OK");
            stage.Delay(static (from, to, _) => (from, to) is (N, A));
            stage[N].CallPipelined([.. Enumerable.Range(1, Sets).Select(value => $"SET {key} {value}")]);
            stage.Cluster.WallMs += 5;
            stage.Call(A, $"SET {key} other").ShouldBe("+OK");
            int promises = 0;

            stage.Delay((_, _, kind) =>
            {
                promises += kind == Kind.Promise ? 1 : 0;
                return false;
            });

            stage.Await(N, 20).ShouldBe(string.Join(' ', Enumerable.Repeat("+OK", Sets)));
            promises.ShouldBeLessThan(5);
            stage.Call(B, $"GET {key}").ShouldBe($"$3 {Sets}");
        }
    }

    [Fact]
    public void A_SET_of_a_contended_key_survives_the_death_of_its_coordinator()
    {
        foreach ((StagedCluster stage, string key) in Stages())
        {
            int first = Contend(stage, key);
            stage.Delay((from, to, _) => (from, to) == (first, N));
            stage.Call(N, $"SET {key} 20").ShouldBeEmpty();

            stage.Kill(first);

            stage.Await(N, HedgeMsMax).ShouldBe("+OK");
            stage.Call(N, $"GET {key}").ShouldBe("$2 20");
        }
    }

    /// <summary>The connection's next SETs could succeed in a sloppy quorum, so they must not wait.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_SET_fails_at_once_if_a_majority_dies_with_its_coordinator(bool isContended)
    {
        foreach ((StagedCluster stage, string key) in Stages())
        {
            int coordinator = isContended ? Contend(stage, key) : A;
            stage.Delay((from, to, _) => (from, to) == (coordinator, N));
            stage.Call(N, $"SET {key} 20").ShouldBeEmpty();

            stage.Kill(coordinator);
            stage.Kill(coordinator == B ? C : B);

            stage.Await(N, HedgeMsMax).ShouldStartWith("-TIMEOUT");
        }
    }

    /// <summary>A has not seen the hedge when the SET reaches it, so it sends its own attempt.</summary>
    [Fact]
    public void A_hedged_SET_is_published_once()
    {
        foreach ((StagedCluster stage, string key) in Stages())
        {
            KeyEventLetters.TryParse("K$", out KeyEventKinds kinds).ShouldBeTrue();
            stage[B].Node.Configure(stage.Cluster.Options with { KeyEvents = kinds }, RespLimits.Default);
            stage.Cluster.Elapse(100);
            stage.Call(C, $"SUBSCRIBE __keyspace@0__:{key}").ShouldNotBeEmpty();
            stage.Delay(static (_, to, _) => to == A);
            stage.Call(N, $"SET {key} 10").ShouldBeEmpty();
            stage.Freeze(A);
            stage.Await(N, HedgeMsMax).ShouldBe("+OK");
            stage.Cluster.Paused = -1;

            stage.Delay(static (from, to, _) => to == A && from != N);
            stage.Heal();

            stage.Await(C, 500).Split("message").Length.ShouldBe(2);
        }
    }

    [Theory]
    [InlineData("SET {0} 5", 50)]
    [InlineData("SET {0} 5", 1_000)]
    [InlineData("FLUSHDB", 50)]
    [InlineData("FLUSHDB", 1_000)]
    public void A_SET_from_a_node_whose_clock_is_behind_replaces_an_earlier_write(string earlier, int behindMs)
    {
        foreach ((StagedCluster stage, string key) in Stages())
        {
            stage.Cluster.Elapse(2_000);
            stage[N].ClockErrorMs = -behindMs;
            stage.Call(B, string.Format(null, earlier, key)).ShouldBe("+OK");

            stage.Call(N, $"SET {key} 10").ShouldBe("+OK");

            ShouldSettleAt(stage, key, "$2 10");
        }
    }

    [Fact]
    public void A_SET_that_needs_no_hedge_takes_one_round_at_its_coordinator()
    {
        foreach ((StagedCluster stage, string key) in Stages())
        {
            List<Kind> received = [];
            stage.Delay((from, to, kind) =>
            {
                if ((from, to) is (A, B))
                    received.Add(kind);
                return false;
            });

            stage.Call(N, $"SET {key} 10").ShouldBe("+OK");

            received.ShouldBe([Kind.Write]);
        }
    }

    /// <summary>Makes N send its SETs of the key as updates, and returns the role of their coordinator.</summary>
    private static int Contend(StagedCluster stage, string key)
    {
        stage.Delay(static (from, to, _) => (from, to) is (N, A));
        stage.Call(N, $"SET {key} 10").ShouldBeEmpty();
        stage.Cluster.WallMs += 5;
        stage.Call(A, $"SET {key} 15").ShouldBe("+OK");
        stage.Heal();
        stage.Await(N, 20).ShouldBe("+OK");
        return Enumerable.Range(A, N).First(role => stage[role].Index == stage[N].ReplicasOf(key)[0]);
    }

    private static void ShouldSettleAt(StagedCluster stage, string key, string value)
    {
        stage.Cluster.Paused = -1;
        stage.Heal();
        stage.Cluster.Elapse(1_000);
        foreach (int role in (int[])[A, B, C, N])
            stage.Call(role, $"GET {key}").ShouldBe(value);
    }

    private static IEnumerable<(StagedCluster Stage, string Key)> Stages()
    {
        int count = 0;
        foreach (int[] roles in StagedCluster.RoleAssignments(4))
        {
            var stage = new StagedCluster(roles);
            string? key = Enumerable.Range(0, 20).Select(static number => $"key{number}")
                .FirstOrDefault(key => IsForwardedToA(stage, key));
            if (key is null)
                continue;
            count++;
            yield return (stage, key);
        }
        count.ShouldBePositive();
    }

    private static bool IsForwardedToA(StagedCluster stage, string key)
    {
        bool isForwarded = false;
        stage.Cluster.Elapse(20);
        stage.Delay((from, to, kind) =>
        {
            isForwarded |= (from, to, kind) is (N, A, Kind.Forward);
            return false;
        });
        stage.Call(N, $"SET {key} 0").ShouldBe("+OK");
        stage.Heal();
        stage.Cluster.WallMs++;
        return isForwarded;
    }
}
