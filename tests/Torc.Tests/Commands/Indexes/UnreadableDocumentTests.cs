using Torc.Storage;

namespace Torc.Tests.Commands.Indexes;

/// <summary>Tests disk read errors on the only replica, where no catch-up rebuilds an index.</summary>
public sealed class UnreadableDocumentTests
{
    private const int Documents = 3;

    /// <summary>A build reads a long document twice: in its scan, and when it indexes the document.</summary>
    [Fact]
    public void A_transient_read_error_at_any_point_of_a_build_hides_no_document()
    {
        IndexedCluster intact = WithColdDocuments();
        long before = intact[0].Disks[0].Calls.Reads;
        intact.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        intact.Count(0).ShouldBe($"{Documents}");
        long reads = intact[0].Disks[0].Calls.Reads - before;
        reads.ShouldBeGreaterThanOrEqualTo(2 * Documents);

        List<int> incomplete = [];
        for (int goodReads = 0; goodReads < reads; goodReads++)
        {
            IndexedCluster cluster = WithColdDocuments();
            cluster[0].Disks[0].FailNextReads(ColdRead.AttemptsMax, goodReads);
            cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
            string first = cluster.Count(0);
            cluster.Loop.Elapse(2_000);
            bool isRight = first == $"{Documents}" || first.StartsWith("-DAMAGED", StringComparison.Ordinal);
            if (!isRight || cluster.Count(0) != $"{Documents}")
                incomplete.Add(goodReads);
        }
        incomplete.ShouldBeEmpty();
    }

    private static IndexedCluster WithColdDocuments()
    {
        var storage = new StorageOptions { SegmentBytes = 1 << 17, ResidentBytesMax = 1 };
        var cluster = new IndexedCluster(1, partitions: 1, shards: 1, storage);
        string padding = new('.', 20_000);
        for (int key = 0; key < Documents; key++)
            cluster.Ask(0, $"HSET d:{key} n {key} padding {padding}").ShouldBe(":2");
        cluster.Ask(0, "SELECT 1").ShouldBe("+OK");
        for (int key = 0; key < 50; key++)
            cluster.Ask(0, $"SET filler:{key} {padding}").ShouldBe("+OK");
        cluster.Ask(0, "SELECT 0").ShouldBe("+OK");
        cluster.Loop.Elapse(1_000);
        cluster[0].Disks[0].IsCached = static () => false;
        return cluster;
    }
}
