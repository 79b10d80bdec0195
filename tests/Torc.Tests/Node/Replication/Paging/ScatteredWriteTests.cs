using Torc.Base;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Paging;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>Random writes to a paged sorted set whose changed leaves do not fit into memory.</summary>
public sealed class ScatteredWriteTests
{
    private const int Members = 15_000, Batch = 50, MemberBytes = 200;

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 0.02)]
    public void Several_writes_share_the_checkpoint_of_a_leaf(ulong seed, double missChance)
    {
        var random = new SeededRandom(seed);
        var options = new PagingOptions { UnpagedBytesMax = 128 << 10, MemoryBytesMax = 2 << 20 };
        LoopCluster cluster = ChunkedCluster.Of(1, residentBytes: 5 << 20, paging: options);
        cluster[0].Disks[0].IsCached = () => !random.Chance(missChance);
        int[] scores = Load(cluster, random);

        PagedRows paging = cluster.ShardOf(0).Paging;
        (paging.WrittenBytes / Members).ShouldBeLessThan(3_000, "each write changes two leaves of 4 kB");
        ((paging.Cache.Hits + paging.Cache.Misses) / Members).ShouldBeLessThan(12, "a stalled write is not repeated");
        Verify(cluster, scores, random);
        cluster.Crash(0, random);
        Verify(cluster, scores, random);
    }

    [Fact]
    public void A_write_does_not_wait_for_a_tick_if_its_leaves_arrive_right_after_their_misses()
    {
        var random = new SeededRandom(3);
        var options = new PagingOptions { UnpagedBytesMax = 128 << 10, MemoryBytesMax = 2 << 20 };
        LoopCluster cluster = ChunkedCluster.Of(1, residentBytes: 5 << 20, paging: options);
        Load(cluster, random);
        cluster.Elapse(20_000);
        int reads = 0;
        cluster[0].Disks[0].IsCached = () => reads++ % 2 == 1;

        for (int write = 0; write < 20; write++)
            cluster[0].CallPipelined(Add([(random.Below(Members), write)])).ShouldBe(":0");

        reads.ShouldBeGreaterThan(20);
    }

    [Fact]
    public void The_changed_leaves_of_a_deleted_key_leave_the_cache()
    {
        LoopCluster cluster = ScaledCluster.Of(1, isPaged: true);
        for (int first = 0; first < 1_000; first += Batch)
            cluster.Await(Add(Enumerable.Range(first, Batch).Select(static member => (member, member))));
        cluster.Elapse(15_000);
        cluster.Await(Add(Enumerable.Range(0, 20).Select(static member => (member * 50, member)))).ShouldBe(":0");
        NodeCache cache = cluster.ShardOf(0).Paging.Cache;
        cache.NodeBytes.ShouldBeGreaterThan(0);

        cluster.Await("DEL z").ShouldBe(":1");
        cluster.Elapse(20_000);

        cache.NodeBytes.ShouldBe(0);
    }

    private static int[] Load(LoopCluster cluster, SeededRandom random)
    {
        int[] scores = [.. Enumerable.Range(0, Members).Select(_ => random.Below(1_000_000))];
        for (int first = 0; first < Members; first += Batch)
        {
            cluster.Await(Add(Enumerable.Range(first, Batch).Select(member => (member, scores[member]))))
                .ShouldBe($":{Batch}");
            int moved = random.Below(first + 1);
            scores[moved] = random.Below(1_000_000);
            cluster.Await(Add([(moved, scores[moved])])).ShouldBe(":0");
        }
        return scores;
    }

    private static void Verify(LoopCluster cluster, int[] scores, SeededRandom random)
    {
        int[] order = [.. Enumerable.Range(0, Members).OrderBy(member => scores[member])];
        cluster.Await("ZCARD z").ShouldBe($":{Members}");
        for (int rank = 0; rank < Members; rank += 1 + random.Below(20))
        {
            cluster.Await($"ZRANK z {NameOf(order[rank])}").ShouldBe($":{rank}");
            cluster.Await($"ZSCORE z {NameOf(order[rank])}").ShouldEndWith($" {scores[order[rank]]}");
        }
    }

    private static string Add(IEnumerable<(int Member, int Score)> members) =>
        $"ZADD z {string.Join(' ', members.Select(static each => $"{each.Score} {NameOf(each.Member)}"))}";

    private static string NameOf(int member) => $"{member}".PadLeft(MemberBytes, '0');
}
