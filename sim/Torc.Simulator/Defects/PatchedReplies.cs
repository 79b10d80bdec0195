using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects that hide problems in replicas' replies, for example by claiming that a replica is in sync or that
/// it has stored a write.
/// </summary>
internal sealed class PatchedReplies(Defect defect) : FrameTampering
{
    private bool ClaimsInSync =>
        defect is Defect.UnsyncedReplicaCounts or Defect.UnreadableIsNotFound or Defect.WipedReplicaVotes;

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        switch (message.Kind)
        {
            case PeerMessageKind.WriteReply when WriteReply.TryRead(message.Body, out WriteReply reply):
                Write(to, message, Falsify(reply));
                break;
            case PeerMessageKind.ReadReply when ReadReply.TryRead(message.Body, out ReadReply reply):
                Write(to, message, ReadReplyBody.Encode(reply, StatusOf(reply), ClaimsInSync || reply.IsInSync, reply.Digest, reply.MaxVersion));
                break;
            case PeerMessageKind.HintReply when defect == Defect.HintDroppedBeforeAck && HintReply.TryRead(message.Body, out HintReply reply):
                ClaimHintStored(to, message, reply);
                break;
            case PeerMessageKind.Heartbeat or PeerMessageKind.HeartbeatEcho
                when ClaimsInSync && HeartbeatMessage.TryRead(message.Body, out HeartbeatMessage heartbeat):
                WriteInSyncHeartbeat(to, message, heartbeat);
                break;
            default:
                Write(to, message, message.Body);
                break;
        }
    }

    private WriteReply Falsify(in WriteReply reply) => defect switch
    {
        Defect.SupersededWriteCounts when reply.Status is WriteStatus.Superseded or WriteStatus.MissedByLaterUpdate =>
            reply with { Status = WriteStatus.Applied },
        _ => reply with { IsInSync = ClaimsInSync || reply.IsInSync },
    };

    /// <summary>
    /// Reports an unreadable row as absent. Only the status has to change, because the other fields of a failed read
    /// already describe an absent row.
    /// </summary>
    private ReadStatus StatusOf(in ReadReply reply) =>
        defect == Defect.UnreadableIsNotFound && reply.Status == ReadStatus.Damaged ? ReadStatus.Answered : reply.Status;

    private static void ClaimHintStored(ByteWriter to, in PeerMessage message, in HintReply reply)
    {
        var replacement = new PeerBuffer();
        (reply with { Status = WriteStatus.Applied }).Write(replacement, message.Partition);
        Write(to, message, replacement);
    }

    private static void WriteInSyncHeartbeat(ByteWriter to, in PeerMessage message, in HeartbeatMessage heartbeat)
    {
        var replacement = new PeerBuffer();
        var claim = new HeartbeatMessage
        {
            SentMicros = heartbeat.SentMicros,
            WallMs = heartbeat.WallMs,
            AgreedOffsets = heartbeat.AgreedOffsets,
            MapEpoch = heartbeat.MapEpoch,
            SyncMicros = heartbeat.SyncMicros,
            Sickness = heartbeat.Sickness,
            RoundTripMicros = heartbeat.RoundTripMicros,
            HasHints = heartbeat.HasHints,
            IsStopping = heartbeat.IsStopping,
            Level = heartbeat.Level,
            CatchingUpBits = new byte[heartbeat.CatchingUpBits.Length],
            BehindBits = heartbeat.BehindBits,
        };
        claim.Write(replacement, message.Kind);
        Write(to, message, replacement);
    }
}
