namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// One of three nodes restarts empty. It cannot run commands until it has the cluster map, but its peers do not know
/// that yet.
/// </summary>
public sealed class StartingNodeTests
{
    private const int Starting = 1;
    private readonly LoopCluster _cluster = new(3);

    [Fact]
    public void A_starting_node_refuses_forwarded_commands_and_another_node_runs_them()
    {
        string key = Enumerable.Range(0, 1_000).Select(static i => $"key{i}").First(name => _cluster[0].ReplicasOf(name)[0] == Starting);
        _cluster[0].Call("INCR", key).ShouldBe(":1");
        _cluster.Kill(Starting);
        _cluster.RestartEmpty(Starting, losesIdentity: true);
        _cluster.DropFrames(0, Starting); // so that the node does not get the map yet
        _cluster.DropFrames(2, Starting);

        _cluster[0].Send("INCR", key).ShouldBe("", "the command is forwarded to the starting node");
        _cluster[Starting].Node.View.IsFormed.ShouldBeFalse();
        _cluster.Run();

        _cluster[0].TakeOutput().ShouldBe(":2");
    }
}
