using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: a coordinator lets its peers commit a write batch along with their votes, before it has synced its
/// own part of the batch to disk.
/// </summary>
internal sealed class UnsyncedEarlyCommits : FrameTampering
{
    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        using var body = new ByteWriter();
        if (message.Kind == PeerMessageKind.Prepare
            && PrepareMessage.Read(message.Body) is { Mode: PrepareMode.Lock } part)
            (part with { Mode = PrepareMode.LockAndCommit }).Write(body);
        else
            body.Write(message.Body);
        shard.OnPeerMessage(from, new PeerMessage(message.Kind, message.Partition, message.Epoch, body.Written));
    }
}
