using Torc.Base;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Feeds.Relay;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Simulator.Runs;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects change feed defects into peer messages. A write appends its feed entry to an outbox row, and replicas report
/// that row to a relay, which moves the entries to the feed's stream.
/// </summary>
internal sealed class BrokenFeedMessages(Defect defect) : FrameTampering
{
    /// <summary>An outbox report whose version is older than this is treated as a repeated report.</summary>
    private const long FirstReportMsMax = 300;

    private static readonly Version Newest = new(ulong.MaxValue, 0);

    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        switch (defect, message.Kind)
        {
            case (Defect.OutboxNotValidated, PeerMessageKind.Prepare):
                PrepareMessage prepare = PrepareMessage.Read(message.Body)!;
                BatchKey[] keys = [.. prepare.Keys.Select(key => IsOutbox(key) ? key with { ValidBelow = Newest } : key)];
                Inject(shard, from, message.Kind, (prepare with { Keys = keys }).Write);
                return;
            case (Defect.OutboxWrittenBeforeCommit, PeerMessageKind.Prepare):
                shard.OnPeerMessage(from, message);
                foreach (BatchKey key in PrepareMessage.Read(message.Body)!.Keys.Where(IsOutbox))
                    Store(shard, from, key);
                return;
            case (Defect.ReportsNotRepeated, PeerMessageKind.OutboxReport)
                when OutboxReport.TryRead(message.Body, out OutboxReport report)
                    && (long)(report.Version.Stamp >> Version.CounterBits) < shard.Now.WallMs - FirstReportMsMax:
                return;
            case (Defect.StartBarrierSkipped, PeerMessageKind.Barrier)
                when BarrierMessage.TryRead(message.Body, out BarrierMessage request):
                ConfirmForAll(shard, request with { Shard = 0, Shards = 1 });
                return;
            default:
                shard.OnPeerMessage(from, message);
                return;
        }
    }

    private static bool IsOutbox(BatchKey key) => key is { IsWrite: true, Entry.Keyspace: FeedKeys.OutboxKeyspace };

    private static void ConfirmForAll(Shard shard, BarrierMessage reply)
    {
        var frame = new PeerBuffer();
        reply.Write(frame, PeerMessageKind.BarrierReply, partition: 0);
        Check.That(new PeerMessageReader(frame.Seal()[PeerFrame.HeaderBytes..]).TryRead(out PeerMessage message));
        foreach (NodeInfo node in shard.View.Map!.Nodes)
            shard.OnPeerMessage(node.Id, message);
    }

    /// <summary>Delivers new entries as a plain write, which an abort does not undo.</summary>
    private static void Store(Shard shard, ushort from, BatchKey key)
    {
        BatchEntry entry = key.Entry;
        if (!entry.Base.IsNone || !entry.View().HasValue)
            return;
        using var body = new ByteWriter();
        WriteMessage.WriteBody(body, default, entry.Keyspace, entry.Key, entry.Stamp, entry.Row);
        shard.OnPeerMessage(from, new PeerMessage(PeerMessageKind.Write, key.Partition, key.Epoch, body.Written));
    }
}
