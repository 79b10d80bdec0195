using Torc.Commands;
using Torc.Commands.PrefixIndexes;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.PrefixWatches;

public sealed class WatchValueCacheTests
{
    [Fact]
    public void Keys_count_toward_the_limit_of_32_MB()
    {
        var cache = new WatchValueCache();
        byte[] key = new byte[1_000_000], value = new byte[1_000_000];
        WatchValueId[] ids = [.. Enumerable.Range(1, 40).Select(IdOf)];

        foreach (WatchValueId id in ids)
            cache.Add(id, key, value, expiryMs: long.MaxValue, now: default);

        ids.Count(id => cache.Find(id, key, wallMs: 0, now: default) is not null).ShouldBe(16);
    }

    [Theory]
    [InlineData(58_000, true)]
    [InlineData(62_000, false)]
    public void A_shard_with_no_prefix_index_left_drops_a_value_after_an_idle_minute(int idleMs, bool isCached)
    {
        var cluster = new LoopCluster(1, partitions: 1, shards: 1);
        Shard shard = cluster[0].Node.Shards[0];
        WatchValueCache cache = shard.PrefixIndexes.WatchValues;
        cache.Add(IdOf(1), "key"u8.ToArray(), "value"u8.ToArray(), expiryMs: long.MaxValue, shard.Now);

        cluster.Elapse(idleMs);

        (cache.Find(IdOf(1), "key"u8, shard.Now.WallMs, shard.Now) is not null).ShouldBe(isCached);
    }

    private static WatchValueId IdOf(int number) => new(Keyspace: 0, (ulong)number, RespProtocol.Resp2);
}
