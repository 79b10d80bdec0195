using Torc.Node.Clients.Monitoring;

namespace Torc.Tests.Node.Clients.Monitoring;

public sealed class NodeMetricsTests
{
    [Fact]
    public void Each_error_is_counted_once_and_a_rejected_command_is_not_counted_as_a_call()
    {
        LoopNode node = new LoopCluster(nodes: 1)[0];
        node.Call("SET", "a", "word");
        node.Call("GET");
        node.Call("NOPE");
        node.Call("INCR", "a");
        node.Call("CLIENT", "NOPE");

        string info = node.Call("INFO", "stats", "errorstats");

        info.ShouldContain("total_error_replies:4 ");
        info.ShouldContain("errorstat_ERR:count=4");
        CommandCounter get = Counter(node, "get"), increment = Counter(node, "incr");
        (get.Calls, get.Rejected, get.Failed).ShouldBe((0, 1, 0));
        (increment.Calls, increment.Rejected, increment.Failed).ShouldBe((1, 0, 1));
    }

    [Fact]
    public void Hits_and_misses_count_reads_and_writes_that_return_the_old_value()
    {
        LoopNode node = new LoopCluster(nodes: 1)[0];
        foreach (string command in new[]
        {
            "SET a 1", "GET a", "GET none", "MGET a none a", "EXISTS a", "TTL a", "SET a 2 GET", "GETSET a 3",
            "SETNX a 4", "INCR a", "RENAME a b", "GETDEL b", "GETDEL b", "DEL b"
        })
            node.Call(command.Split(' '));
        HitsAndMisses(node).ShouldBe((8, 3));
        node.Call("NOPE").ShouldStartWith("-ERR");
        node.Call("INFO", "stats").ShouldContain("total_error_replies:1 ");

        node.Call("CONFIG", "RESETSTAT").ShouldBe("+OK");

        HitsAndMisses(node).ShouldBe((0, 0));
        string info = node.Call("INFO", "stats", "errorstats", "latencystats");
        info.ShouldContain("keyspace_hits:0 ");
        info.ShouldContain("total_error_replies:0 ");
        info.ShouldNotContain("errorstat_ERR");
        info.ShouldNotContain("latency_percentiles_usec_get");
    }

    [Fact]
    public void Expired_keys_are_counted_once_across_the_cluster()
    {
        var cluster = new LoopCluster(nodes: 3);
        for (int key = 0; key < 10; key++)
            cluster[0].Call("SET", $"key{key}", "1", "PX", "500").ShouldBe("+OK");
        cluster.Elapse(5_000);
        Enumerable.Range(0, 3).Sum(node => cluster[node].Node.KeyStats.Expired).ShouldBe(10);
    }

    [Fact]
    public void Percentiles_are_within_an_eighth()
    {
        var counter = new CommandCounter("x");
        for (int micros = 1; micros <= 10_000; micros++)
            counter.Count(micros, 1);
        ((double)counter.Percentile(0.5)).ShouldBeInRange(5_000, 5_000 * 1.125);
        ((double)counter.Percentile(0.99)).ShouldBeInRange(9_900, 9_900 * 1.125);
        Enumerable.Range(0, NodeMetrics.LatencyBuckets).Sum(counter.InBucket).ShouldBe(10_000);
        counter.InBucket(1).ShouldBe(1);
        counter.InBucket(4).ShouldBe(8);
        new CommandCounter("y").Percentile(0.5).ShouldBe(0);
    }

    private static (long, long) HitsAndMisses(LoopNode node) => (node.Node.KeyStats.Hits, node.Node.KeyStats.Misses);

    private static CommandCounter Counter(LoopNode node, string name) => node.Node.Metrics.Commands.Single(command => command.Name == name);
}
