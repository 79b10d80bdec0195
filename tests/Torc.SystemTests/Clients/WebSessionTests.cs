using System.Globalization;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients;

/// <summary>An ASP.NET Core application stores its sessions and cache on three nodes, one of which is killed.</summary>
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class WebSessionTests(ITestOutputHelper output)
{
    private const int Visitors = 12, VisitsBefore = 40, VisitsAfter = 80;

    [SystemFact]
    public async Task Sessions_survive_when_a_node_is_killed()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        await using WebApplication application = await Start(cluster);
        var address = new Uri(application.Urls.Single());
        IDistributedCache cache = application.Services.GetRequiredService<IDistributedCache>();
        await cache.SetStringAsync("greeting", "hello", new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(5) });

        var visited = new CountdownEvent(Visitors);
        using var killed = new ManualResetEventSlim();
        Task<int>[] visitors = [.. Enumerable.Range(0, Visitors).Select(_ => Task.Run(() => Visit(address, visited, killed)))];
        visited.Wait(Wait.Timeout).ShouldBeTrue();
        cluster[1].Kill();
        killed.Set();
        int[] refused = await Task.WhenAll(visitors);

        output.WriteLine($"{refused.Sum()} of {Visitors * (VisitsBefore + VisitsAfter)} visits got status 503");
        (await cache.GetStringAsync("greeting")).ShouldBe("hello");
        await cache.RemoveAsync("greeting");
        (await cache.GetStringAsync("greeting")).ShouldBeNull();
    }

    /// <summary>
    /// Sends requests that each increment a counter in the session, and returns how many failed with status 503. A
    /// failed request may or may not have incremented the counter.
    /// </summary>
    private static async Task<int> Visit(Uri address, CountdownEvent visited, ManualResetEventSlim killed)
    {
        using var client = new HttpClient(new HttpClientHandler { CookieContainer = new CookieContainer() }) { BaseAddress = address };
        int last = 0, refused = 0, indeterminate = 0;
        for (int visit = 0; visit < VisitsBefore + VisitsAfter; visit++)
        {
            if (visit == VisitsBefore)
            {
                visited.Signal();
                killed.Wait(Wait.Timeout);
            }
            using HttpResponseMessage answer = await client.GetAsync("/count");
            if (answer.StatusCode == HttpStatusCode.ServiceUnavailable)
            {
                refused++;
                indeterminate++;
                await Task.Delay(50);
                continue;
            }
            int count = int.Parse(await answer.Content.ReadAsStringAsync(), CultureInfo.InvariantCulture);
            count.ShouldBeInRange(last + 1, last + 1 + indeterminate);
            (last, indeterminate) = (count, 0);
        }
        last.ShouldBeGreaterThanOrEqualTo(VisitsBefore + VisitsAfter - refused);
        refused.ShouldBeLessThan(VisitsAfter / 2, "the application continues with the remaining nodes");
        return refused;
    }

    private static async Task<WebApplication> Start(TorcCluster cluster)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddStackExchangeRedisCache(options =>
        {
            options.ConfigurationOptions = new ConfigurationOptions { AbortOnConnectFail = false, SyncTimeout = 5_000, AsyncTimeout = 5_000 };
            foreach (TorcNode node in cluster.Nodes)
                options.ConfigurationOptions.EndPoints.Add(IPAddress.Loopback, node.Port);
        });
        builder.Services.AddSession();
        WebApplication application = builder.Build();
        application.UseSession();
        application.MapGet("/count", (Delegate)Count);
        await application.StartAsync();
        return application;
    }

    private static async Task<IResult> Count(HttpContext context)
    {
        ISession session = context.Session;
        try
        {
            await session.LoadAsync();
            int count = (session.GetInt32("count") ?? 0) + 1;
            session.SetInt32("count", count);
            await session.CommitAsync();
            return Results.Text(count.ToString(CultureInfo.InvariantCulture));
        }
        catch (Exception error) when (error is RedisException or TimeoutException)
        {
            return Results.StatusCode(StatusCodes.Status503ServiceUnavailable);
        }
    }
}
