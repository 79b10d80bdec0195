using Torc.Core.Cells;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Replication.LegacyCommits;

/// <summary>The steps that a replica performs on a write batch. These numbers are sent between nodes.</summary>
internal enum BatchStep : byte
{
    /// <summary>Take it, if nothing newer is there or promised.</summary>
    Store = 1,

    /// <summary>
    /// A quorum took it: put its rows into place. A copy that lacks it answers <see cref="WriteStatus.NeedsWhole"/>.
    /// </summary>
    Apply = 2,

    /// <summary>The same with the set, for a copy that lacks it.</summary>
    ApplyFull = 3,

    /// <summary>A quorum has the rows in place: forget it.</summary>
    End = 4,

    /// <summary>It never counted, or was over long ago: forget it.</summary>
    Drop = 5,
}

/// <summary>
/// The peer message for one step of a <see cref="WriteBatch"/>. The first three
/// steps are answered with a <see cref="WriteReply"/>.
/// </summary>
/// <remarks>
/// <code>
/// operation u64 | step u8 | batch                    steps that carry the entries
/// operation u64 | step u8 | node u16 | number u64    other steps
/// </code>
/// </remarks>
internal readonly record struct WriteBatchMessage(ulong Operation, BatchStep Step, RequestId Name, WriteBatch? Batch)
{
    public static void Write(PeerBuffer to, ulong operation, BatchStep step, WriteBatch set)
    {
        ByteWriter body = to.Begin(PeerMessageKind.ChangeSet, set.Partition);
        body.WriteUInt64(operation);
        body.WriteByte((byte)step);
        if (HasEntries(step))
        {
            set.Write(body);
        }
        else
        {
            body.WriteUInt16(set.Name.Node);
            body.WriteUInt64(set.Name.Number);
        }
        to.End();
    }

    public static bool TryRead(in PeerMessage message, out WriteBatchMessage read)
    {
        var reader = new ByteReader(message.Body);
        ulong operation = reader.ReadUInt64();
        var step = (BatchStep)reader.ReadByte();
        WriteBatch? set = HasEntries(step) ? WriteBatch.Read(ref reader, message.Partition) : null;
        RequestId name = set?.Name ?? new RequestId(reader.ReadUInt16(), reader.ReadUInt64());
        read = new WriteBatchMessage(operation, step, name, set);
        return reader.Complete && step is >= BatchStep.Store and <= BatchStep.Drop && !name.IsNone
            && HasEntries(step) == set is not null;
    }

    private static bool HasEntries(BatchStep step) =>
        step is BatchStep.Store or BatchStep.ApplyFull;
}
