using Torc.Node.Replication.Paging;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Tests the memory brake, which pauses writes to paged collections while the process is above its memory limit.
/// </summary>
public sealed class PagedBrakeTests
{
    [Fact]
    public void Writes_pause_in_the_middle_of_a_pipeline_when_the_process_exceeds_its_limit()
    {
        const int writes = 40;
        LoopCluster cluster = PagedCluster.Of(1, PagedCluster.Tiny with { MemoryBytesMax = 8 << 20 });
        cluster.FillHash("h", thousands: 2);
        cluster.Elapse(5_000);
        cluster.Ask(0, "HGET", "h", "field7").ShouldBe("$6 value7");
        cluster.RowOf(0, "h")!.IsPaged.ShouldBeTrue();
        RowMemory memory = cluster.ShardOf(0).Paging.Memory;
        cluster[0].Node.MemoryBrake = static _ => true;

        cluster[0].SendPipelined([.. Enumerable.Range(0, writes).Select(static field => $"HSET h new{field} value")]);
        cluster.Elapse(200);

        memory.IsFull.ShouldBeTrue();
        string replies = cluster[0].TakeOutput();
        replies.Count(static letter => letter == ':').ShouldBeLessThan(writes / 4);
        cluster[0].Node.MemoryBrake = static _ => false;
        cluster.Elapse(200);
        (replies + cluster[0].TakeOutput()).Split(":1").Length.ShouldBe(writes + 1);
        cluster.Ask(0, "HLEN", "h").ShouldBe($":{2_000 + writes}");
    }
}
