using Torc.Base;
using Torc.Node.Cluster.Messages;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect into the legacy commit protocol: replicas apply only the first key of a write batch.
/// </summary>
internal sealed class TornBatches : FrameTampering
{
    /// <summary>
    /// The message starts with the operation ID, the protocol step and the batch ID, followed by the key count and the
    /// keys.
    /// </summary>
    private const int StepOffset = 8, CountOffset = 19, VersionBytes = 16, EntryHeaderBytes = 1 + VersionBytes;

    /// <summary>The protocol steps whose messages include the batch's keys.</summary>
    private const byte StoreStep = 1, ApplyFullStep = 3;

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind == PeerMessageKind.ChangeSet && message.Body[StepOffset] is StoreStep or ApplyFullStep)
            Write(to, message, WithFirstKey(message.Body));
        else
            Write(to, message, message.Body);
    }

    private static byte[] WithFirstKey(ReadOnlySpan<byte> body)
    {
        var rest = new ByteReader(body[(CountOffset + sizeof(uint))..]);
        rest.Take(EntryHeaderBytes);
        rest.ReadBlob();
        if (rest.ReadBlob().IsEmpty) // An empty row means that a base version and a patch follow.
        {
            rest.Take(VersionBytes);
            rest.ReadBlob();
        }
        byte[] torn = body[..^rest.Remaining].ToArray();
        torn.AsSpan(CountOffset, sizeof(uint)).Clear();
        torn[CountOffset] = 1;
        return torn;
    }
}
