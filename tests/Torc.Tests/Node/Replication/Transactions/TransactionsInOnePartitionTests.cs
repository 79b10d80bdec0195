using Torc.Core.Maps;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>Tests the legacy commit protocol (below cluster level 7) when its coordinator dies at any step.</summary>
public sealed class TransactionsInOnePartitionTests
{
    private const int StepsMax = 40;

    /// <summary>
    /// Both outcomes must occur: an early failure aborts the transaction, and a late one cannot stop it.
    /// </summary>
    [Fact]
    public void All_keys_are_changed_or_none()
    {
        var outcomes = new HashSet<string>();
        for (int steps = 0; steps < StepsMax; steps++)
            outcomes.Add(KillAfter(steps));

        outcomes.ShouldBe(["*3 $1 0 $1 0 $1 0", "*3 $1 1 $1 1 $1 1"], ignoreOrder: true);
    }

    /// <summary>
    /// The client's node retries the transaction at the next coordinator, and it must take effect once.
    /// </summary>
    [Fact]
    public void An_acknowledged_transaction_has_changed_all_its_keys()
    {
        int answered = 0;
        for (int steps = 0; steps < StepsMax; steps++)
        {
            (LoopCluster cluster, int coordinator, int client) = Begin("INCR", steps);
            cluster.Kill(coordinator);
            cluster.Elapse(10_000);
            bool isDone = cluster[client].TakeOutput() == "*3 :1 :1 :1";
            answered += isDone ? 1 : 0;
            cluster[client].CallAndWait("MGET", "{t}a", "{t}b", "{t}c")
                .ShouldBeOneOf(isDone ? ["*3 $1 1 $1 1 $1 1"] : ["*3 $1 1 $1 1 $1 1", "*3 $1 0 $1 0 $1 0"]);
        }
        answered.ShouldBeGreaterThan(StepsMax / 2);
    }

    private static string KillAfter(int steps)
    {
        (LoopCluster cluster, int coordinator, int client) = Begin("INCR", steps);
        cluster.Kill(client);
        cluster.Kill(coordinator);
        cluster.RestartLinks(client);
        cluster.Elapse(20_000);
        int reader = 3 - client - coordinator;
        return cluster[reader].CallAndWait("MGET", "{t}a", "{t}b", "{t}c");
    }

    /// <summary>
    /// Sends a transaction through a node that is not the keys' coordinator, and runs the given number of message
    /// delivery steps.
    /// </summary>
    private static (LoopCluster Cluster, int Coordinator, int Client) Begin(string command, int steps)
    {
        var cluster = new LoopCluster(3, levelMax: ClusterLevel.Collections);
        int coordinator = cluster[0].ReplicasOf("{t}a")[0], client = (coordinator + 1) % 3;
        cluster[client].Call("MSET", "{t}a", "0", "{t}b", "0", "{t}c", "0").ShouldBe("+OK");
        cluster[client].Call("MULTI").ShouldBe("+OK");
        foreach (string key in (string[])["{t}a", "{t}b", "{t}c"])
            cluster[client].Call(command, key).ShouldBe("+QUEUED");
        cluster[client].Send("EXEC").ShouldBeEmpty();
        for (int step = 0; step < steps; step++)
            cluster.RunOnce();
        return (cluster, coordinator, client);
    }
}
