using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Storage;
using Torc.Tests.Node.Replication.Transactions.Commits;
using Kind = Torc.Node.Cluster.Messages.PeerMessageKind;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// A SET replaces the first attempt of a write, whose coordinator must then find out whether that attempt has taken
/// effect. A, B and C are the key's replicas, and N is not a replica.
/// </summary>
public sealed class OutcomeCheckTests
{
    private const int A = 0, B = 1, C = 2, N = 3;

    /// <summary>Too long for a one-round command, so that its last writer skips the read instead.</summary>
    private static readonly string LongValue = new('x', 3_000);

    /// <summary>B votes to another shard of A, so the key's shard never hears from B.</summary>
    [Theory]
    [InlineData("", 0)]
    [InlineData("", 1)]
    [InlineData("TORC.REQUEST takes-holds ", 0)]
    [InlineData("TORC.REQUEST takes-holds ", 1)]
    public void A_SET_that_a_transaction_of_another_shard_was_built_on_is_not_applied_again(string prefix, int shard)
    {
        foreach (int[] roles in StagedCluster.RoleAssignments(3))
        {
            var stage = new StagedCluster(roles, shards: 2);
            string key = KeyWhere(key => stage[A].ShardOf(key) == shard && stage[A].ReplicasOf(key)[0] != roles[B]);
            string other = KeyWhere(key => stage[A].ShardOf(key) != shard);
            stage.Delay(static (from, to, kind) => (from, to, kind) is (A, _, Kind.Write) or (_, B, Kind.Promise)
                or (A, C, Kind.Prepare or Kind.Resolve));
            SendFromOtherClient(stage, A, $"SET {key} 10");
            CallAndWait(stage, A, $"{prefix}EVAL return(redis.call('incr',KEYS[2])) 2 {other} {key}").ShouldBe(":11");
            stage.Cluster.WallMs += 20;
            CallAndWait(stage, C, $"SET {key} 20").ShouldBe("+OK");

            stage.Delay(static (from, to, kind) =>
                (from, to, kind) is (A, B, Kind.Write or Kind.Promise) or (A, C, Kind.Prepare or Kind.Resolve));
            stage.Cluster.Elapse(200);
            stage.Heal();

            stage.Cluster.Elapse(200);
            CallAndWait(stage, C, $"GET {key}").ShouldBe("$2 20");
        }
    }

    /// <summary>A's proposal reaches B and C, N reads it from them, and C freezes before A has heard from it.</summary>
    [Fact]
    public void An_update_that_another_node_has_read_from_the_peers_is_not_applied_again()
    {
        int reads = 0;
        foreach ((StagedCluster stage, string key) in StagesWithNonReplica())
        {
            stage.Delay(static (_, to, kind) => (to, kind) is (A, Kind.WriteReply or Kind.TreeRootsReply));
            stage.Call(A, $"INCR {key}").ShouldBeEmpty();
            if (stage.Call(N, $"GET {key}") != "$1 1")
                continue;
            reads++;
            stage.Freeze(C);
            stage.Cluster.WallMs++;
            stage.Delay(static (from, to, kind) =>
                from == C || (to, kind) is (A, Kind.Write or Kind.WriteReply or Kind.TreeRootsReply));
            stage.Call(B, $"SET {key} 20").ShouldBeEmpty();
            stage.Cluster.WallMs++;
            stage.RequestPromise(B, A, key); // keeps A from storing its proposal
            stage.Await(A, 200).ShouldBeEmpty();
            stage.Delay(static (from, to, kind) => from == C || (to, kind) is (A, Kind.Write or Kind.TreeRootsReply));
            string reply = stage.Await(A, 600);

            stage.Cluster.Paused = -1;
            stage.Heal();

            (reply + stage.Await(A, 500)).ShouldBe(":1");
            CallAndWait(stage, B, $"GET {key}").ShouldBe("$2 20");
        }
        reads.ShouldBePositive();
    }

    /// <summary>The update reuses the timestamp of an old row, so it does not advance its replicas' clocks.</summary>
    [Theory]
    [InlineData(B, C)]
    [InlineData(C, B)]
    public void An_update_that_skipped_the_read_is_not_applied_again_when_its_coordinator_freezes(int holder, int other)
    {
        foreach ((StagedCluster stage, string key) in StagesWithNonReplica())
        {
            if (stage[A].ReplicasOf(key)[0] != stage[A].Index)
                continue;
            CallAndWait(stage, A, $"SET {key} {LongValue}").ShouldBe("+OK");
            stage.Cluster.Elapse(12_000); // longer than clocks may differ
            stage.Delay((from, to, _) => from == A && to != holder);
            stage.Call(N, $"APPEND {key} y").ShouldBeEmpty();
            stage.Freeze(A);
            stage.Call(holder, $"SET {key} 20").ShouldBe("+OK");
            string reply = stage.Await(N, 800);

            stage.Cluster.Paused = -1;
            stage.Heal();

            (reply + stage.Await(N, 500)).ShouldBe($":{LongValue.Length + 1}");
            CallAndWait(stage, other, $"GET {key}").ShouldBe("$2 20");
        }
    }

    /// <summary>B's read repair reaches A after the check has ignored B, and before the SET is applied again.</summary>
    [Fact]
    public void A_read_does_not_return_a_SET_that_its_coordinator_is_about_to_apply_again()
    {
        static bool IsSlow(int from, int to, Kind kind) =>
            (from, to, kind) is (B, A, Kind.WriteReply) or (B, C, Kind.Write) or (C, B, Kind.Write)
                or (A, B, Kind.Promise) or (_, _, Kind.TreeRoots);

        foreach (int[] roles in StagedCluster.RoleAssignments(3))
        {
            var stage = new StagedCluster(roles);
            stage.Delay(static (from, to, kind) => IsSlow(from, to, kind) || (from, to) is (B, A)
                || (from, to, kind) is (A, C, Kind.Write));
            SendFromOtherClient(stage, A, "SET a 10");
            (stage.Call(B, "GET a") + stage.Await(B, 140)).ShouldBeEmpty();
            stage.Call(C, "SET a 20").ShouldBe("+OK");
            stage.Delay(static (from, to, kind) => IsSlow(from, to, kind) || (from, to) is (B, A)
                || (from, to, kind) is (C, A, Kind.ReadReply));
            stage.Delay(static (from, to, kind) => IsSlow(from, to, kind) || (from, to) is (B, A)
                || (from, to, kind) is (A, C, Kind.Promise));

            stage.Delay(static (from, to, kind) => IsSlow(from, to, kind) || (from, to, kind) is (A, C, Kind.Promise));

            stage[B].TakeOutput().ShouldNotBe("$2 10");
            stage.Heal();
            stage.Cluster.Elapse(200);
            CallAndWait(stage, C, "GET a").ShouldBe("$2 10");
        }
    }

    /// <summary>B's clock is behind, so the SET appears to be newer than B's restart.</summary>
    [Fact]
    public void A_SET_that_was_read_is_not_applied_again_after_a_replica_has_lost_it()
    {
        foreach (int[] roles in StagedCluster.RoleAssignments(3))
        {
            var stage = new StagedCluster(roles);
            stage[A].ClockErrorMs = stage[C].ClockErrorMs = 2_000;
            stage.Delay(static (from, to, kind) =>
                (from, to, kind) is (A, C, Kind.Write) or (B, A, Kind.WriteReply) or (B, C, Kind.Read));
            SendFromOtherClient(stage, A, "SET a 10");
            CallAndWait(stage, B, "GET a").ShouldBe("$2 10");
            stage.Cluster.WallMs += 20;
            stage.Call(C, "SET a 20").ShouldBe("+OK");
            stage.Wipe(B);
            stage.Delay(static (from, _, kind) => (from, kind) is (A, Kind.Write));
            stage.Cluster.Elapse(600);

            stage.Delay(static (from, to, kind) => (from, to, kind) is (A, B, Kind.Write));
            stage.Heal();

            stage.Cluster.Elapse(200);
            CallAndWait(stage, C, "GET a").ShouldBe("$2 20");
        }
    }

    /// <summary>
    /// A has missed an acknowledged SET, and B has lost it with its disk, so both store the next writes. They have an
    /// older timestamp than that SET, because A's clock is behind.
    /// </summary>
    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public void A_write_that_a_replica_stored_while_catching_up_does_not_count(bool isSet, bool catchesUpFirst)
    {
        foreach (int[] roles in StagedCluster.RoleAssignments(3))
        {
            var stage = new StagedCluster(roles);
            string key = KeyWhere(key => stage[A].ReplicasOf(key)[0] == stage[A].Index);
            CallAndWait(stage, A, $"SET {key} {LongValue}").ShouldBe("+OK");
            stage[C].ClockErrorMs = 2_000;
            stage.Delay(static (from, to, kind) => (from, kind) is (B, Kind.TreeRoots)
                || (from, to, kind) is (C, A, Kind.Write or Kind.WriteReply));
            stage.Call(C, $"SET {key} 20").ShouldBe("+OK");
            stage.Wipe(B);
            stage.Cluster.Elapse(300);
            stage.Call(A, isSet ? $"SET {key} {LongValue}" : $"APPEND {key} y").ShouldBeEmpty();
            if (isSet)
                SendFromOtherClient(stage, A, $"APPEND {key} y");
            if (catchesUpFirst)
            {
                stage.Delay(static (from, to, kind) => (from, to, kind) is (C, A, Kind.Write or Kind.WriteReply));
                stage.Cluster.Elapse(600);
                stage.ShardOf(B).IsInSync(stage[B].PartitionOf(key)).ShouldBeTrue();
            }

            stage.Delay(static (from, _, kind) => (from, kind) is (B, Kind.TreeRoots));

            string reply = stage.Await(A, 300);
            if (reply.StartsWith("-TIMEOUT", StringComparison.Ordinal))
                continue;
            reply.ShouldBe(isSet ? "+OK" : ":3");
            CallAndWait(stage, C, $"GETRANGE {key} 0 2").ShouldBe(isSet ? "$3 xxx" : "$3 20y");
        }
    }

    [Fact]
    public void A_replica_knows_which_replaced_attempts_had_successors()
    {
        LoopNode node = new LoopCluster(1, shards: 1)[0];
        node.Call("SET", "k", "v").ShouldBe("+OK");
        node.ShardTurn(0, shard =>
        {
            RequestId first = new(1, shard.Clock.Latest - 2), second = new(1, shard.Clock.Latest - 1);
            using var ids = new ByteWriter();
            RowRequestIds.Write(ids, new RowRequestEntry(first, shard.Now.WallMs, ":1\r\n"u8));
            RowRequestIds.Write(ids, new RowRequestEntry(second, shard.Now.WallMs, ":2\r\n"u8));
            new Lineage().WriteTo(ids);
            var key = new RecordKey(0, (ushort)node.PartitionOf("k"), "k"u8);
            shard.Rows.Read(key, null, new Outbox(), out RowView row, out _);

            shard.ReplacedRequests.Add(key, ids.Written);
            shard.ReplacedRequests.OnOverwritten(key, ids.Written, row, isCatchingUp: false);

            shard.ReplacedRequests.HasSuccessor(key, row, first).ShouldBeTrue();
            shard.ReplacedRequests.HasSuccessor(key, row, second).ShouldBeFalse();
        });
    }

    private static IEnumerable<(StagedCluster Stage, string Key)> StagesWithNonReplica()
    {
        foreach (int[] roles in StagedCluster.RoleAssignments(4))
        {
            var stage = new StagedCluster(roles);
            string key = KeyWhere(key => !stage[N].ReplicasOf(key).Contains((ushort)stage[N].Index));
            CallAndWait(stage, A, $"SET {key} 0").ShouldBe("+OK");
            stage.Cluster.Elapse(20);
            yield return (stage, key);
        }
    }

    private static string KeyWhere(Func<string, bool> isWanted) =>
        Enumerable.Range(0, 1_000).Select(static number => $"key{number}").First(isWanted);

    private static string CallAndWait(StagedCluster stage, int role, string command)
    {
        string reply = stage.Call(role, command);
        for (int ms = 0; reply.Length == 0 && ms < 1_000; ms += 20)
            reply = stage.Await(role, 20);
        return reply;
    }

    private static void SendFromOtherClient(StagedCluster stage, int role, string command)
    {
        stage[role].ReceiveFromOther(Encoding.ASCII.GetBytes($"{command}\r\n"));
        stage.Cluster.Run();
    }
}
