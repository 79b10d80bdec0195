using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

/// <summary>The steps that a replica performs on a write batch. These numbers are sent between nodes.</summary>
internal enum BatchStep : byte
{
    /// <summary>
    /// Store the batch, unless the replica has a newer version of one of its keys, or has promised (as in Paxos) to
    /// reject writes this old.
    /// </summary>
    Store = 1,

    /// <summary>
    /// Apply the rows, because a quorum has stored the batch. A replica that lacks the batch replies with
    /// <see cref="WriteStatus.NeedsFullRow"/>.
    /// </summary>
    Apply = 2,

    /// <summary>Like <see cref="Apply"/>, but includes the batch, for a replica that lacks it.</summary>
    ApplyFull = 3,

    /// <summary>Discard the batch, because a quorum has applied its rows.</summary>
    End = 4,

    /// <summary>Discard the batch without applying it, because it never committed or finished long ago.</summary>
    Drop = 5,
}

/// <summary>
/// The peer message for one step of a <see cref="LegacyBatch"/>. The first three
/// steps are answered with a <see cref="WriteReply"/>.
/// </summary>
/// <remarks>
/// <code>
/// operation u64 | step u8 | batch                    steps that carry the entries
/// operation u64 | step u8 | node u16 | number u64    other steps, which carry only the batch's ID
/// </code>
/// </remarks>
internal readonly record struct LegacyBatchMessage(ulong Operation, BatchStep Step, RequestId BatchId, LegacyBatch? Batch)
{
    public static void Write(PeerBuffer to, ulong operation, BatchStep step, LegacyBatch batch)
    {
        ByteWriter body = to.Begin(PeerMessageKind.ChangeSet, batch.Partition);
        body.WriteUInt64(operation);
        body.WriteByte((byte)step);
        if (HasEntries(step))
        {
            batch.Write(body);
        }
        else
        {
            body.WriteUInt16(batch.Id.Node);
            body.WriteUInt64(batch.Id.Number);
        }
        to.End();
    }

    public static bool TryRead(in PeerMessage message, out LegacyBatchMessage read)
    {
        var reader = new ByteReader(message.Body);
        ulong operation = reader.ReadUInt64();
        var step = (BatchStep)reader.ReadByte();
        LegacyBatch? batch = HasEntries(step) ? LegacyBatch.Read(ref reader, message.Partition) : null;
        RequestId batchId = batch?.Id ?? new RequestId(reader.ReadUInt16(), reader.ReadUInt64());
        read = new LegacyBatchMessage(operation, step, batchId, batch);
        return reader.IsFullyRead && step is >= BatchStep.Store and <= BatchStep.Drop && !batchId.IsNone
            && HasEntries(step) == batch is not null;
    }

    private static bool HasEntries(BatchStep step) =>
        step is BatchStep.Store or BatchStep.ApplyFull;
}
