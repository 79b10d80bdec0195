using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Defects;

namespace Torc.Tests.Node;

/// <summary>Holds back one kind of message on its way to a node's shards, until the test releases it.</summary>
internal sealed class DelayedMessages(PeerMessageKind kind) : FrameTampering
{
    private readonly List<(ushort From, ushort Partition, ulong Epoch, byte[] Body)> _held = [];

    /// <summary>Decides which of the other messages arrive. By default, all do.</summary>
    public MessageFilter Others { get; init; } = MessageFilter.Without();

    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        if (message.Kind == kind)
            _held.Add((from, message.Partition, message.Epoch, message.Body.ToArray()));
        else
            Others.Deliver(shard, from, message);
    }

    public void Release(LoopNode node)
    {
        _held.ShouldNotBeEmpty();
        foreach ((ushort from, ushort partition, ulong epoch, byte[] body) in _held)
        {
            node.ShardTurn(
                node.Node.ShardOf(partition),
                shard => shard.OnPeerMessage(from, new PeerMessage(kind, partition, epoch, body)));
        }
        _held.Clear();
    }
}
