using System.Collections.Concurrent;
using StackExchange.Redis;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients.Applications;

/// <summary>Workers consume and acknowledge orders from a stream while a node is killed.</summary>
public sealed class WorkStreamTests
{
    private const int Orders = 120, Workers = 3;
    private static readonly RedisKey Stream = "orders";

    [SystemFact]
    public async Task Every_order_is_processed_when_a_node_is_killed()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using ConnectionMultiplexer shop = Connections.Open(cluster);
        ConnectionMultiplexer[] connections = [.. Enumerable.Range(0, Workers).Select(_ => Connections.Open(cluster))];
        (await shop.GetDatabase().StreamCreateConsumerGroupAsync(Stream, "workers", StreamPosition.NewMessages)).ShouldBeTrue();
        var done = new ConcurrentDictionary<int, int>();
        using var end = new CancellationTokenSource();
        Task[] workers = [.. connections.Select((connection, worker) => Task.Run(() => Work(connection.GetDatabase(), $"worker-{worker}", done, end.Token)))];

        for (int order = 0; order < Orders; order++)
        {
            if (order == Orders / 2)
                Connections.KillNodeOf(shop, cluster);
            // Retrying an interrupted XADD may add the order twice.
            await Connections.Retry(() => shop.GetDatabase().StreamAddAsync(Stream, "order", order));
        }

        Wait.Until("all orders", () => done.Count == Orders, details: () => $"{done.Count} are done");
        Wait.Until("nothing to be pending",
            () => Connections.Retry(() => shop.GetDatabase().StreamPendingAsync(Stream, "workers"))
            .GetAwaiter().GetResult().PendingMessageCount == 0);
        await end.CancelAsync();
        await Task.WhenAll(workers);
        done.Keys.Order().ShouldBe(Enumerable.Range(0, Orders));
        Array.ForEach(connections, static connection => connection.Dispose());
    }

    /// <summary>
    /// Processes new entries, and claims entries that were delivered to any worker but not acknowledged.
    /// </summary>
    private static async Task Work(IDatabase database, string name, ConcurrentDictionary<int, int> done, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            StreamEntry[] entries = await Connections.Retry(
                () => database.StreamReadGroupAsync(Stream, "workers", name, StreamPosition.NewMessages, count: 5));
            if (entries.Length == 0)
                entries = (await Connections.Retry(() => database.StreamAutoClaimAsync(
                    Stream, "workers", name, minIdleTimeInMs: 1_000, "0-0", count: 5))).ClaimedEntries;
            foreach (StreamEntry entry in entries)
            {
                done.AddOrUpdate((int)entry["order"], 1, static (_, times) => times + 1);
                await Connections.Retry(() => database.StreamAcknowledgeAsync(Stream, "workers", entry.Id));
            }
            if (entries.Length == 0)
                await Task.Delay(10, CancellationToken.None);
        }
    }
}
