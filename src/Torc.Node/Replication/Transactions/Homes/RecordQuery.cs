using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// Answers a <see cref="Settlement"/> that asks whether an envelope (a message of forwarded transactions) has
/// committed, by reading this replica of its <see cref="RequestRecord"/>, the row that stores its results. The sender
/// of the envelope (the origin) asks when it has not learned the outcome. The query is the envelope's header, and the
/// reply is an <see cref="EnvelopeReply"/>: committed if the record has the envelope's ID, and otherwise unknown.
/// </summary>
/// <remarks>
/// No quorum read is needed. The row is written only after its commit has been decided, so finding it on one replica
/// proves the outcome, even while another commit has locked the row.
/// </remarks>
internal sealed class RecordQuery(ShardForHomes shard, ushort origin, EnvelopeHeader header) : IResumable
{
    public void Resume(ColdRead? finished)
    {
        RequestRecord record = header.Record;
        var key = new RecordKey(KeyspaceSettings.SystemId, record.Partition, record.Name);
        FindOutcome found = shard.Rows.Read(key, finished, shard.Outbox, out RowView row, out ColdRead? cold);
        if (found == FindOutcome.Cold) // the row has to be read from disk first
            shard.Park(this, cold);
        else if (found == FindOutcome.Found && row.HasValue
            && record.TryReadResults(row.Value, out ReadOnlySpan<byte> results))
            Reply(EnvelopeOutcome.Committed, results);
        else
            Reply(EnvelopeOutcome.Unknown, results: default);
    }

    private void Reply(EnvelopeOutcome outcome, ReadOnlySpan<byte> results)
    {
        PeerBuffer to = shard.Outbox.Immediate(origin);
        ByteWriter body = to.Begin(PeerMessageKind.RecordReply, header.Shard);
        new EnvelopeReply(header.Record.Id, outcome, results).Write(body);
        to.End();
    }
}
