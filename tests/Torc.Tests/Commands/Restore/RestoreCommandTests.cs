using System.Text;
using Torc.Base;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;
using Torc.Tests.Node;
using Torc.Tests.Node.Clients.Access;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Commands.Restore;

/// <summary>
/// Tests TORC.LOAD and TORC.RESTORE. A "root" is a checksum of all keys and values, which verifies a restore.
/// </summary>
public sealed class RestoreCommandTests
{
    private static readonly string[] SetupCommands =
    [
        "SET string value PXAT 1900000000000", "RPUSH list a b a", "SADD set a b c", "ZADD sorted 1 a 1 b -inf c",
        "HSET hash a 1 b 2", "HSET fields a 1 b 2", "HPEXPIREAT fields 1900000000000 FIELDS 1 a",
        "XADD stream 1-1 a 1", "XADD stream 2-1 a 2", "XADD stream 3-1 b 3 c 4", "XGROUP CREATE stream one 0",
        "XGROUP CREATE stream two $", "XREADGROUP GROUP one reader COUNT 2 STREAMS stream >",
        "XDEL stream 2-1", "JSON.SET json $ {\"a\":[1,2.5,\"x\"]}", "FT.SUGADD words Torc 1 PAYLOAD p", "FT.SUGADD words torch 2",
        "ARINSERT array a b", "ARSET array 70000 c",
    ];

    /// <summary>Commands that read each of the keys above in full, followed by commands that modify them.</summary>
    private static readonly string[] CheckCommands =
    [
        "GET string", "PEXPIRETIME string", "LRANGE list 0 -1", "SMEMBERS set", "ZRANGE sorted 0 -1 WITHSCORES",
        "HGETALL hash", "HPEXPIRETIME fields FIELDS 2 a b", "XINFO STREAM stream FULL",
        "XREVRANGE stream + -", "JSON.GET json", "FT.SUGGET words to WITHSCORES WITHPAYLOADS", "LSET list 1 x",
        "SREM set b", "ZINCRBY sorted 1 a", "HDEL hash a", "HPERSIST fields FIELDS 1 a",
        "XADD stream 9-9 a 1", "XAUTOCLAIM stream one other 0 0", "XTRIM stream MAXLEN 1", "JSON.ARRAPPEND json $.a 1", "FT.SUGDEL words torch",
        "ARSCAN array 0 99999", "ARINSERT array d",
    ];

    [Fact]
    public void Every_data_type_is_restored_unchanged()
    {
        (LoopCluster source, LoopCluster target) = (SavedClusters.Cluster(1), SavedClusters.Cluster(3));
        source.Do(SetupCommands);

        foreach (SavedValue value in ValuesOf(source))
            target.Load(value).ShouldBe("+OK");

        Enumerable.Range(0, 3).Select(node => target.RootOf(node)).ShouldAllBe(root => root == source.RootOf(0, 1));
        foreach (string command in CheckCommands)
            target.Ask(0, command.Split(' ')).ShouldBe(source.Ask(0, command.Split(' ')), command);
    }

    [Theory]
    [InlineData(64 << 10)]
    [InlineData(4 << 20)]
    public void Large_values_are_restored_into_a_cluster_with_a_different_segment_size(int segmentBytes)
    {
        (LoopCluster source, LoopCluster target) = (SavedClusters.Cluster(1), SavedClusters.Cluster(3, segmentBytes: segmentBytes));
        source.FillHash("hash", 7);
        source.Ask(0, "SET", "string", ChunkedCluster.Text(150_000), "PXAT", "1900000000000");
        source.Do([.. Enumerable.Range(1, 300).Select(static id => $"XADD stream {id} text {ChunkedCluster.Text(500, (ulong)id)}")]);
        source.Do(
            "XGROUP CREATE stream group 0", "XREADGROUP GROUP group reader COUNT 3 STREAMS stream >",
            "XDEL stream 150", "XTRIM stream MINID 3", "HDEL hash field5");

        foreach (SavedValue value in ValuesOf(source))
            target.Load(value, isLong: true).ShouldBe("+OK");

        Enumerable.Range(0, 3).Select(node => target.RootOf(node)).ShouldAllBe(root => root == source.RootOf(0, 1));
        (target.ChunksOf(1) > 0).ShouldBe(segmentBytes < ChunkedCluster.RecordBytes);
        foreach (string command in (string[])
        [
            "HSET hash field6 x", "HLEN hash", "HGET hash field6999", "GET string", "PEXPIRETIME string",
            "XADD stream 999 a 1", "XRANGE stream 149 151", "XPENDING stream group"
        ])
            target.Ask(1, command.Split(' ')).ShouldBe(source.Ask(0, command.Split(' ')), command);
    }

    [Fact]
    public void A_value_too_large_for_the_target_is_refused_with_the_name_of_the_setting()
    {
        var document = new SavedValue("json"u8.ToArray(), new ValueHead(RowKind.Json, 0), Encoding.ASCII.GetBytes($"\"{ChunkedCluster.Text(200_000)}\""));

        SavedClusters.Cluster(1).Load(document, isLong: true).ShouldContain("too large for this cluster's segment-bytes");
    }

    [Fact]
    public void Every_stream_that_commands_can_produce_passes_validation()
    {
        LoopCluster cluster = SavedClusters.Cluster(1);
        var random = new SeededRandom(3);
        for (int id = 1; id < 800; id++)
        {
            long recentId = Math.Max(1, id - random.Below(40));
            string[] changes =
                [$"XDEL s {recentId} {id}", $"XTRIM s MINID {recentId - 20}", $"XTRIM s MAXLEN {random.Below(60)}",
                $"XGROUP CREATE s g{id % 3} 0", $"XREADGROUP GROUP g{id % 3} c{id % 2} COUNT 3 STREAMS s >",
                $"XACK s g0 {recentId}"];
            cluster.Do($"XADD s {id} f{id % 2} {ChunkedCluster.Text((int)random.Below(900))}");
            cluster.Ask(0, (random.Below(3) == 0 ? changes[random.Below(changes.Length)] : $"XDEL s {recentId}").Split(' '));
            cluster[0].Node.Shards[0].Rows.Read(new Torc.Storage.RecordKey(0, 0, "s"u8), null, new Torc.Node.Outbox(), out RowView row, out _);
            ValueHead.Of(row).IsValidValue(row.Value.ToArray()).ShouldBeTrue($"after entry {id}");
        }
    }

    /// <summary>A command handler throws on a malformed value, which would crash a real node.</summary>
    [Fact]
    public void Corrupt_values_are_either_refused_or_safe_to_use()
    {
        LoopCluster source = SavedClusters.Cluster(1), target = new(1, partitions: 1, shards: 1);
        source.Do(SetupCommands);
        var random = new SeededRandom(5);
        int refused = 0, accepted = 0;
        foreach (SavedValue value in ValuesOf(source).Where(static value => value.Head.Kind != RowKind.String))
        {
            for (int round = 0; round < 400; round++)
            {
                byte[] bytes = round % 8 == 0 ? value.Bytes[..(int)(1 + random.Below(value.Bytes.Length - 1))] : [.. value.Bytes];
                bytes[random.Below(bytes.Length)] = (byte)random.Below(round % 2 == 0 ? 8 : 256);
                string reply = target.Load(value with { Bytes = bytes }, isLong: round % 5 == 0);
                reply.ShouldBeOneOf("+OK", "-" + RestoreCommands.InvalidValueError);
                _ = reply == "+OK" ? accepted++ : refused++;
                foreach (string[] command in CheckCommands.Select(static command => command.Split(' '))
                    .Where(command => reply == "+OK" && command.Contains(Encoding.ASCII.GetString(value.Key))))
                    target[0].Call(command).ShouldNotBeEmpty();
            }
        }

        Math.Min(refused, accepted).ShouldBeGreaterThan(300);
        target[0].Call("TORC.LOAD", "key", "no head", "value").ShouldBe("-" + RestoreCommands.InvalidHeaderError);
    }

    [Theory]
    [InlineData("SET a 2")]
    [InlineData("RENAME a b")]
    [InlineData("PEXPIREAT a 1900000000001")]
    [InlineData("HSET parted field3000 value3001")]
    public void The_root_changes_with_any_key_name_value_or_expiry_time(string change)
    {
        LoopCluster cluster = SavedClusters.Cluster(1);
        cluster.Do("SET a 1");
        cluster.FillHash("parted", 4);
        cluster.Elapse(100);
        string before = cluster.RootOf(0);
        cluster.Do("SET a 1");
        cluster.RootOf(0).ShouldBe(before);

        cluster.Do(change);

        cluster.RootOf(0).ShouldNotBe(before);
    }

    [Fact]
    public void Each_replica_reports_its_own_root_without_keys_that_expire_by_the_given_time()
    {
        LoopCluster cluster = SavedClusters.Cluster(3);
        cluster.Do("SET lasting 1", "SET ending 1 PXAT 1900000000000", "HSET fields a 1 b 2", "HPEXPIREAT fields 1900000000000 FIELDS 1 a");
        cluster.Cut(0, 2);
        cluster[0].Call("SET", "missed", "1").ShouldBe("+OK");
        cluster.DropFrames(0, 2);
        cluster.Heal(0, 2);

        (cluster.RootOf(1)[..2], cluster.RootOf(2)[..2], cluster.RootOf(2, horizonMs: 1_900_000_000_000)[..2]).ShouldBe((":4", ":3", ":1"));
        cluster.Kill(2);
        cluster.Ask(0, "TORC.RESTORE", "ROOTS", "0", "1", "0").ShouldContain("*2 :2 -UNAVAILABLE");
    }

    [Fact]
    public void ROOTS_needs_access_to_all_keys_and_TARGET_lists_the_denied_commands()
    {
        LoopCluster cluster = SavedClusters.Cluster(1);
        cluster[0].Node.Access.UseFile(new MemoryUserFile("user shop on nopass ~shop:* +@all\nuser careful on nopass ~* +@all -flushall")).ShouldBeNull();
        cluster.Do("AUTH careful any");

        cluster.Ask(0, "TORC.RESTORE", "TARGET", "torc.load", "flushall", "function|load").ShouldEndWith("denied *1 $8 flushall");
        cluster.Do("AUTH shop any");
        cluster.Ask(0, "TORC.RESTORE", "TARGET", "torc.load").ShouldEndWith("denied *1 $9 torc.load");
        cluster.Ask(0, "TORC.RESTORE", "ROOTS", "0", "1", "0").ShouldStartWith("-NOPERM");
    }

    private static SavedValue[] ValuesOf(LoopCluster cluster)
    {
        using SavedCluster saved = cluster.Open(cluster.BackUpLog(0));
        return [.. saved.Values(0, 0)];
    }
}
