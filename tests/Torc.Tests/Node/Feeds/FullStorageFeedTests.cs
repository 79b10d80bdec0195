using Torc.Storage;
using Torc.Tests.Node.Replication.Transactions;

namespace Torc.Tests.Node.Feeds;

/// <summary>
/// Tests deletes when memory or disk is full. Deleting a key that a change feed covers (records) also writes a feed
/// entry, so it is allowed only if it frees more space than it takes.
/// </summary>
public sealed class FullStorageFeedTests
{
    [Theory]
    [InlineData(1, StorageMode.Memory)]
    [InlineData(3, StorageMode.Memory)]
    [InlineData(1, StorageMode.Log)]
    [InlineData(3, StorageMode.Log)]
    public void A_covered_key_can_be_deleted_if_that_frees_space(int nodes, StorageMode mode)
    {
        LoopCluster cluster = FullCluster.Open(nodes, mode, shards: 1).WithFeed();
        string key = new('k', 200); // long, so that its feed entry cannot fit in the remaining space
        cluster.Await($"MSET {key}small v {key}large {new string('v', 1_500)}").ShouldBe("+OK");
        cluster.Elapse(100);
        cluster.Fill();
        for (int filler = 0; cluster.Await($"MSET a{filler} v b{filler} v") == "+OK"; filler++)
            filler.ShouldBeLessThan(1_000);

        cluster.Await($"SET {key}small w").ShouldStartWith(FullCluster.RefusalOf(mode));
        cluster.Await($"DEL {key}small").ShouldStartWith(FullCluster.RefusalOf(mode));
        cluster.Await($"DEL {key}large").ShouldBe(":1");
        cluster.Await("TORC.FEED DROP f").ShouldBe("+OK");
        cluster.Await($"DEL {key}small").ShouldBe(":1");
    }
}
