using Torc.Base;
using Torc.Node.Cluster.Messages;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect in which scans carry no GC watermarks, and only repair tells a replica that it was left out of one.
/// </summary>
internal sealed class UnfencedScans : FrameTampering
{
    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind == PeerMessageKind.Scan && ScanMessage.TryRead(message.Body, out ScanMessage scan))
        {
            var replacement = new PeerBuffer();
            (scan with { Watermarks = null }).Write(replacement, message.Partition);
            Write(to, message, replacement);
        }
        else if (!IsWatermarkNotice(message))
        {
            Write(to, message, message.Body);
        }
    }

    private static bool IsWatermarkNotice(in PeerMessage message) => message.Kind == PeerMessageKind.Floor
        && WatermarkMessage.TryRead(message.Body, out WatermarkMessage notice)
        && notice.Operation == HintMessage.NoReplyWanted;
}
