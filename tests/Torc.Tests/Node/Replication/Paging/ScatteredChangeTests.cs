using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>One command or transaction can change far more leaves of a paged collection than fit into memory.</summary>
public sealed class ScatteredChangeTests
{
    private const int Elements = 3_000, MemoryBytes = 1 << 20;

    private static readonly PagingOptions Tight = new()
    {
        UnpagedBytesMax = 128 << 10,
        MemoryBytesMax = MemoryBytes,
        CommandBytesMin = MemoryBytes,
    };

    private static readonly string Padding = new('p', 900);

    private readonly LoopCluster _model = new(
        nodes: 1, partitions: 1, shards: 1,
        storage: new() { SegmentBytes = 16 << 20, Mode = StorageMode.Memory, LargeRows = new LargeCollections() });

    [Theory]
    [InlineData(1, "hash", false)]
    [InlineData(3, "hash", false)]
    [InlineData(1, "hash", true)]
    [InlineData(1, "zset", false)]
    [InlineData(3, "zset", true)]
    [InlineData(1, "list", false)]
    public void Changes_may_touch_more_leaves_than_a_command_has_memory_for(int nodes, string type, bool isTransaction)
    {
        LoopCluster cluster = Filled(nodes, type);

        RunOnBoth(cluster, isTransaction ? ["MULTI", .. Changes(type, 1), "EXEC"] : [.. Changes(type, Elements)]);

        ShouldEqualModel(cluster, type);
    }

    [Theory]
    [InlineData("hash")]
    [InlineData("zset")]
    public void A_change_survives_crashes_after_checkpoints_of_a_part_of_it(string type)
    {
        // Changed leaves can be evicted, so only a very small budget fills up with their edits.
        const int BudgetBytes = 128 << 10;
        LoopCluster cluster = Filled(1, type, paging: Tight with { MemoryBytesMax = BudgetBytes });
        cluster[0].HeldReads = new();
        RunOnBoth(cluster, [.. Changes(type, Elements)]);

        int partial = 0;
        for (int turn = 0; turn < 5_000 && cluster[0].HeldReads!.Count + (turn % 50) > 0; turn++)
        {
            cluster.Elapse(20);
            byte[] header = cluster.RowOf(0, "k")!.Manifest!.Header;
            if (cluster[0].HeldReads!.TryDequeue(out (int Shard, ColdRead Read) next))
                cluster[0].Read(next.Shard, next.Read);
            cluster.RowOf(0, "k")!.MemoryBytes.ShouldBeLessThan(2 * BudgetBytes);
            byte[] after = cluster.RowOf(0, "k")!.Manifest!.Header;
            if (after.SequenceEqual(header) || PatchPosition.Decode(after).IsAtStart)
                continue;
            partial++;
            cluster.Elapse(40);
            cluster.StartOn(0, cluster[0].Disks[0].CrashClone(new SeededRandom(1), new()));
            cluster[0].HeldReads = new();
            cluster[0].Send("HLEN", "k"); // loads the row
        }

        partial.ShouldBeGreaterThan(1);
        cluster.Restart();
        ShouldEqualModel(cluster, type);
    }

    [Fact]
    public void A_long_transaction_is_not_repeated_for_each_page_that_its_last_commands_miss()
    {
        LoopCluster cluster = Filled(1, "hash", residentBytes: MemoryBytes);
        RunOnBoth(cluster, "MULTI");
        RunOnBoth(cluster, [.. Enumerable.Repeat("HINCRBY k counter 1", 5_000)]);
        RunOnBoth(cluster, [.. Enumerable.Range(0, 50).Select(static n => $"HSTRLEN k f{n * 60}")]);
        cluster[0].Disks[0].IsCached = static () => false;
        cluster.ShardOf(0).Paging.Cache.EvictDownTo(bytesMax: 0);
        long faults = cluster.ShardOf(0).Paging.Faults;

        RunOnBoth(cluster, "EXEC");

        (cluster.ShardOf(0).Paging.Faults - faults).ShouldBeInRange(1, 10);
    }

    [Fact]
    public void Popping_many_members_removes_exactly_those()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, paging: Tight);
        foreach (int[] batch in Enumerable.Range(0, 20_000).Chunk(500))
            cluster.Ask(0, ["SADD", "k", .. batch.Select(static n => $"{n:D50}")]).ShouldBe(":500");
        cluster.Elapse(5_000);

        string[] popped = [.. cluster.Ask(0, "SPOP", "k", "1000").Split(' ').Where(static word => word.Length == 50)];

        popped.Distinct().Count().ShouldBe(1_000);
        cluster.Ask(0, ["SMISMEMBER", "k", .. popped]).ShouldNotContain(":1");
        cluster.Ask(0, "SCARD", "k").ShouldBe(":19000");
        cluster.RowOf(0, "k")!.IsPaged.ShouldBeTrue();
    }

    [Fact]
    public void Scattered_changes_are_refused_while_a_node_could_not_read_a_partial_checkpoint()
    {
        LoopCluster cluster = Filled(1, "hash", ClusterLevel.PartialPatches - 1);

        cluster.Ask(0, Changes("hash", Elements).Single().Split(' ')).ShouldStartWith("-ERR this command needs more");

        ShouldEqualModel(cluster, "hash");
    }

    private static IEnumerable<string> Changes(string type, int perCommand) => type == "list" ? ["LREM k 0 x"]
        : Enumerable.Range(0, Elements / 4).Chunk(perCommand).Select(batch => type == "hash"
            ? $"HSET k {string.Join(' ', batch.Select(static n => $"{(n % 2 == 0 ? "new" : "f")}{n * 4} changed"))}"
            : $"ZADD k {string.Join(' ', batch.Select(static n => $"{n * 7919 % Elements}.5 m{n * 4}"))}");

    private LoopCluster Filled(
        int nodes, string type, byte level = ClusterLevel.Newest, long residentBytes = 1 << 26,
        PagingOptions? paging = null)
    {
        LoopCluster cluster =
            ChunkedCluster.Of(nodes, residentBytes: residentBytes, paging: paging ?? Tight, levelMax: level);
        foreach (int[] batch in Enumerable.Range(0, Elements).Chunk(20))
        {
            string items = string.Join(' ', batch.Select(n => type switch
            {
                "hash" => $"f{n} {Padding}",
                "zset" => $"{n} m{n}{(n % 4 == 0 ? "" : Padding)}",
                _ => $"x {n}{Padding}",
            }));
            RunOnBoth(cluster, $"{(type == "hash" ? "HSET" : type == "zset" ? "ZADD" : "RPUSH")} k {items}");
        }
        cluster.Elapse(5_000);
        cluster.RowOf(0, "k")!.IsPaged.ShouldBeTrue();
        return cluster;
    }

    private void ShouldEqualModel(LoopCluster cluster, string type)
    {
        RunOnBoth(cluster, type == "hash" ? "HLEN k" : type == "zset" ? "ZCARD k" : "LLEN k");
        foreach (int[] batch in Enumerable.Range(0, Elements).Chunk(100))
        {
            RunOnBoth(cluster, type switch
            {
                "hash" => [$"HMGET k {string.Join(' ', batch.Select(static n => $"f{n} new{n}"))}"],
                "zset" =>
                [
                    $"ZRANGE k {batch[0]} {batch[^1]} WITHSCORES",
                    $"ZMSCORE k {string.Join(' ', batch.Select(static n => $"m{n}"))}",
                ],
                _ => [$"LRANGE k {batch[0]} {batch[^1]}"],
            });
        }
    }

    private void RunOnBoth(LoopCluster cluster, params string[] commands)
    {
        foreach (string command in commands)
            cluster.Ask(0, command.Split(' ')).ShouldBe(_model.Ask(0, command.Split(' ')));
    }
}
