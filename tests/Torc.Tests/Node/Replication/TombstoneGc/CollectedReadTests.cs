using Torc.Core.Rows;
using Torc.Node;
using Torc.Storage;
using Torc.Tests.Node.Replication.Eviction;

namespace Torc.Tests.Node.Replication.TombstoneGc;

/// <summary>Reads of a key whose tombstone only the first of three replicas still has.</summary>
public sealed class CollectedReadTests
{
    [Theory]
    [InlineData("DEL k", 0)]
    [InlineData("DEL k", 1)]
    [InlineData("SET k v PX 100", 0)]
    [InlineData("SET k v PX 100", 1)]
    public void The_read_neither_waits_nor_writes_a_new_tombstone(string command, int reader)
    {
        LoopCluster cluster = LeaveOneTombstone(new NodeOptions(), command, reader);

        cluster[reader].Call("GET", "k").ShouldBe("$-1");

        Enumerable.Range(0, 3).Select(node => cluster[node].Records()).ShouldBe([1, 0, 0]);
    }

    /// <summary>An eviction keeps the value's version, so it can be newer than the watermark above it.</summary>
    [Fact]
    public void In_a_cache_the_read_stores_the_tombstone_on_a_quorum()
    {
        var options = new NodeOptions { Eviction = Caches.Policy("allkeys-lru") };
        LoopCluster cluster = LeaveOneTombstone(options, "SET k v PX 100", reader: 0);

        cluster[0].CallAndWait("GET", "k").ShouldBe("$-1");

        Enumerable.Range(0, 3).Sum(node => cluster[node].Records()).ShouldBeGreaterThan(1);
    }

    private static LoopCluster LeaveOneTombstone(NodeOptions options, string command, int reader)
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1, options: options);
        cluster[0].Call("SET", "k", "v").ShouldBe("+OK");
        cluster[0].Call(command.Split(' ')).ShouldBeOneOf(":1", "+OK");
        cluster.Elapse(5_000);
        cluster.RaiseWithoutCollecting(cluster.WallMs - 1_000);
        Collect(cluster[1]);
        Collect(cluster[2]);
        cluster[reader].Call("TORC.CONSISTENCY", "READ", "ALL").ShouldBe("+OK");
        return cluster;
    }

    private static void Collect(LoopNode node) => node.ShardTurn(0, static shard =>
    {
        var key = new RecordKey(0, 0, "k"u8);
        var outbox = new Outbox();
        shard.Rows.Read(key, null, outbox, out RowView row, out _);
        shard.Rows.TryForget(key, row.MaxVersion, row.Digest, null, outbox).ShouldBeTrue();
    });
}
