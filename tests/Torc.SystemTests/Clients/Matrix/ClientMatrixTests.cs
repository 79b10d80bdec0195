using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Clients.Matrix;

/// <summary>
/// Runs the same checks with real client libraries in many languages, against Torc and against a Redis Cluster, which
/// confirms the expected answers.
/// </summary>
public sealed class ClientMatrixTests(ITestOutputHelper output)
{
    [SystemFact]
    public void Every_client_gets_the_right_answers_from_a_redis_cluster()
    {
        using var servers = new RedisMatrixServers();
        Run(servers);
    }

    [SystemFact]
    public void Every_client_gets_the_right_answers_from_torc()
    {
        using var servers = new TorcMatrixServers();
        Run(servers);
    }

    private void Run(IMatrixServers servers)
    {
        using var run = new MatrixRun(servers);
        run.RunChecks("all nodes up");
        Task join = Task.Run(servers.Join);
        do
            run.RunChecks("a node joins");
        while (!join.IsCompleted);
        join.GetAwaiter().GetResult();
        run.RunChecks("a node joined");
        servers.KillOne();
        run.RunChecks("a node was killed");

        foreach (string line in run.Slowest.Concat(run.Crashed))
            output.WriteLine(line);
        run.Problems.ShouldBeEmpty();
    }
}
