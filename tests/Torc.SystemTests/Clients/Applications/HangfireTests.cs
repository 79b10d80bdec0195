using Hangfire;
using Hangfire.Redis.StackExchange;
using Hangfire.Storage;
using StackExchange.Redis;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients.Applications;

/// <summary>Hangfire keeps its queue, schedule and results on three nodes.</summary>
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class HangfireTests
{
    private const int Jobs = 15, AllJobs = 2 * Jobs + 3;

    [SystemFact]
    public async Task Every_job_runs_once_when_a_node_is_killed_while_workers_are_busy()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using ConnectionMultiplexer connection = Connections.Open(cluster);
        var storage = new RedisStorage(connection, new RedisStorageOptions { FetchTimeout = TimeSpan.FromSeconds(1) });
        var client = new BackgroundJobClient(storage);
        var schedule = new RecurringJobManager(storage);
        using var server = new BackgroundJobServer(
            new BackgroundJobServerOptions
            {
                WorkerCount = CountedJob.Workers,
                SchedulePollingInterval = TimeSpan.FromMilliseconds(200),
                ShutdownTimeout = TimeSpan.FromSeconds(1),
            },
            storage);

        for (int job = 0; job < Jobs; job++)
            Add(client, job);
        CountedJob.Started.Wait(Wait.Timeout).ShouldBeTrue();
        Connections.KillNodeOf(connection, cluster);
        await Connections.Retry(() => connection.GetDatabase().PingAsync());
        CountedJob.Resume.Set();

        string last = "";
        for (int job = Jobs; job < 2 * Jobs; job++)
            last = Add(client, job);
        client.ContinueJobWith(last, () => CountedJob.Run(2 * Jobs));
        client.Schedule(() => CountedJob.Run(2 * Jobs + 1), TimeSpan.FromMilliseconds(300));
        schedule.AddOrUpdate("nightly", () => CountedJob.Run(2 * Jobs + 2), Cron.Never);
        schedule.Trigger("nightly");

        Wait.Until("all jobs", static () => CountedJob.Runs.Count == AllJobs, details: static () => $"{CountedJob.Runs.Count} ran");
        IMonitoringApi monitor = storage.GetMonitoringApi();
        Wait.Until("all jobs to be reported as succeeded", () => monitor.SucceededListCount() == AllJobs,
            details: () => $"{monitor.SucceededListCount()} succeeded");
        monitor.FailedCount().ShouldBe(0);
        CountedJob.Runs.Values.ShouldAllBe(static times => times == 1);
    }

    private static string Add(BackgroundJobClient client, int job) => client.Enqueue(() => CountedJob.Run(job));
}
