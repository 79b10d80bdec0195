using Torc.Base;
using Torc.Node.Cluster.Messages;

namespace Torc.Simulator.Defects;

/// <summary>Injects a defect: heartbeats lose their sender's verdict on itself, so no peer avoids it.</summary>
internal sealed class HiddenSickness : FrameTampering
{
    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind is not (PeerMessageKind.Heartbeat or PeerMessageKind.HeartbeatEcho)
            || !HeartbeatMessage.TryRead(message.Body, out HeartbeatMessage heartbeat))
        {
            Write(to, message, message.Body);
            return;
        }
        var replacement = new PeerBuffer();
        (heartbeat with { Sickness = Sickness.None }).Write(replacement, message.Kind);
        Write(to, message, replacement);
    }
}
