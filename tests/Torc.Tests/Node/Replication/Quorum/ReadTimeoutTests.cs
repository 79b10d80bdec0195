using Torc.Node;

namespace Torc.Tests.Node.Replication.Quorum;

/// <summary>Tests <c>read-timeout-ms</c> on a node whose peers are silent, but do not count as down yet.</summary>
public sealed class ReadTimeoutTests
{
    private const int TimeoutMs = 200, SlackMs = 60;

    private static readonly NodeOptions Options = new() { ReadTimeoutMs = TimeoutMs };

    [Theory]
    [InlineData(3, "GET a", 1)]
    [InlineData(3, "HGETALL h", 1)]
    [InlineData(8, "GET a", 1)]
    [InlineData(8, "GET b", 1)]
    [InlineData(3, "SCAN 0", 2)]
    [InlineData(3, "MGET a b", 2)]
    [InlineData(8, "MGET a b", 2)]
    [InlineData(3, "EXISTS a b", 2)]
    public void A_read_fails_after_the_read_timeout(int nodes, string command, int attempts)
    {
        LoopCluster cluster = Isolated(nodes);

        cluster[0].Call(command.Split(' ')).ShouldBeEmpty();
        cluster.Elapse(TimeoutMs - SlackMs);
        cluster[0].TakeOutput().ShouldBeEmpty();
        cluster.Elapse(((attempts - 1) * TimeoutMs) + ((attempts + 1) * SlackMs));

        cluster[0].TakeOutput().ShouldMatch("^-(TIMEOUT|UNAVAILABLE) ");
    }

    [Theory]
    [InlineData("SET a 2")]
    [InlineData("INCR a")]
    [InlineData("RENAME a b")]
    public void A_write_outlasts_the_read_timeout(string command)
    {
        LoopCluster cluster = Isolated(nodes: 3);

        cluster[0].Call(command.Split(' ')).ShouldBeEmpty();
        cluster.Elapse(4 * TimeoutMs);
        for (int peer = 1; peer < 3; peer++)
            cluster.Heal(0, peer);
        cluster.Elapse(TimeoutMs);

        cluster[0].TakeOutput().ShouldBeOneOf("+OK", ":2");
    }

    private static LoopCluster Isolated(int nodes)
    {
        var cluster = new LoopCluster(nodes, options: Options);
        cluster[0].CallAndWait("MSET", "a", "1", "b", "1").ShouldBe("+OK");
        for (int peer = 1; peer < nodes; peer++)
            cluster.Cut(0, peer);
        return cluster;
    }
}
