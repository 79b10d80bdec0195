namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests hinted handoff across two data centers, each with five nodes and three replicas of a key. Even nodes are local
/// (near), and odd nodes are remote (far). Spares are the nodes that are not replicas.
/// </summary>
public sealed class HintDataCenterTests
{
    private const int Nodes = 10;
    private readonly LoopCluster _cluster = new(Nodes, dataCenters: 2);
    private readonly int[] _nearReplicas, _farReplicas, _nearSpares, _farSpares;

    public HintDataCenterTests()
    {
        int[] replicas = [.. _cluster[0].ReplicasOf("key").Select(static node => (int)node)];
        int[] others = [.. Enumerable.Range(0, Nodes).Except(replicas)];
        (_nearReplicas, _farReplicas) = ([.. replicas.Where(IsNear)], [.. replicas.Where(static node => !IsNear(node))]);
        (_nearSpares, _farSpares) = ([.. others.Where(IsNear)], [.. others.Where(static node => !IsNear(node))]);
        (_nearReplicas.Length, _farReplicas.Length).ShouldBe((3, 3));
    }

    private LoopNode Coordinator => _cluster[_nearReplicas[0]];

    [Theory]
    [InlineData("LOCAL_QUORUM")]
    [InlineData("EACH_QUORUM")]
    public void Only_local_hints_count_toward_the_local_quorum(string level)
    {
        Coordinator.Call("TORC.CONSISTENCY", "WRITE", level).ShouldBe("+OK");
        Kill(_nearReplicas[1], _nearReplicas[2], _nearSpares[0]);
        Coordinator.Call("SET", "key", "v").ShouldBe("+OK");
        _cluster[_nearSpares[1]].HintBytesFor(_nearReplicas[1]).ShouldBeGreaterThan(0);
        Kill(_nearSpares[1]);
        Coordinator.Call("SET", "key", "w").ShouldStartWith("-UNAVAILABLE the write needs", customMessage: "the other data centre's spare nodes are no help");
        _farSpares.Sum(node => _cluster[node].HintBytesFor(_nearReplicas[1]))
            .ShouldBe(0, "a refused write leaves no hints");
    }

    [Fact]
    public void Each_quorum_counts_hints_stored_in_the_remote_data_center_toward_its_quorum()
    {
        Coordinator.Call("TORC.CONSISTENCY", "WRITE", "EACH_QUORUM").ShouldBe("+OK");
        Kill(_farReplicas[1], _farReplicas[2]);
        Coordinator.Call("SET", "key", "v").ShouldBe("+OK");
        _farSpares.Sum(node => _cluster[node].HintBytesFor(_farReplicas[1])).ShouldBeGreaterThan(0);
        Kill(_farSpares);
        Coordinator.Call("SET", "key", "w").ShouldStartWith("-UNAVAILABLE the write needs");
    }

    [Fact]
    public void A_local_write_stores_hints_for_remote_replicas_but_does_not_need_them()
    {
        Coordinator.Call("TORC.CONSISTENCY", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        Kill([.. _farReplicas, .. _farSpares]);
        Coordinator.Call("SET", "key", "v").ShouldBe("+OK");
        _nearSpares.Sum(node => _farReplicas.Sum(target => _cluster[node].HintBytesFor(target))).ShouldBeGreaterThan(0);
        Kill(_nearReplicas[1], _nearReplicas[2]);
        Kill(_nearSpares);
        Coordinator.Call("SET", "key", "w").ShouldMatch(
            @"^-UNAVAILABLE the write needs 2 of 3 replicas in data center \S+, but only 1 is up and in sync");
    }

    private void Kill(params int[] nodes)
    {
        foreach (int node in nodes)
            _cluster.Kill(node);
    }

    private static bool IsNear(int node) => node % 2 == 0;
}
