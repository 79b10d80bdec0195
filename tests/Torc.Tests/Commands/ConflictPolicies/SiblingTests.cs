using Torc.Base;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Tests.Commands.Documents;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Commands.Restore;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Commands.ConflictPolicies;

/// <summary>
/// Tests the conflict policy that keeps concurrent values of a key (siblings). TORC.GET returns them with a context,
/// and a TORC.PUT with that context replaces exactly those values.
/// </summary>
public sealed class SiblingTests
{
    private readonly IndexedCluster _cluster = new(3, storage: new()
    {
        SegmentBytes = 1 << 20,
        Durability = Durability.Always,
        LargeRows = new LargeCollections()
    });

    public SiblingTests() => _cluster.Ask(0, "TORC.CLUSTER POLICY 0 siblings").ShouldBe("+OK");

    [Fact]
    public void Concurrent_values_are_kept_until_a_write_with_their_context_replaces_them()
    {
        _cluster.Ask(0, "TORC.PUT k first").ShouldBe(":1");
        string seen = Get(0).Context;
        _cluster.Ask(0, "TORC.CONSISTENCY WRITE ONE").ShouldBe("+OK");
        _cluster.Loop.Kill(0);

        Put(0, "left", seen).ShouldBe(":1");
        _cluster.Loop.Elapse(20);
        Put(1, "right", seen).ShouldBe(":1");
        _cluster.Loop.RestartLinks(0);
        _cluster.Loop.Elapse(3_000);

        Enumerable.Range(0, 3).ShouldAllBe(node => Get(node).Values == "left right" && _cluster.Ask(node, "GET k") == "$5 right");
        Put(2, "both", Get(1).Context).ShouldBe(":1");
        Get(0).Values.ShouldBe("both");
    }

    /// <summary>
    /// A restarted replica has forgotten its Paxos promises, so it briefly refuses writes with a version below
    /// RestartBound. Keys with siblings do not use Paxos, so their read repair must not be refused.
    /// </summary>
    [Fact]
    public void A_read_repairs_a_restarted_replica_immediately()
    {
        _cluster[0].CallPipelined(
            "SELECT 1", "TORC.CONSISTENCY WRITE ALL", "INCR k", "SELECT 0", "TORC.CONSISTENCY READ ALL WRITE ONE")
            .ShouldBe("+OK +OK :1 +OK +OK");
        _cluster.Loop.Elapse(40);
        _cluster.Loop.Kill(0);
        _cluster[0].CallPipelined("TORC.PUT k a", "TORC.PUT k b").ShouldBe(":1 :2");
        _cluster.Loop.Kill(2);
        _cluster.Loop.StartOn(2, [.. _cluster[2].Disks.Select(static disk => disk.CrashClone(new SeededRandom(1), new CrashOptions()))]);
        _cluster.Loop.RestartLinks(2);
        _cluster.Loop.RestartLinks(0);
        _cluster[2].Node.Shards[_cluster[2].ShardOf("k")].Promises.RestartBound.WallMs.ShouldBeGreaterThan(_cluster.Loop.WallMs);

        _cluster[0].Call("GET", "k").ShouldBe("$1 b");

        Get(2).Values.ShouldBe("a b");
    }

    /// <summary>
    /// The test makes node 2 refuse the read repair, by giving it a Paxos promise for a newer version. Under other
    /// conflict policies, the read would then rewrite the key with a single value, which here would drop siblings.
    /// </summary>
    [Fact]
    public void A_read_whose_repair_is_refused_fails_and_loses_no_value()
    {
        _cluster.Ask(0, "TORC.CONSISTENCY READ ALL WRITE ONE").ShouldBe("+OK");
        _cluster.Loop.Kill(0);
        _cluster[0].CallPipelined("TORC.PUT k a", "TORC.PUT k b").ShouldBe(":1 :2");
        var key = new RecordKey(0, (ushort)_cluster[2].PartitionOf("k"), "k"u8);
        Shard shard = _cluster[2].Node.Shards[_cluster[2].ShardOf("k")];
        shard.Promises.Pin(Promises.DbKeyHashOf(key), new Version((ulong)(_cluster.Loop.WallMs + 1) << Version.CounterBits, 1));
        _cluster.Loop.RestartLinks(0);

        _cluster.Ask(0, "GET k").ShouldStartWith("-TIMEOUT");

        shard.Promises.Unpin(Promises.DbKeyHashOf(key));
        Get(0).Values.ShouldBe("a b");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Two_alternating_writers_create_at_most_two_siblings(int otherNode)
    {
        string[] contexts = ["", ""];
        for (int turn = 0; turn < 100; turn++)
        {
            int writer = turn % 2;
            Put(writer * otherNode, $"v{turn}", contexts[writer]).ShouldBeOneOf(":1", ":2");
            contexts[writer] = Get(2).Context;
        }

        Get(0).Values.ShouldBe("v98 v99");
        contexts[0].Length.ShouldBeLessThan(60);
    }

    [Fact]
    public void A_key_has_at_most_32_siblings()
    {
        Enumerable.Range(1, 32).ShouldAllBe(count => Put(count % 3, "v", "") == $":{count}");

        Put(0, "more", "").ShouldStartWith("-SIBLINGS the key already has 32 concurrent values");
        Put(0, new string('v', 100_000), Get(0).Context).ShouldStartWith("-ERR the value is too large");
        Put(0, "one", Get(0).Context).ShouldBe(":1");
    }

    [Fact]
    public void SET_and_DEL_replace_all_earlier_values_but_no_later_ones()
    {
        _cluster[0].CallPipelined("TORC.PUT k a", "TORC.PUT k b", "SET k plain", "TORC.PUT k c").ShouldBe(":1 :2 +OK :2");
        Get(1).Values.ShouldBe("plain c");
        _cluster.Ask(0, "TORC.CONSISTENCY WRITE ONE").ShouldBe("+OK");
        _cluster.Loop.Kill(0);

        _cluster.Ask(1, "DEL k").ShouldBe(":1");
        Get(2).ShouldBe(("", ""));
        _cluster.Loop.Elapse(20);
        Put(0, "later", "").ShouldBe(":3");
        _cluster.Loop.RestartLinks(0);
        _cluster.Loop.Elapse(3_000);

        Enumerable.Range(0, 3).ShouldAllBe(node => Get(node).Values == "later");
    }

    [Theory]
    [InlineData("APPEND k x")]
    [InlineData("EXPIRE k 100")]
    [InlineData("SET k x XX")]
    [InlineData("SET k x PX 100")]
    [InlineData("SETEX k 100 x")]
    [InlineData("MSETEX 2 k x other y EX 100")]
    [InlineData("RENAME k other")]
    [InlineData("COPY k other REPLACE")]
    [InlineData("MOVE k 1")]
    [InlineData("HSET h f v")]
    [InlineData("EVAL return(redis.call('GET',KEYS[1])) 1 k")]
    [InlineData("TORC.REQUEST 1 TORC.PUT k c")]
    [InlineData("TORC.REQUEST 1 DEL k")]
    public void A_command_that_would_lose_values_is_refused(string command)
    {
        _cluster[0].CallPipelined("TORC.PUT k a", "TORC.PUT k b").ShouldBe(":1 :2");

        foreach (string level in command.StartsWith("TORC.REQUEST", StringComparison.Ordinal) ? ["QUORUM"] : (string[])["QUORUM", "LOCAL_QUORUM"])
        {
            for (int node = 0; node < 3; node++)
            {
                _cluster.Ask(node, $"TORC.CONSISTENCY WRITE {level}").ShouldBe("+OK");
                _cluster.Ask(node, command).ShouldStartWith("-ERR this database uses the siblings policy", customMessage: level);
            }
        }

        Get(2).Values.ShouldBe("a b");
        _cluster[2].CallPipelined("DBSIZE", "SELECT 1", "DBSIZE").ShouldBe(":1 +OK :0");
    }

    [Theory]
    [InlineData("QUORUM")]
    [InlineData("LOCAL_QUORUM")]
    public void COPY_from_another_database_cannot_overwrite_siblings(string level)
    {
        _cluster[0].CallPipelined("TORC.PUT k a", "TORC.PUT k b", "SELECT 1", "SET k x", $"TORC.CONSISTENCY WRITE {level}").ShouldBe(":1 :2 +OK +OK +OK");

        _cluster.Ask(0, "COPY k k DB 0 REPLACE").ShouldStartWith("-ERR this database uses the siblings policy");

        Get(1).Values.ShouldBe("a b");
    }

    [Fact]
    public void A_string_that_other_databases_would_chunk_is_restored_intact()
    {
        var saved = new SavedValue("k"u8.ToArray(), new ValueHead(RowKind.String, 0), [.. Enumerable.Repeat((byte)'v', 400_000)]);

        _cluster.Loop.Load(saved, isLong: true).ShouldBe("+OK");

        Get(1).Values.ShouldBe(new string('v', 400_000));
    }

    [Fact]
    public void A_context_is_valid_only_unmodified_and_for_its_own_key()
    {
        Put(0, "a", "").ShouldBe(":1");
        string context = Get(0).Context;

        _cluster.Call(0, "TORC.PUT", "other", "b", "CONTEXT", context).ShouldStartWith("-ERR the context is not valid for this key");
        ((string[])[context[1..], context + "A", "!", "AAAAAAAA", new('_', 4_000)]).ShouldAllBe(wrong =>
            Put(0, "b", wrong).StartsWith(
            "-ERR the context is not valid for this key", StringComparison.Ordinal));
        _cluster.Ask(0, "TORC.PUT k b CONTEXT").ShouldBe("-ERR syntax error");
        _cluster[0].CallPipelined("SELECT 1", "TORC.GET k").ShouldStartWith("+OK -ERR database 1 does not use the siblings policy");
        _cluster.Ask(0, "TORC.CLUSTER POLICY 1 siblings").ShouldBe("+OK");
        Put(0, "b", context).ShouldStartWith("-ERR the context is not valid for this key");
    }

    private string Put(int node, string value, string context) => _cluster.Call(node, "TORC.PUT", "k", value, "CONTEXT", context);

    private (string Values, string Context) Get(int node)
    {
        RespValue reply = _cluster[node].Ask("TORC.GET", "k");
        return (string.Join(' ', reply.Items[1].Items.Select(static value => value.Text)), reply.Items[3].Text);
    }
}
