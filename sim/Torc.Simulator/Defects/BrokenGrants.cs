using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>Injects the defects of a replica that holds grants for local reads.</summary>
internal sealed class BrokenGrants(Defect defect) : FrameTampering
{
    private const long ExtraLeaseMicros = 10_000_000;

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind != PeerMessageKind.Grant
            || !GrantMessage.TryRead(message.Body, out GrantMessage grant, out ReadOnlySpan<byte> key))
        {
            Write(to, message, message.Body);
            return;
        }
        GrantMessage changed = (defect, grant.Step) switch
        {
            (Defect.RevokedGrantKept, GrantStep.Revoke) => grant with { KeyHash = ~grant.KeyHash },
            (Defect.LeaseOutlastsWait, GrantStep.Granted or GrantStep.Renewed) =>
                grant with { AskedMicros = grant.AskedMicros + ExtraLeaseMicros },
            _ => grant,
        };
        var replacement = new PeerBuffer();
        changed.Write(replacement, message.Partition, key);
        Write(to, message, replacement);
    }
}
