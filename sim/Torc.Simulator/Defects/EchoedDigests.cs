using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Simulator.Cluster;
using Torc.Storage;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect in which digests always match: in each reply to a read or a Paxos promise request, the replica's
/// digest is replaced by that of the coordinator's own row.
/// </summary>
internal sealed class EchoedDigests(NodeHost host, PeerMessageKind requestKind) : FrameTampering
{
    private readonly Dictionary<(int Shard, ulong Operation), (ulong Digest, Version Version)> _own = [];

    /// <summary>
    /// Limits the defect to the quorum reads which confirm that a single-round-trip update changes nothing.
    /// </summary>
    public bool OnlyOneRound { get; init; }

    protected override void OnSent(in PeerMessage message)
    {
        if (message.Kind != requestKind || !TryRead(message, out ReadMessage read) || read.WantsData)
            return;
        int shard = host.Node.ShardOf(message.Partition);
        if (OnlyOneRound && host.Shards[shard].Shard.Operations.Find(read.Operation) is not OneRoundOperation)
            return;
        var key = new RecordKey(read.Keyspace, message.Partition, read.Key);
        FindOutcome outcome = host.Shards[shard].Shard.Store.Find(key, null, out RecordView record, out _);
        if (outcome == FindOutcome.NotFound)
            _own[(shard, read.Operation)] = default;
        else if (outcome == FindOutcome.Found && RowView.TryDecode(Version.FromNumber(record.Version), record.Row, out RowView row))
            _own[(shard, read.Operation)] = (row.Digest, row.MaxVersion);
    }

    private static bool TryRead(PeerMessage message, out ReadMessage read)
    {
        if (message.Kind == PeerMessageKind.Read)
            return ReadMessage.TryRead(message.Body, out read);
        bool isPromise = PromiseMessage.TryRead(message.Body, out PromiseMessage promise);
        read = promise.Read;
        return isPromise;
    }

    protected override void OnReceived(ushort from, in PeerMessage message, ByteWriter to)
    {
        if (message.Kind == PeerMessageKind.ReadReply && ReadReply.TryRead(message.Body, out ReadReply reply)
            && reply is { Status: ReadStatus.Answered, HasData: false }
            && _own.Remove((host.Node.ShardOf(message.Partition), reply.Operation), out (ulong Digest, Version Version) own))
            Write(to, message, ReadReplyBody.Encode(reply, reply.Status, reply.IsInSync, own.Digest, own.Version));
        else
            Write(to, message, message.Body);
    }
}
