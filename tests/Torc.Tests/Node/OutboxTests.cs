using Torc.Node;
using Torc.Node.Cluster.Messages;

namespace Torc.Tests.Node;

/// <summary>
/// Tests the outbox, in which a shard collects messages for the server to send, with one buffer per destination node.
/// Gated messages wait for a log sync, and immediate messages do not.
/// </summary>
public sealed class OutboxTests
{
    /// <summary>
    /// The server sends one buffer for each entry in the node lists, so a duplicate entry would send messages twice.
    /// </summary>
    [Fact]
    public void A_node_is_listed_once_however_often_its_empty_buffer_is_asked_for()
    {
        var outbox = new Outbox();
        outbox.WhenDurable(1);
        outbox.Immediate(2);

        foreach (PeerBuffer buffer in (PeerBuffer[])[outbox.WhenDurable(1), outbox.Immediate(2)])
        {
            buffer.Begin(PeerMessageKind.Wake, partition: 0);
            buffer.End();
        }

        outbox.GatedNodes.ShouldBe([(ushort)1]);
        outbox.ImmediateNodes.ShouldBe([(ushort)2]);
    }
}
