namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests a cluster of one node, with the minimal commands of <see cref="TestCommands"/>: <c>put</c> (SET), <c>see</c>
/// (GET), <c>add</c> (INCR) and <c>drop</c> (DEL).
/// </summary>
public class SingleNodeTests
{
    private readonly LoopCluster _cluster = new(1, commands: TestCommands.Table);

    [Fact]
    public void A_cluster_of_one_answers_at_once()
    {
        _cluster[0].Send("put", "k", "1").ShouldBe("+OK");
        _cluster[0].Send("add", "k").ShouldBe(":2");
        _cluster[0].Send("see", "k").ShouldBe("+2");
        _cluster[0].Send("drop", "k").ShouldBe(":1");
        _cluster[0].Send("see", "k").ShouldBe("_");
    }

    [Fact]
    public void A_single_node_that_lost_its_log_serves_again_without_catching_up()
    {
        _cluster.RestartEmpty(0, losesIdentity: false);
        _cluster.Elapse(40);
        _cluster[0].Send("see", "k").ShouldBe("_");
        _cluster[0].Send("put", "k", "1").ShouldBe("+OK");
    }
}
