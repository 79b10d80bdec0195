using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Replication.Quorum;

/// <summary>An UNAVAILABLE error suggests a lower consistency level only when a lower level would succeed.</summary>
public sealed class UnavailableAdviceTests
{
    private const string Advice = "at a lower level";

    [Theory]
    [InlineData("HSET k f v")]
    [InlineData("INCR k")]
    [InlineData("DEL k")]
    [InlineData("SET k v NX")]
    [InlineData("BRPOP k 1")]
    [InlineData("RENAME k other")]
    [InlineData("EVAL return(redis.call('set',KEYS[1],1)) 1 k")]
    [InlineData("SCRIPT LOAD return(1)")]
    public void Commands_that_need_a_majority_do_not_suggest_a_lower_level(string command)
    {
        foreach (string level in (string[])["ONE", "QUORUM", "ALL"])
        {
            string error = NodeOf(nodesDown: 2, level).Call(command.Split(' '));
            error.ShouldStartWith("-UNAVAILABLE", customMessage: level);
            error.ShouldNotContain(Advice, customMessage: level);
        }
    }

    [Theory]
    [InlineData("SET k v", 2, "QUORUM", "ONE")]
    [InlineData("GET k", 2, "QUORUM", "ONE")]
    [InlineData("HGET k f", 2, "TWO", "ONE")]
    [InlineData("INCR k", 1, "ALL", "QUORUM")]
    [InlineData("HSET k f v", 1, "ALL", "QUORUM")]
    public void A_lower_level_is_suggested_where_it_succeeds(string command, int nodesDown, string level, string lower)
    {
        NodeOf(nodesDown, level).Call(command.Split(' ')).ShouldContain(Advice);
        NodeOf(nodesDown, lower).Call(command.Split(' ')).ShouldNotStartWith("-");
    }

    [Fact]
    public void A_query_that_needs_only_one_replica_does_not_suggest_a_lower_level()
    {
        var cluster = new IndexedCluster(5);
        cluster.Ask(0, IndexedCluster.Create).ShouldBe("+OK");
        cluster.Ask(0, "TORC.CONSISTENCY READ ONE").ShouldBe("+OK");
        for (int node = 1; node < 5; node++)
            cluster.Loop.Kill(node);
        string error = cluster.Count(0);
        error.ShouldStartWith("-UNAVAILABLE the query needs 1 replica");
        error.ShouldNotContain(Advice);
    }

    private static LoopNode NodeOf(int nodesDown, string level)
    {
        var cluster = new LoopCluster(3);
        for (int node = 1; node <= nodesDown; node++)
            cluster.Kill(node);
        cluster[0].Call("TORC.CONSISTENCY", "READ", level, "WRITE", level).ShouldBe("+OK");
        return cluster[0];
    }
}
