using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Routing;

/// <summary>
/// A <see cref="ForwardMessage"/> for a read-modify-write. It adds the request ID, which stays the same across all
/// attempts. A row records the IDs of applied requests, so that a retry is not applied twice. The message also says
/// which IDs the row must keep: those of the sender's unsettled requests on the key, which may still be running
/// somewhere (<see cref="Paxos.InDoubtRequests"/>).
/// </summary>
/// <remarks>
/// <code>
/// attempt kind u8 | ID node u16 | ID number u64 | first unsettled u64 | count u8 | resent u64 ... |
/// [first epoch u64] | forward message
/// </code>
/// The attempt kind is 1 if an earlier attempt may have been applied, 2 for a hedge, which duplicates a request whose
/// coordinator is unresponsive (<see cref="HedgedWrites"/>), 3 for an offer, which the receiver must either commit in
/// one round trip or refuse, and otherwise 0. From cluster level 9, the kind 4 replaces 1 if a later write of the same
/// connection may have been applied too. From that level on, the highest bit of a retry's kind says that
/// <see cref="AttemptState.FirstEpoch"/> is included.
/// </remarks>
public static class IdentifiedForwardMessage
{
    private const int HeadBytes = 20;
    private const byte HedgeCode = 2, OfferCode = 3, MayBeOvertakenCode = 4, HasFirstEpochFlag = 0x80;

    /// <param name="to">The outgoing buffer for the coordinator.</param>
    /// <param name="operation">The ID of the operation that waits for the reply.</param>
    /// <param name="request">The read-modify-write to forward.</param>
    /// <param name="level">The cluster level.</param>
    /// <param name="firstUnsettled">The ID number of the sender's oldest unanswered request on the key.</param>
    /// <param name="repeated">The ID numbers of earlier requests that were resent, and so may still be running.</param>
    /// <param name="isOffer">Whether the receiver must refuse the request unless it can commit it in one round.</param>
    public static void Write(
        PeerBuffer to, ulong operation, Request request, byte level, ulong firstUnsettled, ReadOnlySpan<ulong> repeated,
        bool isOffer = false)
    {
        ByteWriter body = to.Begin(PeerMessageKind.IdentifiedForward, request.Partition);
        WriteBody(body, operation, request, level, firstUnsettled, repeated, isHedge: false, isOffer);
        to.End();
    }

    internal static void WriteBody(
        ByteWriter body, ulong operation, Request request, byte level, ulong firstUnsettled,
        ReadOnlySpan<ulong> repeated, bool isHedge, bool isOffer = false)
    {
        byte retryCode = request.Attempt.MayBeOvertaken ? MayBeOvertakenCode : (byte)1;
        byte attempt = isHedge ? HedgeCode : isOffer ? OfferCode : request.MayBeApplied ? retryCode : (byte)0;
        ulong? firstEpoch =
            request.MayBeApplied && level >= ClusterLevel.RetryEpochs ? request.Attempt.FirstEpoch : null;
        body.WriteByte(firstEpoch is null ? attempt : (byte)(attempt | HasFirstEpochFlag));
        body.WriteUInt16(request.RequestId.Node);
        body.WriteUInt64(request.RequestId.Number);
        body.WriteUInt64(firstUnsettled);
        body.WriteByte((byte)repeated.Length);
        foreach (ulong number in repeated)
            body.WriteUInt64(number);
        if (firstEpoch is { } epoch)
            body.WriteUInt64(epoch);
        ForwardMessage.WriteBody(body, operation, request);
    }

    /// <summary>Returns the embedded forward message, or an empty span if the body is truncated.</summary>
    public static ReadOnlySpan<byte> ForwardBodyOf(ReadOnlySpan<byte> body)
    {
        var reader = new ByteReader(body);
        bool hasFirstEpoch = (reader.ReadByte() & HasFirstEpochFlag) != 0;
        reader.Take(HeadBytes - 2);
        reader.Take((reader.ReadByte() + (hasFirstEpoch ? 1 : 0)) * sizeof(ulong));
        return reader.TakeRest();
    }

    /// <summary>Decodes a request. Returns false if it is malformed or this node cannot run it.</summary>
    public static bool TryRead(in PeerMessage message, CommandTable table, ClusterMap map, Request into)
    {
        var reader = new ByteReader(message.Body);
        byte kind = reader.ReadByte();
        int attempt = kind & ~HasFirstEpochFlag;
        into.MayBeApplied = attempt is not (0 or OfferCode);
        into.Attempt.ArrivedAsRetry = into.MayBeApplied;
        into.Attempt.Purpose = attempt == OfferCode ? ForwardPurpose.Offer
            : attempt == HedgeCode ? ForwardPurpose.UnwrittenHedge
            : ForwardPurpose.Ordinary;
        into.Attempt.MayBeOvertaken = attempt is HedgeCode or MayBeOvertakenCode;
        into.RequestId = new RequestId(reader.ReadUInt16(), reader.ReadUInt64());
        into.Attempt.FirstUnsettled = reader.ReadUInt64();
        int count = reader.ReadByte();
        for (int index = 0; index < count; index++)
            into.Attempt.ResentRequests.Add(reader.ReadUInt64());
        if ((kind & HasFirstEpochFlag) != 0)
            into.Attempt.FirstEpoch = reader.ReadUInt64();
        return !reader.Failed && !into.RequestId.IsNone
            && ForwardMessage.TryRead(
                new PeerMessage(message.Kind, message.Partition, message.Epoch, reader.TakeRest()), table, map, into);
    }
}
