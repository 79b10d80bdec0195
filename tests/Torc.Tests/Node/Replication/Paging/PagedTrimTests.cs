using Torc.Base;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Trims a paged stream (an on-disk B+ tree), and compares the replies with those of a node that keeps the stream in
/// memory.
/// </summary>
public sealed class PagedTrimTests
{
    private const int Entries = 1_500;

    private readonly LoopCluster _paged =
        PagedCluster.Of(1, PagedCluster.Tiny with { StepBytes = 400, PatchSplicesMax = 1 });
    private readonly LoopCluster _model = new(
        nodes: 1, partitions: 1, shards: 1,
        storage: new() { SegmentBytes = 16 << 20, Mode = StorageMode.Memory, LargeRows = new LargeCollections() });

    [Theory]
    [InlineData("XTRIM x MAXLEN 100")]
    [InlineData("XTRIM x MAXLEN 0")]
    [InlineData("XTRIM x MINID 1400")]
    [InlineData("XTRIM x MINID ~ 9999 LIMIT 0")]
    [InlineData("XTRIM x MAXLEN ~ 5 LIMIT 1001")]
    [InlineData("XADD x MAXLEN 7 2000 f v")]
    [InlineData("XADD x MINID 1333 2000 f v")]
    [InlineData("XTRIM x MAXLEN 100 ACKED")]
    [InlineData("XTRIM x MINID 1400 DELREF")]
    public void A_trim_reads_few_of_the_leaves_that_it_removes(string command)
    {
        Fill();
        RunOnBoth("XGROUP CREATE x g 1380");
        RunOnBoth("XREADGROUP GROUP g c COUNT 3 STREAMS x >");
        _paged.Elapse(5_000);
        _paged.Restart();
        long misses = _paged.ShardOf(0).Paging.Cache.Misses;

        RunOnBoth(command);

        (_paged.ShardOf(0).Paging.Cache.Misses - misses).ShouldBeInRange(1, 20, "the stream has 375 leaves");
        RunOnBoth("XINFO STREAM x");
        RunOnBoth("XPENDING x g");
    }

    [Theory]
    [InlineData("XTRIM x MAXLEN 100 ACKED")]
    [InlineData("XTRIM x MAXLEN 0 ACKED")]
    [InlineData("XTRIM x MINID 1400 DELREF")]
    [InlineData("XTRIM x MAXLEN ~ 5 LIMIT 1001 ACKED")]
    [InlineData("XADD x ACKED MAXLEN 7 2000 f v")]
    public void A_trim_skips_the_leaves_between_pending_entries(string command)
    {
        Fill();
        RunOnBoth("XGROUP CREATE x g $");
        RunOnBoth("XCLAIM x g c 0 2 700 701 FORCE JUSTID");
        _paged.Elapse(5_000);
        _paged.Restart();
        long misses = _paged.ShardOf(0).Paging.Cache.Misses;

        RunOnBoth(command);

        (_paged.ShardOf(0).Paging.Cache.Misses - misses).ShouldBeInRange(1, 40, "the stream has 375 leaves");
        RunOnBoth("XADD x 3000 f v");
        RunOnBoth("XINFO STREAM x");
        RunOnBoth("XRANGE x - + COUNT 5");
        RunOnBoth("XPENDING x g");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Entries_are_counted_correctly_through_changes_and_restarts(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        Fill();
        RunOnBoth("XGROUP CREATE x g 0");
        for (int step = 1, first = 0, next = Entries + 1; step <= 60; step++, first += random.Below(40))
        {
            for (int added = 0; added < 10; added++)
                RunOnBoth($"XADD x {next++} f {ChunkedCluster.Text(1 + random.Below(step % 2 == 0 ? 30 : 900))}");
            IEnumerable<int> deleted = Enumerable.Range(first + random.Below(next - first), 1 + random.Below(12));
            RunOnBoth($"XDEL x {string.Join(' ', deleted)}");
            RunOnBoth($"XGROUP SETID x g {first + random.Below(60)}");
            RunOnBoth("XREADGROUP GROUP g c COUNT 1 STREAMS x >");
            if (step % 5 == 0)
                RunOnBoth("XGROUP DELCONSUMER x g c");
            string limit = random.Chance(0.5) ? $"MINID ~ {first} LIMIT {random.Below(30)}"
                : random.Chance(0.5) ? $"MINID {first}" : $"MAXLEN {Math.Max(next - first - (step * 6), 0)}";
            RunOnBoth($"XTRIM x {limit} {((string[])["KEEPREF", "DELREF", "ACKED"])[random.Below(3)]}");
            RunOnBoth("XINFO STREAM x");
            RunOnBoth("XPENDING x g");
            if (step % 20 == 0)
                _paged.Restart();
        }
        RunOnBoth("XRANGE x - + COUNT 50");
        long misses = _paged.ShardOf(0).Paging.Cache.Misses;

        RunOnBoth("XTRIM x MAXLEN 1");

        (_paged.ShardOf(0).Paging.Cache.Misses - misses).ShouldBeLessThan(10, "a wrong total would read every leaf");
    }

    private void Fill()
    {
        string value = new('v', 900);
        for (int id = 1; id <= Entries; id++)
            RunOnBoth($"XADD x {id} f {value}");
        _paged.RowOf(0, "x")!.IsPaged.ShouldBeTrue();
    }

    private void RunOnBoth(string command)
    {
        string[] words = command.Split(' ');
        _paged.Ask(0, words).ShouldBe(_model.Ask(0, words), command);
    }
}
