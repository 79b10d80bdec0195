using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Paxos;

/// <summary>
/// Applies the commands that wait in a key's queue on top of the <see cref="ReadModifyWriteOperation"/> at its front,
/// so that one write carries all of them and their request IDs. Otherwise a busy counter or job queue would be limited
/// to one command per round trip.
/// </summary>
/// <remarks>
/// Batched commands keep their places in the <see cref="KeyGate"/>. If the write commits, each is answered when its
/// turn comes. If not, each runs by itself, and learns from the quorum's row whether it was applied.
/// <para>
/// If a command changes nothing, the next command that changes the row stores its request ID and reply. Otherwise a
/// retry of the first command could see the effect of the second, which the same client may have sent later.
/// </para>
/// </remarks>
internal sealed class BatchedUpdates(ReadModifyWriteOperation first)
{
    private const int CountMax = 200;

    /// <summary>A <see cref="CommandTraits.Costly"/> command joins only a batch with fewer members.</summary>
    private const int CostlyCountMax = 16;

    /// <summary>Larger rows are not batched, because each command copies the entire row.</summary>
    private const int CopiedBytesMax = 128 * 1024;

    private readonly List<(ReadModifyWriteOperation Operation, ulong Id, bool IsChange)> _members = [];
    private readonly ByteWriter _unrecorded = new(); // the IDs of trailing members that changed nothing

    public int Count => _members.Count;

    /// <summary>
    /// Whether a batched command may add data, so that the write must not use the memory reserved for deletes.
    /// </summary>
    public bool NeedsMemory => _members.Exists(static joined =>
        joined.IsChange && joined.Operation.Request.Spec.Has(CommandFlags.DenyOutOfMemory));

    /// <summary>
    /// The row size limit, which keeps batched commands from making the first command's write too large.
    /// </summary>
    private int RowBytesMax => Math.Min(CopiedBytesMax, first.Shard.RecordBytesMax / 2);

    /// <summary>
    /// Applies the waiting commands to a row, and replaces the row with the result. The batch must be empty.
    /// </summary>
    /// <param name="newRow">The row that the first command produced.</param>
    /// <param name="stamp">The version of the shared write.</param>
    /// <param name="skippedRead">
    /// Whether the quorum read was skipped. If so, only unconditional updates, such as INCR, may join.
    /// </param>
    /// <param name="row">The buffer that holds the encoded row.</param>
    public void Take(ref RowView newRow, Version stamp, bool skippedRead, ByteWriter row)
    {
        ByteWriter last = row;
        foreach (KeyOperation waiter in first.Shard.KeyGate.WaitersOf(first.DbKeyHash))
        {
            if (_members.Count == CountMax || newRow.Length > RowBytesMax || newRow.IsChunked || HasExpirations(newRow)
                || waiter is not ReadModifyWriteOperation next || !MayJoin(next) || MayBeApplied(newRow, next))
                break;
            if (!next.TryApplyOnTop(newRow, stamp, skippedRead, _unrecorded, out ByteWriter? changed)
                || changed?.Length > RowBytesMax)
                break;
            _members.Add((next, next.Id, changed is not null));
            if (changed is null)
                continue;
            last = changed;
            Decode(stamp, last, out newRow);
        }
        if (last == row)
            return;
        row.Clear();
        row.Write(last.Written);
        Decode(stamp, row, out newRow);
    }

    /// <summary>
    /// Returns whether a linearizable row has expired data. A command that observes the expiry must also remove the
    /// data, which a batched command would not do.
    /// </summary>
    private bool HasExpirations(in RowView row) =>
        first.Request.IsLinearizable && Expirations.HasExpiredData(row, first.Shard.Now.EarliestMs);

    private static void Decode(Version stamp, ByteWriter row, out RowView newRow)
    {
        bool isRow = RowView.TryDecode(stamp, row.Written, out newRow);
        Check.That(isRow);
    }

    /// <summary>
    /// Like <see cref="Take"/>, for a large row that was just written locally. Each waiting command is applied as a
    /// separate edit. The replicas receive the edits in order, and acknowledge only the last.
    /// </summary>
    /// <param name="writing">The write phase of the first command.</param>
    /// <param name="skippedRead">Whether the quorum read was skipped.</param>
    /// <param name="stamp">The version of the first edit. On return, that of the last edit.</param>
    /// <param name="applied">The local result of the first edit. On return, that of the last edit.</param>
    /// <param name="previous">
    /// The base version and difference to send for the first edit. On return, those of the last edit.
    /// </param>
    public void TakeAsEdits(
        WritePhase writing, bool skippedRead, ref Version stamp, ref ApplyResult applied, ref PreviousWrite previous)
    {
        foreach (KeyOperation waiter in first.Shard.KeyGate.WaitersOf(first.DbKeyHash))
        {
            if (_members.Count == CountMax || !applied.IncludesWrite || waiter is not ReadModifyWriteOperation next
                || !MayJoin(next) || !TryReadLarge(next, stamp, out RowView row) || MayBeApplied(row, next))
                return;
            // Skip one version, because any node may derive and use a version's immediate successor.
            Version following = stamp.SecondSuccessor;
            if (!next.TryEditOnTop(
                row, following, skippedRead, _unrecorded, out PreviousWrite nextPrevious, out ApplyResult nextApplied))
                return;
            bool isChange = nextPrevious.Difference is not null;
            _members.Add((next, next.Id, isChange));
            if (!isChange)
                continue;
            writing.SendAhead(stamp, previous);
            (stamp, applied, previous) = (following, nextApplied, nextPrevious);
        }
    }

    private bool TryReadLarge(ReadModifyWriteOperation next, Version stamp, out RowView row) =>
        first.Shard.Rows.Read(
            first.RecordKey, null, first.Shard.Outbox, out row, out _, out _,
            next.Request.Spec.Has(CommandFlags.UpdatesRange)) == FindOutcome.Found
        && row.Large is LargeRow { IsLoaded: true } && row.MaxVersion == stamp && row.RequestIds.Length <= RowBytesMax
        && LastWriter.MaySkipRead(first, row);

    private bool MayJoin(ReadModifyWriteOperation next)
    {
        Request request = next.Request, other = first.Request;
        bool isCompatible = next.IsRegistered && next.Phase != UpdatePhase.Batched && next.CanBatch
            && request.WriteLevel == other.WriteLevel && request.Keyspace == other.Keyspace
            && request.Key.SequenceEqual(other.Key) && !request.NeedsNewerMapThan(first.Map)
            && first.MayShareReadWith(next)
            && (_members.Count < CostlyCountMax || !request.Spec.Has(CommandTraits.Costly));
        // An older request may have been completed by another node, so it has to run by itself to find out.
        return isCompatible && (request.RequestId.IsNone || next.IsTooRecentForRetry) && !first.Shard.IsStorageFull();
    }

    /// <summary>
    /// Returns whether a forwarded command may already be applied, because its sender lost contact with this node and
    /// retried elsewhere. Such a command must run by itself, which detects the earlier attempt.
    /// </summary>
    private bool MayBeApplied(in RowView row, ReadModifyWriteOperation next)
    {
        RequestId id = next.Request.RequestId;
        return next.Request.Session is null && id is { IsNone: false }
            && (RowRequestIds.MayContain(row.RequestIds, id) || first.Shard.InDoubt.IsFromStoppedNode(id) || next.WasFlushed
                || next.MayHaveUnrecordedRetry(row)
                || first.Shard.ReplacedRequests.TryFind(first.RecordKey, row, id, out _));
    }

    /// <summary>
    /// Marks the members as possibly applied, because a row that has been sent can commit even if the first operation
    /// fails.
    /// </summary>
    public void OnSent()
    {
        for (int index = _members.FindLastIndex(static joined => joined.IsChange); index >= 0; index--)
            _members[index].Operation.Request.MayBeApplied = true;
        if (!first.HasUnsharedReply && !_members.Exists(static joined => joined.Operation.HasUnsharedReply))
            return;
        first.Request.Attempt.MustFinishHere = true;
        foreach ((ReadModifyWriteOperation operation, _, _) in _members)
            operation.Request.Attempt.MustFinishHere = true;
    }

    /// <summary>Marks the members as committed.</summary>
    public void OnAcknowledged()
    {
        foreach ((ReadModifyWriteOperation operation, ulong id, _) in _members)
        {
            if (first.Shard.Operations.Find(id) != operation)
                continue; // the member has timed out
            operation.Phase = UpdatePhase.Batched;
            operation.DelayReplyUntilDurable(); // its reply must wait until the log has this write
        }
        Clear();
    }

    public void Clear()
    {
        _members.Clear();
        _unrecorded.Clear();
    }
}
