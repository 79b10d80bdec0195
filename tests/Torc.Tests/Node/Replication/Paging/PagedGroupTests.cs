using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Counts what commands cost beside many pending entries, in memory and in an on-disk B+ tree (paged).
/// </summary>
public sealed class PagedGroupTests
{
    private const int Few = 10_000, Many = 100_000, Batch = 1_000, Rounds = 15;

    /// <summary>In each command, # is a different pending entry every time, and @ is a new ID.</summary>
    private static readonly string[] Commands =
    [
        "XADD x @ f v|XREADGROUP GROUP g c1 COUNT 1 STREAMS x >", "XREADGROUP GROUP g rare COUNT 2 STREAMS x 0",
        "XREADGROUP GROUP g c1 COUNT 2 STREAMS x #", "XREADGROUP GROUP g c2 COUNT 2 CLAIM 1 STREAMS x >",
        "XACK x g #", "XACKDEL x g ACKED IDS 1 #", "XDELEX x DELREF IDS 1 #", "XCLAIM x g c2 0 #",
        "XAUTOCLAIM x g c2 0 # COUNT 2", "XNACK x g FAIL IDS 1 #", "XPENDING x g", "XPENDING x g # + 5",
        "XPENDING x g - + 5 rare", "XINFO GROUPS x", "XINFO CONSUMERS x g", "XINFO STREAM x", "XINFO STREAM x FULL",
        "XTRIM x MAXLEN ~ 1 LIMIT 100", "XADD x DELREF MAXLEN ~ 1 LIMIT 100 @ f v", "XGROUP CREATECONSUMER x g c@",
        "MULTI|XACK x g #|XADD x @ f v|XREADGROUP GROUP g c1 STREAMS x >|XPENDING x g|EXEC",
        "EVAL redis.call('XACK',KEYS[1],'g',ARGV[1])return(redis.call('XPENDING',KEYS[1],'g')) 1 x #",
    ];

    private readonly record struct Cost(long LogBytes, long SentBytes, long AllocatedBytes, long Pages);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Ten_times_the_pending_entries_cost_a_command_about_the_same(bool isPaged)
    {
        Cost[] few = Measure(Few, isPaged), many = Measure(Many, isPaged);

        for (int index = 0; index < Commands.Length; index++)
        {
            string where = $"{Commands[index]}: {few[index]}, then {many[index]}";
            TestContext.Current.TestOutputHelper!.WriteLine(where);
            many[index].LogBytes.ShouldBeLessThan(Math.Min((2 * few[index].LogBytes) + 200, 4_000), where);
            many[index].SentBytes.ShouldBeLessThan((2 * few[index].SentBytes) + 400, where);
            many[index].AllocatedBytes.ShouldBeLessThan((2 * few[index].AllocatedBytes) + 20_000, where);
            many[index].Pages.ShouldBeLessThan((2 * few[index].Pages) + 5, where);
        }
    }

    [Fact]
    public void After_a_restart_an_acknowledgment_reads_a_few_pages_and_the_group_takes_little_memory()
    {
        LoopCluster cluster = Fill(nodes: 1, Many, isPaged: true);
        cluster.Restart();
        cluster.Ask(0, "XLEN", "x").ShouldBe($":{Many}");
        long misses = cluster.ShardOf(0).Paging.Cache.Misses;

        cluster.Ask(0, "XACK", "x", "g", $"{Many / 2}").ShouldBe(":1");

        (cluster.ShardOf(0).Paging.Cache.Misses - misses).ShouldBeInRange(1, 10);
        cluster.RowOf(0, "x")!.Paged!.PinnedBytes.ShouldBeLessThan(32 << 10);
    }

    [Theory]
    [InlineData("XGROUP DESTROY x g", ":1")]
    [InlineData("XGROUP DELCONSUMER x g rare", ":3")]
    public void A_group_or_a_small_consumer_is_deleted_without_reading_the_other_entries(string command, string reply)
    {
        LoopCluster cluster = Fill(nodes: 1, Many, isPaged: true);
        long pages = PagesOf(cluster);

        cluster.Ask(0, command.Split(' ')).ShouldBe(reply);

        (PagesOf(cluster) - pages).ShouldBeLessThan(50);
    }

    private static LoopCluster Fill(int nodes, int pending, bool isPaged)
    {
        const string Add = "for id = ARGV[1], ARGV[1] + 999 do redis.call('XADD', KEYS[1], id, 'f', 'v') end";
        var cluster = new LoopCluster(
            nodes, partitions: 1, shards: 1,
            options: isPaged
                ? new NodeOptions
                {
                    ChunkedRowBytesMin = 64 << 10,
                    Paging = new PagingOptions { UnpagedBytesMax = 64 << 10 },
                }
                : null,
            storage: new StorageOptions { SegmentBytes = 16 << 20, LargeRows = new LargeCollections() });
        cluster.Ask(0, "XGROUP", "CREATE", "x", "g", "0", "MKSTREAM").ShouldBe("+OK");
        for (int first = 1; first <= pending; first += Batch)
        {
            cluster.Ask(0, "EVAL", Add, "1", "x", $"{first}").ShouldNotStartWith("-");
            if (first == pending - (2 * Batch) + 1)
                cluster.Ask(0, "XREADGROUP GROUP g rare COUNT 3 STREAMS x >".Split(' ')).ShouldStartWith("*1");
            cluster.Ask(0, $"XREADGROUP GROUP g c{first / Batch % 2} STREAMS x >".Split(' ')).ShouldStartWith("*1");
        }
        cluster.Elapse(5_000);
        cluster.RowOf(0, "x")!.IsPaged.ShouldBe(isPaged);
        return cluster;
    }

    /// <summary>Takes medians, because a command occasionally triggers a checkpoint or refills a pool.</summary>
    private static Cost[] Measure(int pending, bool isPaged)
    {
        LoopCluster cluster = Fill(nodes: 3, pending, isPaged);
        int turn = 0;
        return [.. Commands.Select(commands =>
        {
            Cost[] costs = [.. Enumerable.Range(0, Rounds).Select(_ => Run(cluster, commands, pending, ++turn))];
            return new Cost(
                Median(static cost => cost.LogBytes), Median(static cost => cost.SentBytes),
                Median(static cost => cost.AllocatedBytes), Median(static cost => cost.Pages));

            long Median(Func<Cost, long> part) => costs.Select(part).Order().ElementAt(Rounds / 2);
        })];
    }

    private static Cost Run(LoopCluster cluster, string commands, int pending, int turn)
    {
        string[][] words = [.. commands
            .Replace("#", $"{(pending / 3) + (turn * (pending / 1_000))}", StringComparison.Ordinal)
            .Replace("@", $"{pending + turn}", StringComparison.Ordinal)
            .Split('|').Select(static command => command.Split(' '))];
        Cost before = TotalsOf(cluster);
        foreach (string[] command in words)
            cluster.Ask(0, command).ShouldNotStartWith("-", customMessage: commands);
        Cost after = TotalsOf(cluster);
        return new Cost(
            after.LogBytes - before.LogBytes, after.SentBytes - before.SentBytes,
            after.AllocatedBytes - before.AllocatedBytes, after.Pages - before.Pages);
    }

    private static Cost TotalsOf(LoopCluster cluster) => new(
        cluster.ShardOf(0).Store.Statistics.AppendedBytesTotal, cluster.BytesSent,
        GC.GetAllocatedBytesForCurrentThread(), PagesOf(cluster));

    private static long PagesOf(LoopCluster cluster) =>
        cluster.ShardOf(0).Paging.Cache.Hits + cluster.ShardOf(0).Paging.Cache.Misses;
}
