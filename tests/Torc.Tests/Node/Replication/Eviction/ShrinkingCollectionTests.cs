namespace Torc.Tests.Node.Replication.Eviction;

public sealed class ShrinkingCollectionTests
{
    [Theory]
    [InlineData("HSET c {0} {1}", "HDEL c 1")]
    [InlineData("SADD c {0}{1}", "SPOP c")]
    [InlineData("RPUSH c {1}", "LPOP c")]
    [InlineData("ZADD c {0} {0}{1}", "ZREMRANGEBYRANK c 0 0")]
    [InlineData("RPUSH c {1}", "DEL c")]
    [InlineData("RPUSH c {1}", "FLUSHALL")]
    public void A_large_collection_can_shrink_when_the_node_is_above_its_limit(string grow, string shrink)
    {
        LoopCluster cluster = Caches.Open("noeviction");
        int added = 0;
        while (!Ask(string.Format(null, grow, added, Caches.Value)).StartsWith("-OOM", StringComparison.Ordinal))
            (++added).ShouldBeLessThan(10 * Caches.KeyCapacity);
        // Lower the store's limit, as the server does when the rest of the process uses more memory.
        cluster[0].SetMemoryLimit(Caches.MemoryBytes * 3 / 4);
        cluster.Elapse(100);

        Ask(shrink).ShouldNotStartWith("-");

        string Ask(string command) => Caches.Ask(cluster, 0, command.Split(' '));
    }
}
