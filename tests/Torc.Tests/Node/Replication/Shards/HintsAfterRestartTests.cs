using Torc.Base;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// The first replica of a key has restarted, and so far only the nodes that are not replicas have reconnected to it.
/// </summary>
public sealed class HintsAfterRestartTests
{
    private readonly LoopCluster _cluster =
        new(5, shards: 1, storage: new StorageOptions { SegmentBytes = 1 << 18, Durability = Durability.Always });

    private readonly int[] _nodes; // the key's replicas, and then the others

    public HintsAfterRestartTests()
    {
        _nodes = [.. _cluster[0].ReplicasOf("k").Select(static node => (int)node).Union([0, 1, 2, 3, 4])];
        Restarted.Call("SET", "k", "old").ShouldBe("+OK");
        _cluster.Elapse(200);
        _cluster.Kill(_nodes[0]);
        var powerLoss = new CrashOptions { Mode = CrashMode.DropUnsynced };
        _cluster.StartOn(_nodes[0], Restarted.Disks[0].CrashClone(new SeededRandom(1), powerLoss));
        Link(_nodes[3..]);
    }

    private LoopNode Restarted => _cluster[_nodes[0]];

    [Fact]
    public void A_forwarded_write_moves_to_another_replica()
    {
        LoopNode sender = _cluster[_nodes[3]];
        Router.Coordinator(sender.Node.View, CommandKind.Write, sender.PartitionOf("k"), false, false)
            .ShouldBe(Restarted.Index);

        sender.Call("SET", "k", "new").ShouldBe("+OK");
        _cluster[_nodes[1]].Call("GET", "k").ShouldBe("$3 new");
    }

    [Fact]
    public void A_local_write_waits_for_a_link_to_another_replica()
    {
        Restarted.Call("SET", "k", "new").ShouldBeEmpty();
        Link(_nodes[1]);
        Restarted.TakeOutput().ShouldBe("+OK");
        _cluster[_nodes[2]].Call("GET", "k").ShouldBe("$3 new");
    }

    [Fact]
    public void Hints_count_if_the_other_replicas_stay_unreachable()
    {
        string reply = Restarted.Call("SET", "k", "new");
        _cluster.Elapse(1_500);
        (reply + Restarted.TakeOutput()).ShouldBe("+OK");
    }

    private void Link(params int[] peers)
    {
        foreach (int peer in peers)
        {
            _cluster.Link(_nodes[0], peer);
            _cluster.Link(peer, _nodes[0]);
        }
        _cluster.Run();
        _cluster.Elapse(100);
    }
}
