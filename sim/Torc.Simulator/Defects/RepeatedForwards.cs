using Torc.Base;
using Torc.Node.Cluster.Messages;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: each forwarded request runs twice, as if the forwarding node had blindly retried it. The duplicate
/// of an update gets a different request ID, because it would otherwise be deduplicated.
/// </summary>
internal sealed class RepeatedForwards : FrameTampering
{
    private const int RequestNumberOffset = 3;

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        Write(to, message, message.Body);
        if (message.Kind == PeerMessageKind.Forward)
            Write(to, message, message.Body);
        if (message.Kind != PeerMessageKind.IdentifiedForward)
            return;
        byte[] duplicate = message.Body.ToArray();
        duplicate[RequestNumberOffset] ^= 1;
        Write(to, message, duplicate);
    }
}
