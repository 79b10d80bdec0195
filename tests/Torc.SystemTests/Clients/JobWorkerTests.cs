using Torc.SystemTests.Clients.Matrix;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients;

/// <summary>
/// Runs Celery and Sidekiq with a worker process on one node and producers on two. Covers job groups, delayed jobs and
/// retries.
/// </summary>
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class JobWorkerTests
{
    [SystemFact]
    public Task Celery_keeps_working_when_a_node_is_killed() => CheckAsync(Tool.Python, "python/celery_jobs.py");

    [SystemFact]
    public Task Sidekiq_keeps_working_when_a_node_is_killed() => CheckAsync("ruby", "ruby/sidekiq_jobs.rb");

    /// <summary>
    /// Runs the script, and halfway through kills a node that has no clients but coordinates a third of the keys.
    /// </summary>
    private static async Task CheckAsync(string interpreter, string script)
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using var application = new ScriptClient([interpreter, script], [$"{cluster[0].Port}", $"{cluster[2].Port}"]);

        (await application.AskAsync("half of the jobs").WaitAsync(2 * Wait.Timeout)).ShouldBe("half-way");
        cluster[1].Kill();

        (await application.AskAsync("the others").WaitAsync(2 * Wait.Timeout)).ShouldBe("ok");
    }
}
