using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Defects;

namespace Torc.Tests.Node.Replication.Rows;

public sealed class UnknownPartitionTests
{
    [Theory]
    [InlineData(PeerMessageKind.Write)]
    [InlineData(PeerMessageKind.Read)]
    [InlineData(PeerMessageKind.TreeRoots)]
    public void A_replica_refuses_a_request_for_a_partition_that_does_not_exist(PeerMessageKind kind)
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster[1].Interceptor = new MisaddressedCopies(kind, (ushort)cluster.Partitions);

        cluster[0].Call("TORC.CONSISTENCY", "READ", "ALL").ShouldBe("+OK");
        cluster[0].Call("SET", "key", "value").ShouldBe("+OK");
        cluster[0].Call("STRLEN", "key").ShouldBe(":5");
        cluster.RestartEmpty(2, losesIdentity: false); // its catch-up asks for the Merkle roots
        cluster.Elapse(2_000);

        cluster.Events.ShouldContain(nodeEvent =>
            nodeEvent.Kind == NodeEventKind.PeerRefused && nodeEvent.Detail == $"malformed {kind}");
        cluster[1].LiveRecords().ShouldBe(1);
    }

    [Fact]
    public void A_write_for_a_partition_that_does_not_exist_is_refused_without_waiting_for_a_lock()
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster[1].Interceptor = new MisaddressedCopies(PeerMessageKind.Write, (ushort)cluster.Partitions);
        cluster.Cut(0, 2);
        cluster.Cut(1, 0);
        cluster[0].Call("MSET", "a", "1", "b", "2").ShouldBeEmpty();
        cluster[1].Node.Shards[0].Locks.IsEmpty.ShouldBeFalse();

        cluster[2].Call("SET", "a", "2").ShouldBeEmpty();

        cluster.Events.ShouldContain(static nodeEvent =>
            nodeEvent.Kind == NodeEventKind.PeerRefused && nodeEvent.Detail == "malformed Write");
    }

    [Fact]
    public void A_coordinator_refuses_a_forwarded_request_for_a_partition_that_does_not_exist()
    {
        var cluster = new LoopCluster(3, shards: 1, replicas: 1);
        cluster[0].Call("SET", "key", "value").ShouldBe("+OK");
        cluster[1].Interceptor = new MisaddressedCopies(PeerMessageKind.Forward, (ushort)cluster.Partitions);

        cluster[0].CallAndWait("KEYS", "*").ShouldContain("key");

        cluster.Events.ShouldContain(static nodeEvent =>
            nodeEvent.Kind == NodeEventKind.PeerRefused && nodeEvent.Detail == "malformed forward");
    }

    /// <summary>Delivers each message of one kind a second time, addressed to the given partition.</summary>
    private sealed class MisaddressedCopies(PeerMessageKind kind, ushort partition) : FrameTampering
    {
        public override void Deliver(Shard shard, ushort from, in PeerMessage message)
        {
            shard.OnPeerMessage(from, message);
            if (message.Kind == kind)
                shard.OnPeerMessage(from, new PeerMessage(kind, partition, epoch: 0, message.Body));
        }
    }
}
