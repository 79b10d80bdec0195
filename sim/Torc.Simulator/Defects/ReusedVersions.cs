using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: when a one-round proposal fails and its command falls back to full Paxos, the fallback reuses the
/// proposal's version. A replica that has seen the proposal recognizes the fallback by its request ID, and the
/// fallback's promise request and write are rewritten to carry the old version.
/// </summary>
internal sealed class ReusedVersions : FrameTampering
{
    private readonly Dictionary<RequestId, Version> _proposed = [];

    /// <summary>Maps the version of a fallback to the version of the command's original proposal.</summary>
    private readonly Dictionary<Version, Version> _reused = [];

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        switch (message.Kind)
        {
            case PeerMessageKind.Proposal when ProposalMessage.TryRead(message.Body, out ProposalMessage proposal):
                RowView row = proposal.Write.Delta;
                for (ReadOnlySpan<byte> rest = row.RequestIds; RowRequestIds.TryRead(ref rest, out RowRequestEntry change);)
                    _proposed.TryAdd(change.Id, row.MaxVersion);
                Write(to, message, message.Body);
                break;
            case PeerMessageKind.Promise when PromiseMessage.TryRead(message.Body, out PromiseMessage promise)
                && _proposed.TryGetValue(promise.RequestId, out Version proposed):
                _reused[promise.Stamp] = proposed;
                WritePromise(to, message, promise, proposed);
                break;
            case PeerMessageKind.Write when WriteMessage.TryRead(message.Body, out WriteMessage write)
                && _reused.TryGetValue(write.Delta.MaxVersion, out Version reused):
                WriteDelta(to, message, write, reused, write.Delta.Encoded);
                break;
            default:
                Write(to, message, message.Body);
                break;
        }
    }

    private static void WritePromise(ByteWriter to, in PeerMessage message, in PromiseMessage promise, Version version)
    {
        ReadMessage read = promise.Read;
        var changed = new PeerBuffer();
        PromiseMessage.Write(
            changed, message.Partition, read.Operation, read.Keyspace, read.WantsData, read.Key, version,
            promise.RequestId, read.ChecksFlush, read.Watermarks, read.IsRetry);
        Write(to, message, changed);
    }
}
