using System.Buffers.Binary;
using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects that make a retried update look like a new update: its request ID is dropped from the rows, or
/// changes on the retry.
/// </summary>
internal sealed class LostRequestIds(Defect defect) : FrameTampering
{
    private const int RequestNumberOffset = 3;
    private const int OldestPendingOffset = 11;

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind == PeerMessageKind.IdentifiedForward)
            Write(to, message, Forward(message.Body.ToArray()));
        else if (defect == Defect.RequestIdsNotReplicated && message.Kind is PeerMessageKind.Write or PeerMessageKind.Follow)
            WriteWithoutRequestIds(to, message);
        else
            Write(to, message, message.Body);
    }

    private byte[] Forward(byte[] body)
    {
        bool isRepeated = body[0] != 0;
        if (defect == Defect.RetryGetsNewRequestId && isRepeated)
            body[RequestNumberOffset] ^= 1;
        if (defect == Defect.RequestIdsDroppedEarly)
            BinaryPrimitives.WriteUInt64LittleEndian(body.AsSpan(OldestPendingOffset), ulong.MaxValue);
        return body;
    }

    /// <summary>
    /// Writes the message with an empty list of request IDs, if it carries a full row that has such a list.
    /// </summary>
    private static void WriteWithoutRequestIds(ByteWriter to, in PeerMessage message)
    {
        Check.That(WriteMessage.TryRead(WriteBodyOf(message), out WriteMessage write));
        if (write.Delta.IsSingleVersion && write.Delta.HasRequestIds)
            WriteFullRow(to, message, write, write.Delta.Value, default);
        else
            Write(to, message, message.Body);
    }
}
