using Torc.Node;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Tests that XACK does not copy a large consumer group's pending entries, when the stream is stored as an on-disk B+
/// tree (paged).
/// </summary>
public sealed class PagedGroupTests
{
    private const int Pending = 30_000, GroupBytes = 10 * Pending;

    private readonly LoopCluster _cluster = new(
        nodes: 1, partitions: 1, shards: 1,
        options: new NodeOptions
        {
            ChunkedRowBytesMin = 64 << 10,
            Paging = new PagingOptions { UnpagedBytesMax = 64 << 10 },
        },
        storage: new StorageOptions { SegmentBytes = 4 << 20, LargeRows = new LargeCollections() });

    public PagedGroupTests()
    {
        const string Fill = "for id = ARGV[1], ARGV[1] + 999 do redis.call('XADD', KEYS[1], id, 'f', 'v') end";
        for (int first = 1; first <= Pending; first += 1_000)
            _cluster.Ask(0, "EVAL", Fill, "1", "x", $"{first}").ShouldNotStartWith("-");
        _cluster.Ask(0, "XGROUP", "CREATE", "x", "g", "0").ShouldBe("+OK");
        _cluster.Ask(0, "XREADGROUP", "GROUP", "g", "c", "STREAMS", "x", ">").ShouldNotStartWith("-");
        _cluster.Elapse(5_000);
        _cluster.RowOf(0, "x")!.IsPaged.ShouldBeTrue();
    }

    [Fact]
    public void An_acknowledgment_allocates_no_copy_of_the_group()
    {
        // Take the minimum of several calls, because a garbage collection can free the cached buffers, which the next
        // call then allocates again.
        long bytes = Enumerable.Range(1, 20).Min(id => AllocatedBy(() => Acknowledge(id * 1_000)));

        bytes.ShouldBeLessThan(GroupBytes / 10);
    }

    [Fact]
    public void Replaying_acknowledgments_allocates_no_copy_of_the_group_for_each()
    {
        const int Count = 200;
        for (int id = 1; id <= Count; id++)
            Acknowledge(id * 100);
        _cluster.Restart();

        long bytes = AllocatedBy(
            () => _cluster.Ask(0, "XPENDING", "x", "g").ShouldStartWith($"*4 :{Pending - Count} "));

        bytes.ShouldBeLessThan(Count * GroupBytes / 5);
    }

    private static long AllocatedBy(Action action)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        action();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private void Acknowledge(int id) => _cluster.Ask(0, "XACK", "x", "g", $"{id}").ShouldBe(":1");
}
