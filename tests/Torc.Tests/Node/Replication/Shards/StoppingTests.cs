using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>Tests three replicas, one of which announces that it is about to stop.</summary>
public sealed class StoppingTests
{
    private readonly LoopCluster _cluster = new(3);
    private readonly string _key;

    public StoppingTests() =>
        _key = Enumerable.Range(0, 1_000).Select(static i => $"key{i}").First(name => _cluster[0].ReplicasOf(name)[0] == 1);

    [Fact]
    public void No_node_chooses_a_stopping_replica_as_coordinator()
    {
        Coordinator(0).ShouldBe(1);
        Stop(1);
        _cluster.Run();
        ushort second = _cluster[0].ReplicasOf(_key)[1];
        foreach (int node in new[] { 0, 1, 2 })
            Coordinator(node).ShouldBe(second);
        _cluster[1].Call("INCR", _key).ShouldBe(":1");
        _cluster[1].Call("GET", _key).ShouldBe("$1 1");
    }

    [Fact]
    public void The_announcement_is_complete_when_all_live_peers_have_acknowledged_it()
    {
        _cluster[1].Node.Control.PeersKnowOfStop.ShouldBeFalse();
        Stop(1);
        _cluster[1].Node.Control.PeersKnowOfStop.ShouldBeFalse();
        _cluster.Run();
        _cluster[1].Node.Control.PeersKnowOfStop.ShouldBeTrue();
        _cluster[0].Node.Control.PeersKnowOfStop.ShouldBeFalse("node 0 is not stopping");
    }

    [Fact]
    public void The_announcement_does_not_wait_for_a_peer_that_is_down()
    {
        _cluster.Cut(1, 2);
        _cluster.Cut(2, 1);
        Stop(1);
        _cluster.Run();
        _cluster[1].Node.Control.PeersKnowOfStop.ShouldBeFalse();
        _cluster.Elapse(10_000);
        _cluster[1].Node.Control.PeersKnowOfStop.ShouldBeTrue();
    }

    [Fact]
    public void A_forwarded_request_counts_as_in_progress_until_it_is_answered()
    {
        _cluster.Cut(0, 1);
        _cluster.Cut(2, 1);
        _cluster[0].Send("TORC.CONSISTENCY", "WRITE", "ALL");
        _cluster[0].Send("INCR", _key).ShouldBe("", "node 1 coordinates it");
        Forwarded(1).ShouldBe(0, "the request has not arrived yet");
        _cluster.Heal(0, 1);
        _cluster.Run();
        Stop(1);
        Forwarded(1).ShouldBe(1, "node 2 does not answer");
        _cluster.Heal(2, 1);
        _cluster.Elapse(10_000);
        Forwarded(1).ShouldBe(0);
    }

    [Fact]
    public void A_stopping_replica_serves_requests_if_no_other_is_up()
    {
        Stop(1);
        _cluster.Run();
        _cluster.Kill(0);
        _cluster.Kill(2);
        _cluster[1].Call("TORC.CONSISTENCY", "READ", "ONE", "WRITE", "ONE").ShouldBe("+OK");
        _cluster[1].Call("SET", _key, "5").ShouldBe("+OK");
        _cluster[1].Call("GET", _key).ShouldBe("$1 5");
    }

    [Fact]
    public void A_restarted_replica_coordinates_again()
    {
        Stop(1);
        _cluster.Run();
        _cluster.RestartEmpty(1, losesIdentity: false);
        _cluster.Elapse(20_000);
        foreach (int node in new[] { 0, 1, 2 })
            Coordinator(node).ShouldBe(1);
    }

    private void Stop(int node) => _cluster[node].ControlTurn((control, outbox) => control.BeginStopping(_cluster.Now, outbox));

    private int Forwarded(int node) => _cluster[node].Node.Shards.Sum(static shard => shard.ForwardedInProgress);

    private int Coordinator(int node) => Router.Coordinator(
        _cluster[node].Node.View, CommandKind.ReadModifyWrite, _cluster[node].PartitionOf(_key), isSelfInSync: true, isLocal: false);
}
