using Microsoft.Extensions.Caching.StackExchangeRedis;
using StackExchange.Redis;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Backplane.StackExchangeRedis;
using ZiggyCreatures.Caching.Fusion.Serialization.SystemTextJson;

namespace Torc.SystemTests.Clients.Applications;

/// <summary>
/// Two FusionCache instances use three nodes as their distributed cache, and as the backplane that invalidates each
/// other's local caches.
/// </summary>
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class FusionCacheTests
{
    private const int Keys = 50;

    [SystemFact]
    public async Task Instances_see_each_others_changes_also_after_a_node_died()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using ConnectionMultiplexer one = Connections.Open(cluster), other = Connections.Open(cluster);
        using FusionCache first = Make(one), second = Make(other);

        await Change(first, "old");
        await Expect(second, "old"); // Reads from the cluster and fills the local cache.
        await Change(first, "new");
        await Expect(second, "new"); // The backplane has invalidated the local cache.

        Connections.KillNodeOf(one, cluster);
        await Connections.Retry(() => one.GetDatabase().PingAsync());
        await Connections.Retry(() => other.GetDatabase().PingAsync());
        await Change(second, "newest");
        await Expect(first, "newest");
        await first.RemoveAsync("key:0");
        Wait.Until("the removal at the other instance", () => !second.TryGet<string>("key:0").HasValue);
    }

    private static async Task Change(FusionCache cache, string value)
    {
        for (int key = 0; key < Keys; key++)
            await cache.SetAsync($"key:{key}", $"{value} {key}");
    }

    private static async Task Expect(FusionCache cache, string value)
    {
        for (int key = 0; key < Keys; key++)
        {
            string found = "";
            DateTime end = DateTime.UtcNow + Wait.Timeout;
            while (found != $"{value} {key}" && DateTime.UtcNow < end)
            {
                found = await cache.GetOrDefaultAsync($"key:{key}", "nothing") ?? "null";
                await Task.Delay(found == $"{value} {key}" ? 0 : 20);
            }
            found.ShouldBe($"{value} {key}");
        }
    }

    private static FusionCache Make(ConnectionMultiplexer connection)
    {
        var cache = new FusionCache(new FusionCacheOptions
        {
            DefaultEntryOptions = new FusionCacheEntryOptions(TimeSpan.FromMinutes(10))
            {
                AllowBackgroundDistributedCacheOperations = false,
                AllowBackgroundBackplaneOperations = false
            },
            AutoRecoveryDelay = TimeSpan.FromMilliseconds(500),
            WaitForInitialBackplaneSubscribe = true,
        });
        Task<IConnectionMultiplexer> Connection() => Task.FromResult<IConnectionMultiplexer>(connection);
        cache.SetupDistributedCache(
            new RedisCache(new RedisCacheOptions { ConnectionMultiplexerFactory = Connection }),
            new FusionCacheSystemTextJsonSerializer());
        cache.SetupBackplane(new RedisBackplane(new RedisBackplaneOptions { ConnectionMultiplexerFactory = Connection }));
        return cache;
    }
}
