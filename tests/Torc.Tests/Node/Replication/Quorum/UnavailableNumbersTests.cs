namespace Torc.Tests.Node.Replication.Quorum;

/// <summary>
/// Tests that the replica counts in an UNAVAILABLE error explain the refusal, and that errors describe reads as reads.
/// </summary>
public sealed class UnavailableNumbersTests
{
    [Theory]
    [InlineData("GET")]
    [InlineData("INCR")]
    public void A_replica_that_came_back_too_late_is_not_counted_as_available(string command)
    {
        var cluster = new LoopCluster(3, options: LoopCluster.TwoRounds);
        string key = KeyCoordinatedByFirstNode(cluster);
        cluster.Kill(2);
        cluster.Cut(0, 1);
        cluster[0].Call(command, key).ShouldBe("");
        cluster.RestartLinks(2);
        cluster.Run();
        cluster.Cut(0, 2);
        cluster.Elapse(200);
        cluster.Kill(1);
        cluster[0].TakeOutput().ShouldContain(
            "needs 2 of 3 replicas, but only 1 is available (1 more is up, but was unreachable or refused this "
            + "request); try again");
    }

    [Theory]
    [InlineData("GET")]
    [InlineData("INCR")]
    public void Each_quorum_reports_the_data_center_that_lacks_replicas(string command)
    {
        var cluster = new LoopCluster(6, dataCenters: 2);
        cluster.Kill(1);
        cluster.Kill(3);
        cluster[0].Call("TORC.CONSISTENCY", "READ", "EACH_QUORUM", "WRITE", "EACH_QUORUM").ShouldBe("+OK");
        string dataCenter = cluster[0].Node.View.Map!.NodeOf(5)!.DataCenter;
        cluster[0].Call(command, "k")
            .ShouldContain($"needs 2 of 3 replicas in data center {dataCenter}, but only 1 is up and in sync");
    }

    [Theory]
    [InlineData(2, "QUORUM", "2 of 3 replicas, but only 1 is")]
    [InlineData(1, "ALL", "3 of 3 replicas, but only 2 are")]
    public void The_error_of_a_blocking_read_describes_it_as_a_read(int nodesDown, string level, string numbers)
    {
        var cluster = new LoopCluster(3);
        for (int node = 1; node <= nodesDown; node++)
            cluster.Kill(node);
        cluster[0].Call("TORC.CONSISTENCY", "READ", "ONE", "WRITE", level).ShouldBe("+OK");
        cluster[0].Call("XREAD", "BLOCK", "1000", "STREAMS", "k", "$")
            .ShouldStartWith($"-UNAVAILABLE the locking read needs {numbers} up and in sync");
    }

    [Fact]
    public void The_timeout_of_a_forwarded_read_describes_it_as_a_read()
    {
        var cluster = new LoopCluster(4);
        string key = Keys.First(name => !cluster[0].ReplicasOf(name).Contains((ushort)0));
        for (int node = 1; node < 4; node++)
            cluster.Cut(0, node);
        cluster[0].Call("GET", key).ShouldBe("");
        cluster.Elapse(cluster.Options.ForwardTimeoutMs + 100);
        cluster[0].TakeOutput().ShouldStartWith("-TIMEOUT the read did not complete: ");
    }

    private static IEnumerable<string> Keys => Enumerable.Range(0, 1000).Select(static i => $"key{i}");

    private static string KeyCoordinatedByFirstNode(LoopCluster cluster) =>
        Keys.First(name => cluster[0].ReplicasOf(name)[0] == 0);
}
