using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: catch-up and repair do not copy the promised or the accepted Paxos ballot of a commit record. Each
/// ballot is a row, and fetching that row from a peer finds nothing.
/// </summary>
internal sealed class UncopiedBallots(Defect defect) : FrameTampering
{
    private readonly HashSet<(ushort Partition, ulong Operation)> _fetches = [];

    private ReadOnlySpan<byte> NamePrefix => defect == Defect.PromisedBallotNotCopied ? "\0p"u8 : "\0a"u8;

    protected override void OnSent(in PeerMessage message)
    {
        if (message.Kind == PeerMessageKind.Read && ReadMessage.TryRead(message.Body, out ReadMessage read)
            && read.Keyspace == KeyspaceSettings.SystemId && read.Key.StartsWith(NamePrefix))
            _fetches.Add((message.Partition, read.Operation));
    }

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind != PeerMessageKind.ReadReply || !ReadReply.TryRead(message.Body, out ReadReply reply)
            || !_fetches.Remove((message.Partition, reply.Operation)))
        {
            Write(to, message, message.Body);
            return;
        }
        var absent = new PeerBuffer();
        ReadReply.Write(absent, message.Partition, reply.Operation, reply.IsInSync, withData: true, RowView.Absent);
        Write(to, message, absent);
    }
}
