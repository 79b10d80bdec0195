using Torc.Base;
using Torc.Core.Rows;
using Torc.Node.Clients.Homes;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Simulator.Runs;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects into the rules that make an envelope run at most once. An envelope is a message that forwards
/// transactions to their home, the shard that runs all transactions on a set of busy keys.
/// </summary>
internal sealed class BrokenEnvelopes(Defect defect) : FrameTampering
{
    private static readonly Version Newest = new(ulong.MaxValue, 0);

    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        using var body = new ByteWriter();
        if (message.Kind == PeerMessageKind.Prepare && PrepareMessage.Read(message.Body) is { } prepare)
        {
            (prepare with { Keys = Array.ConvertAll(prepare.Keys, key => Weaken(shard, key)) }).Write(body);
        }
        else if (message.Kind == PeerMessageKind.EnvelopeReply && defect == Defect.UnknownReportedAsNotRun
            && EnvelopeReply.TryRead(message.Body, out EnvelopeReply reply) && reply.Outcome == EnvelopeOutcome.Unknown)
        {
            new EnvelopeReply(reply.Id, EnvelopeOutcome.Returned, default).Write(body);
        }
        else if (message.Kind == PeerMessageKind.Envelope && defect == Defect.OtherSettingsAccepted)
        {
            WriteWithOwnDigests(shard, message, body);
        }
        else
        {
            body.Write(message.Body);
        }
        shard.OnPeerMessage(from, new PeerMessage(message.Kind, message.Partition, message.Epoch, body.Written));
    }

    private static void WriteWithOwnDigests(Shard shard, in PeerMessage envelope, ByteWriter to)
    {
        var from = new ByteReader(envelope.Body);
        (EnvelopeHeader.Read(envelope.Partition, ref from) with { SettingsDigest = shard.Homes.SettingsDigest }).Write(to);
        while (from.Remaining > 0 && PortableCall.Read(ref from, shard.Commands) is { } call)
        {
            ulong rules =
                PortableTransactions.RulesDigestOf(shard.Node, shard.Node.Access.Users.Table.Default, call.Commands);
            PortableCall.WriteHeader(to, call.Traits, call.User, rules, call.Commands.Count);
            call.Commands.ForEach(one => PortableCall.WriteCommand(to, one.Keyspace, one.Protocol, one.Arguments));
        }
    }

    private BatchKey Weaken(Shard shard, BatchKey key)
    {
        if (!key.IsRequestRecord)
            return key;
        bool isCancellation = key.Entry.Stamp > key.ValidBelow;
        return defect switch
        {
            Defect.RequestRecordNotWritten when !isCancellation => key with { Entry = key.Entry with { Row = [] } },
            Defect.CancelledEnvelopeCommits when !isCancellation => key with { ValidBelow = Newest },
            Defect.CommittedEnvelopeCancelled when isCancellation => key with { ValidBelow = Newest },
            Defect.ExpiredRecordForgotten when shard.Rows.TryPeek(key.RecordKey, out RowView row)
                && !row.IsLive(shard.Now.WallMs) => key with { ValidBelow = Newest },
            _ => key,
        };
    }
}
