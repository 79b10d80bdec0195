using System.Text;
using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Storage;
using Torc.Tests.Node.Replication.Transactions.Commits;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// Tests a read-modify-write that is retried after a SET has replaced the value, so that its two attempts start from
/// different values. Only one may take effect. To detect retries, a row records each recent request's ID and reply,
/// tagged with the attempt that produced it. TORC.REQUEST lets the client choose the ID.
/// </summary>
public sealed class CompetingAttemptTests
{
    private LoopCluster _cluster = null!;
    private string _key = "";

    [Theory]
    [InlineData(5)]
    [InlineData(ClusterLevel.Newest)]
    public void The_reply_is_that_of_the_committed_attempt(byte level)
    {
        Start("51", level);
        StoreOnlyAt(0, "52", "TORC.REQUEST", "a", "INCR", _key);
        _cluster[2].Call("SET", _key, "60").ShouldBe("+OK");
        _cluster.EndLink(0, 1);
        _cluster[1].CallAndWait("TORC.REQUEST", "a", "INCR", _key).ShouldBe(":61");

        Relink(0, 1);
        _cluster.Heal(0, 2);
        _cluster.Elapse(400);

        _cluster[0].TakeOutput().ShouldBe(":61");
        _cluster[2].Call("GET", _key).ShouldBe("$2 61");
    }

    /// <summary>
    /// Node 0 stores only the first attempt, and node 1 only the second. Both replies are 4, but the values differ, so
    /// neither attempt has reached a quorum.
    /// </summary>
    [Fact]
    public void Two_attempts_with_the_same_reply_do_not_add_up_to_a_quorum()
    {
        Start("old");
        StoreOnlyAt(0, "old!", "TORC.REQUEST", "a", "APPEND", _key, "!");
        _cluster[2].Call("SET", _key, "new").ShouldBe("+OK");
        _cluster.EndLink(0, 1);
        StoreOnlyAt(1, "new!", "TORC.REQUEST", "a", "APPEND", _key, "!");

        Relink(0, 1);
        _cluster.Heal(0, 2);
        _cluster.Run();
        string reply = _cluster[0].TakeOutput();
        for (int ticks = 0; reply == "" && ticks < 20; ticks++)
        {
            _cluster.Elapse(20);
            reply = _cluster[0].TakeOutput();
        }

        reply.ShouldBe(":4");
        Enumerable.Range(0, 3).Count(node => ValueAt(node) == "new!").ShouldBeGreaterThanOrEqualTo(2);
    }

    /// <summary>
    /// Node 0 retries the INCR, and reads from itself and node 1. Node 1 has the later SET but never saw the first
    /// attempt, so only node 0's row shows that the INCR has already run.
    /// </summary>
    [Fact]
    public void An_attempt_that_only_the_coordinators_own_row_shows_is_not_repeated()
    {
        Start("51");
        StoreOnlyAt(0, "52", "INCR", _key);
        _cluster.Heal(0, 2);
        _cluster.Deliver(0, 2);
        _cluster.DropFrames(2, 0);
        _cluster.Cut(2, 1);
        _cluster[2].CallAndWait("GET", _key).ShouldBe("$2 52");
        _cluster.DropFrames(2, 1);
        _cluster.Heal(2, 1);
        _cluster.Cut(1, 0);
        _cluster[1].Call("SET", _key, "60").ShouldBe("+OK");
        _cluster.DropFrames(1, 0);
        _cluster.Heal(1, 0);

        _cluster.Cut(0, 2);
        _cluster.Heal(0, 1);
        _cluster.Elapse(100);
        _cluster.Heal(0, 2);
        _cluster.Elapse(400);

        _cluster[0].TakeOutput().ShouldBe(":52");
        _cluster[2].Call("GET", _key).ShouldBe("$2 60");
    }

    /// <summary>
    /// Node 2 stores the INCR, and is down during the SET. It returns so much later that the row it receives no longer
    /// shows that a SET erased the earlier request IDs. The resent INCR must still be recognized.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_client_request_is_not_repeated_after_a_plain_write_that_no_row_records(int retriedAt)
    {
        Start("51", keepsHints: false);
        _cluster.Cut(0, 1);
        _cluster[0].CallAndWait("TORC.REQUEST", "a", "INCR", _key).ShouldBe(":52");
        _cluster.DropFrames(0, 1);
        _cluster.Heal(0, 1);
        _cluster.Kill(2);
        ValueAt(1).ShouldBe("51");
        _cluster[0].CallAndWait("SET", _key, "60").ShouldBe("+OK");
        _cluster.Elapse((int)_cluster.Options.UpdateLifetimeMs + 1_000);
        _cluster[0].CallAndWait("INCR", _key).ShouldBe(":61");
        _cluster.RestartLinks(2);
        _cluster.Elapse(1_000);
        _cluster[0].CallAndWait("INCR", _key).ShouldBe(":62");

        _cluster[retriedAt].CallAndWait("TORC.REQUEST", "a", "INCR", _key).ShouldBe(":52");

        _cluster[1].Call("GET", _key).ShouldBe("$2 62");
    }

    [Fact]
    public void A_tagged_reply_has_a_fixed_format()
    {
        using var changes = new ByteWriter();
        var attempt = new Torc.Core.Clocks.Version(0x0102_0304_0506_0708, 9);
        RowRequestIds.Write(changes, new RowRequestEntry(new RequestId(1, 2), writtenMs: 0, ":1\r\n"u8), attempt);

        RowRequestIds.TryFind(changes.Written, new RequestId(1, 2), out ReadOnlySpan<byte> recorded).ShouldBeTrue();

        Convert.ToHexString(recorded).ShouldBe("00" + "0807060504030201" + "142EDFF1" + "3A310D0A");
    }

    [Fact]
    public void A_retry_gets_the_first_reply_if_its_coordinator_leaves_during_the_outcome_check()
    {
        foreach (int[] roles in StagedCluster.RoleAssignments(4))
        {
            var stage = new StagedCluster(roles);
            stage.Delay(static (_, _, kind) => kind == PeerMessageKind.TreeRoots);
            stage.BeginLeave(0);
            stage.Call(1, "TORC.REQUEST x INCR a").ShouldBe(":1");
            stage.Call(1, "SET a 5").ShouldBe("+OK");
            stage.Delay(static (_, _, kind) => kind == PeerMessageKind.ReadReply);
            stage.Call(1, "TORC.REQUEST x INCR a").ShouldBeEmpty();

            for (int ticks = 0; stage[0].ReplicasOf("a").Contains((ushort)stage[0].Index); ticks++)
            {
                ticks.ShouldBeLessThan(500);
                stage.Cluster.Elapse(20);
            }
            stage.Heal();

            stage.Await(1, 400).ShouldBe(":1");
            stage.Call(1, "GET a").ShouldBe("$1 5");
        }
    }

    /// <summary>Creates the cluster and sets a key whose usual coordinator is node 0.</summary>
    private void Start(string value, byte level = ClusterLevel.Newest, bool keepsHints = true)
    {
        NodeOptions options = LoopCluster.TwoRounds with { RepairIntervalMs = 600_000 };
        _cluster = new LoopCluster(
            3, options: keepsHints ? options : options with { HintBytesPerTargetMax = 0 }, levelMax: level);
        _key = Enumerable.Range(0, 100).Select(static i => $"key{i}")
            .First(name => _cluster[0].ReplicasOf(name) is [0, 1, 2]);
        _cluster[0].Call("SET", _key, value).ShouldBe("+OK");
    }

    /// <summary>Runs a command until its coordinator has stored the value, and then holds back its writes.</summary>
    private void StoreOnlyAt(int node, string value, params string[] command)
    {
        int[] peers = [(node + 1) % 3, (node + 2) % 3];
        _cluster[node].Send(command).ShouldBeEmpty();
        for (int rounds = 0; ValueAt(node) != value; rounds++)
        {
            rounds.ShouldBeLessThan(10);
            Array.ForEach(peers, peer => _cluster.Deliver(node, peer));
            Array.ForEach(peers, peer => _cluster.Deliver(peer, node));
        }
        Array.ForEach(peers, peer => _cluster.Cut(node, peer));
    }

    private void Relink(int one, int other)
    {
        _cluster.Heal(one, other);
        _cluster.Heal(other, one);
        _cluster.Link(one, other);
        _cluster.Link(other, one);
    }

    private string ValueAt(int node)
    {
        string value = "";
        _cluster[node].ShardTurn(_cluster[node].ShardOf(_key), shard =>
        {
            var key = new RecordKey(0, (ushort)_cluster[node].PartitionOf(_key), Encoding.UTF8.GetBytes(_key));
            shard.Rows.Read(key, null, shard.Outbox, out RowView row, out _).ShouldBe(FindOutcome.Found);
            value = Encoding.UTF8.GetString(row.Value);
        });
        return value;
    }
}
