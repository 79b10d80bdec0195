namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Runs an uncontended transaction on the partitions of two coordinators, and kills one of them at each step in turn.
/// </summary>
public sealed class TransactionCommitTests
{
    private const int StepsMax = 16;

    [Theory]
    [InlineData(0, 1)]
    [InlineData(0, 2)]
    [InlineData(1, 1)]
    [InlineData(1, 2)]
    public void A_transaction_commits_atomically_and_once_if_a_coordinator_dies(int dying, int keysInEach)
    {
        for (int steps = 0; steps < StepsMax; steps++)
        {
            var cluster = new LoopCluster(3);
            string[] keys = [.. Enumerable.Range(0, 2 * keysInEach).Select(key => $"{TagOf(cluster, key % 2)}{key}")];
            cluster[2].Call("MULTI").ShouldBe("+OK");
            foreach (string key in keys)
                cluster[2].Call("INCR", key).ShouldBe("+QUEUED");
            cluster[2].Send("EXEC").ShouldBeEmpty();
            for (int step = 0; step < steps; step++)
                cluster.RunOnce();

            cluster.Kill(dying);
            cluster.Elapse(5_000);

            cluster[2].TakeOutput().ShouldBe($"*{keys.Length}{string.Concat(keys.Select(static _ => " :1"))}", $"after {steps} steps");
            keys.ShouldAllBe(key => cluster[2].CallAndWait("GET", key) == "$1 1");
        }
    }

    private static string TagOf(LoopCluster cluster, int coordinator) =>
        Enumerable.Range(0, 100).Select(static tag => $"{{{tag}}}").First(tag => cluster[0].ReplicasOf(tag)[0] == coordinator);
}
