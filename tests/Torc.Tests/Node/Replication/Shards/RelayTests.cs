using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests that a write is sent to a remote data center only once, to a replica (the relay) that passes it on. Even nodes
/// are one data center and odd nodes the other, with three replicas in each.
/// </summary>
public sealed class RelayTests
{
    private const int ValueBytes = 10_000;
    private readonly LoopCluster _cluster = new(6, dataCenters: 2);
    private readonly int _relay;
    private readonly int[] _others;

    public RelayTests()
    {
        int[] far = [.. _cluster[0].ReplicasOf("key").Select(static node => (int)node).Where(static node => node % 2 == 1)];
        (_relay, _others) = (far[0], far[1..]);
        _others.Length.ShouldBe(2);
    }

    private LoopNode Coordinator => _cluster[0];

    [Theory]
    [InlineData("LOCAL_QUORUM")]
    [InlineData("QUORUM")]
    [InlineData("EACH_QUORUM")]
    [InlineData("ALL")]
    public void A_write_crosses_between_data_centers_once_and_reaches_all_replicas(string level)
    {
        long relayed = CrossSiteBytes(_cluster, level);
        long direct = CrossSiteBytes(new LoopCluster(6, dataCenters: 2, options: new NodeOptions { RelaysWrites = false }), level);
        relayed.ShouldBeInRange(ValueBytes, ValueBytes + 1_000);
        direct.ShouldBeGreaterThan(3 * ValueBytes);
        for (int node = 0; node < 6; node++)
            ValueAt(node).ShouldBe(new string('v', ValueBytes), $"node {node}");
    }

    [Fact]
    public void An_older_cluster_level_sends_writes_to_each_replica_directly() =>
        CrossSiteBytes(new LoopCluster(6, dataCenters: 2, levelMax: ClusterLevel.Oldest), "EACH_QUORUM").ShouldBeGreaterThan(3 * ValueBytes);

    [Fact]
    public void A_replica_that_does_not_answer_in_time_gets_the_write_directly()
    {
        SetWriteLevel("EACH_QUORUM");
        foreach (int other in _others)
            _cluster.Cut(_relay, other);
        Coordinator.Call("SET", "key", "v").ShouldBe("", "the relay cannot reach the other replicas");
        _cluster.Elapse(300);
        Coordinator.TakeOutput().ShouldBe("+OK");
        ShouldHoldEverywhere("v");
        Coordinator.Call("SET", "key", "w").ShouldBe("+OK", "the next write uses another relay");
        ShouldHoldEverywhere("w");
    }

    [Fact]
    public void The_other_replicas_get_the_write_at_once_if_the_relay_goes_down()
    {
        SetWriteLevel("EACH_QUORUM");
        _cluster.Cut(0, _relay);
        Coordinator.Call("SET", "key", "v").ShouldBe("");
        _cluster.Kill(_relay);
        _cluster.Run();
        Coordinator.TakeOutput().ShouldBe("+OK");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_locally_acknowledged_write_reaches_the_remote_replicas_although_its_relay_fails(bool dies)
    {
        SetWriteLevel("LOCAL_QUORUM");
        _cluster.Cut(0, _relay);
        Coordinator.Call("SET", "key", "v").ShouldBe("+OK");
        if (dies)
        {
            _cluster.Kill(_relay);
            _cluster.Run();
        }
        else
        {
            _cluster.DropFrames(0, _relay);
            _cluster.Elapse(240);
        }
        foreach (int other in _others)
            ValueAt(other).ShouldBe("v", $"node {other}");
    }

    [Fact]
    public void Duplicate_acknowledgments_from_one_replica_count_once()
    {
        SetWriteLevel("EACH_QUORUM");
        _cluster.Cut(_relay, 0);
        _cluster.Cut(_relay, _others[1]);
        _cluster.Cut(0, _others[1]);
        Coordinator.Call("SET", "key", "v").ShouldBe("", "only one of three remote replicas has answered");
        _cluster.Elapse(400);
        Coordinator.TakeOutput().ShouldBe("", "the same replica has answered twice");
        _cluster.Heal(_relay, 0);
        _cluster.Run();
        Coordinator.TakeOutput().ShouldBe("+OK");
    }

    [Fact]
    public void A_late_acknowledgment_does_not_count_for_a_later_write()
    {
        SetWriteLevel("LOCAL_QUORUM");
        foreach (int far in _others.Append(_relay))
            _cluster.Cut(far, 0);
        Coordinator.Call("SET", "key", "v").ShouldBe("+OK");
        SetWriteLevel("EACH_QUORUM");
        _cluster.Cut(0, _relay);
        foreach (int other in _others)
            _cluster.Cut(0, other);
        Coordinator.Call("SET", "key", "w").ShouldBe("");
        foreach (int far in _others.Append(_relay))
            _cluster.Heal(far, 0);
        _cluster.Run();
        Coordinator.TakeOutput().ShouldBe("", "the acknowledgments belong to the first write");
        _cluster.Heal(0, _relay);
        _cluster.Run();
        Coordinator.TakeOutput().ShouldBe("+OK");
    }

    [Fact]
    public void A_write_is_still_relayed_while_one_remote_replica_is_down()
    {
        SetWriteLevel("EACH_QUORUM");
        _cluster.Kill(_others[1]);
        long before = _cluster.CrossSiteBytes;
        Coordinator.Call("SET", "key", new string('v', ValueBytes)).ShouldBe("+OK");
        (_cluster.CrossSiteBytes - before).ShouldBeInRange(ValueBytes, ValueBytes + 1_000);
    }

    [Fact]
    public void A_relay_with_a_newer_cluster_map_refuses_the_write()
    {
        ushort partition = (ushort)Coordinator.PartitionOf("key");
        byte[] body = BodyOfWrite();
        var buffer = new PeerBuffer();
        RelayMessage.Write(buffer, partition, [(ushort)_others[0], (ushort)_others[1]], body);
        _cluster.Events.Clear();
        _cluster[_relay].Receive(0, buffer.Seal().ToArray());
        _cluster.Events.ShouldContain(nodeEvent => nodeEvent.Kind == NodeEventKind.StaleRefused, "a message without an epoch is older than any map");
        _cluster.Run();
        for (int node = 0; node < 6; node++)
            ValueAt(node).ShouldBe("", $"node {node}");
    }

    [Fact]
    public void A_relayed_write_with_an_invalid_coordinator_is_dropped()
    {
        ushort partition = (ushort)Coordinator.PartitionOf("key");
        var outbox = new Outbox { Map = Coordinator.Node.View.Map };
        PassedWriteMessage.Write(outbox.Immediate(1), partition, coordinator: 77, BodyOfWrite());
        PassedWriteMessage.Write(outbox.Immediate(1), partition, (ushort)_others[0], BodyOfWrite());
        _cluster[_others[0]].Receive((ushort)_relay, outbox.ImmediateFrames(1).ToArray());
        ValueAt(_others[0]).ShouldBe("", "the coordinator cannot be an unknown node or the receiver");
    }

    private static byte[] BodyOfWrite()
    {
        using var row = new ByteWriter();
        Version version = RowWriter.String(row, Torc.Tests.Node.Cluster.Peers.PeerMessages.SomeVersion, "value"u8, 0);
        using var body = new ByteWriter();
        WriteMessage.WriteBody(body, 1, 0, "key"u8, version, row.Written);
        return body.Written.ToArray();
    }

    private void SetWriteLevel(string level) => Coordinator.Call("TORC.CONSISTENCY", "WRITE", level).ShouldBe("+OK");

    private static long CrossSiteBytes(LoopCluster cluster, string level)
    {
        cluster[0].Call("TORC.CONSISTENCY", "WRITE", level).ShouldBe("+OK");
        long before = cluster.CrossSiteBytes;
        cluster[0].Call("SET", "key", new string('v', ValueBytes)).ShouldBe("+OK");
        return cluster.CrossSiteBytes - before;
    }

    private void ShouldHoldEverywhere(string value)
    {
        for (int node = 0; node < 6; node++)
            ValueAt(node).ShouldBe(value, $"node {node}");
    }

    /// <summary>Returns the value in the node's own replica, or "" if there is none.</summary>
    private string ValueAt(int node)
    {
        _cluster[node].Call("TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        string reply = _cluster[node].Call("GET", "key");
        return reply is "$-1" or "_" ? "" : reply.Split(' ')[1];
    }
}
