using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients.Applications;

/// <summary>Two instances of a web application share the pages that ASP.NET Core's output cache keeps on three nodes.</summary>
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class OutputCacheTests
{
    private const int Pages = 20;

    [SystemFact]
    public async Task Pages_stay_cached_across_a_node_failure_until_their_tag_is_evicted()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using ConnectionMultiplexer connection = Connections.Open(cluster);
        var renderCounts = new int[Pages];
        await using WebApplication first = await Start(connection, renderCounts), second = await Start(connection, renderCounts);

        string[] pages = await Read(first);
        (await Read(second)).ShouldBe(pages);
        renderCounts.ShouldAllBe(static times => times == 1);

        Connections.KillNodeOf(connection, cluster);
        await Connections.Retry(() => connection.GetDatabase().PingAsync());
        (await Read(second)).ShouldBe(pages);
        (await Read(first)).ShouldBe(pages);
        renderCounts.ShouldAllBe(static times => times == 1);

        await first.Services.GetRequiredService<IOutputCacheStore>().EvictByTagAsync("even", CancellationToken.None);
        string[] later = await Read(second);
        later.Where(static (_, page) => page % 2 == 1).ShouldBe(pages.Where(static (_, page) => page % 2 == 1));
        renderCounts.ShouldBe(Enumerable.Range(0, Pages).Select(static page => page % 2 == 0 ? 2 : 1));
        (await Read(first)).ShouldBe(later);
    }

    private static async Task<string[]> Read(WebApplication application)
    {
        using var client = new HttpClient { BaseAddress = new Uri(application.Urls.Single()) };
        var pages = new string[Pages];
        for (int page = 0; page < Pages; page++)
            pages[page] = await client.GetStringAsync(string.Create(CultureInfo.InvariantCulture, $"/{(page % 2 == 0 ? "even" : "odd")}/{page}"));
        return pages;
    }

    private static async Task<WebApplication> Start(ConnectionMultiplexer connection, int[] renderCounts)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddStackExchangeRedisOutputCache(
            options => options.ConnectionMultiplexerFactory = () => Task.FromResult<IConnectionMultiplexer>(connection));
        builder.Services.AddOutputCache();
        WebApplication application = builder.Build();
        application.UseOutputCache();
        foreach (string tag in new[] { "even", "odd" })
        {
            application.MapGet($"/{tag}/{{page:int}}", (int page) => $"{page} made {Interlocked.Increment(ref renderCounts[page])} times")
                .CacheOutput(policy => policy.Expire(TimeSpan.FromMinutes(10)).Tag(tag).SetVaryByHost(false)); // each instance has a port of its own
        }
        await application.StartAsync();
        return application;
    }
}
