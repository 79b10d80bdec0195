using Torc.Core.Cells;
using Torc.Core.Cells.Large;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Operations.ReadModifyWrite;

/// <summary>
/// Applies the commands that wait in a key's queue on top of the <see cref="ReadModifyWriteOperation"/> at its front,
/// so that one write carries all of them and their request IDs. Otherwise a busy counter or job queue would be limited
/// to one command per round trip.
/// </summary>
/// <remarks>
/// Batched commands keep their places in the <see cref="KeyGate"/>. If the write commits, each is answered when its
/// turn comes. If not, each runs by itself, and learns from the quorum's row whether it was applied.
/// <para>
/// A command that had nothing to do is recorded by the next one that changes the row. Otherwise it could be retried on
/// top of that change, which its own client may have sent later.
/// </para>
/// </remarks>
internal sealed class BatchedUpdates(ReadModifyWriteOperation first)
{
    private const int CountMax = 200;

    /// <summary>Beyond it each change copies too much.</summary>
    private const int CopiedBytesMax = 128 * 1024;

    private readonly List<(ReadModifyWriteOperation Operation, ulong Id, bool IsChange)> _members = [];
    private readonly ByteWriter _unrecorded = new(); // those at the end of them that found nothing to do

    public int Count => _members.Count;

    /// <summary>A joined command may add data, so the write must not use the memory that is kept for deletes.</summary>
    public bool NeedMemory => _members.Exists(static joined =>
        joined.IsChange && joined.Operation.Request.Spec.Has(CommandFlags.DenyOutOfMemory));

    /// <summary>Joined commands must not make the row too large for the first one to be written.</summary>
    private int RowBytesMax => Math.Min(CopiedBytesMax, first.Shard.RecordBytesMax / 2);

    /// <summary>Makes what waits on top of a row, and puts the result in its place. Nothing has joined yet.</summary>
    /// <param name="made">By the first change.</param>
    /// <param name="stamp">Of the write.</param>
    /// <param name="isFollowing">No quorum was asked: then only changes join that change any value.</param>
    /// <param name="row">Has the bytes of the row.</param>
    public void Take(ref RowView made, Version stamp, bool isFollowing, ByteWriter row)
    {
        ByteWriter last = row;
        foreach (KeyOperation waiter in first.Shard.Gate.WaitersOf(first.GateKey))
        {
            if (_members.Count == CountMax || made.Length > RowBytesMax || made.IsChunked || HasExpirations(made) || waiter is not ReadModifyWriteOperation next || !MayJoin(next) || MayBeIn(made, next))
                break;
            if (!next.TryApplyOnTop(made, stamp, isFollowing, _unrecorded, out ByteWriter? changed) || changed?.Length > RowBytesMax)
                break;
            _members.Add((next, next.Id, changed is not null));
            if (changed is null)
                continue;
            last = changed;
            Decode(stamp, last, out made);
        }
        if (last == row)
            return;
        row.Clear();
        row.Write(last.Written);
        Decode(stamp, row, out made);
    }

    /// <summary>Who tells of them has to take them out of the register, which one that joins would not.</summary>
    private bool HasExpirations(in RowView row) => first.Request.IsLinearizable && Expirations.HaveCome(row, first.Shard.Now.WallMs);

    private static void Decode(Version stamp, ByteWriter row, out RowView made)
    {
        bool isRow = RowView.TryDecode(stamp, row.Written, out made);
        Check.That(isRow);
    }

    /// <summary>
    /// The same for a large row that was just written here. What waits is made on it one by one, each as an edit of its
    /// own. The copies get them in this order, and answer the last.
    /// </summary>
    /// <param name="writing">Of the first change.</param>
    /// <param name="isFollowing">As above.</param>
    /// <param name="stamp">Of the write; becomes that of the last.</param>
    /// <param name="applied">What became of it here; the same.</param>
    /// <param name="follows">What other copies are to be told of it; the same.</param>
    public void TakeAsEdits(WritePhase writing, bool isFollowing, ref Version stamp, ref ApplyResult applied, ref PreviousWrite follows)
    {
        foreach (KeyOperation waiter in first.Shard.Gate.WaitersOf(first.GateKey))
        {
            if (_members.Count == CountMax || !applied.Reflected || waiter is not ReadModifyWriteOperation next || !MayJoin(next) || !TryReadLarge(next, stamp, out RowView row) || MayBeIn(row, next))
                return;
            Version following = stamp.Following;
            if (!next.TryEditOnTop(row, following, isFollowing, _unrecorded, out PreviousWrite nextFollows, out ApplyResult nextApplied))
                return;
            bool isChange = nextFollows.Difference is not null;
            _members.Add((next, next.Id, isChange));
            if (!isChange)
                continue;
            writing.SendAhead(stamp, follows);
            (stamp, applied, follows) = (following, nextApplied, nextFollows);
        }
    }

    private bool TryReadLarge(ReadModifyWriteOperation next, Version stamp, out RowView row) =>
        first.Shard.Rows.Read(first.RecordKey, null, first.Shard.Outbox, out row, out _, out _, next.Request.Spec.Has(CommandFlags.UpdatesRange)) == FindOutcome.Found
        && row.Large is LargeRow { IsLoaded: true } && row.MaxVersion == stamp && row.Changes.Length <= RowBytesMax && LastWriter.MaySkipRead(first, row);

    private bool MayJoin(ReadModifyWriteOperation next)
    {
        Request request = next.Request, other = first.Request;
        bool isAlike = next.IsRegistered && next.Phase != UpdatePhase.Batched && next.CanBatch
            && request.WriteLevel == other.WriteLevel && request.Keyspace == other.Keyspace && request.Key.SequenceEqual(other.Key);
        return isAlike && (request.RequestId.IsNone || next.IsFresh) && !first.Shard.IsStorageFull();
    }

    /// <summary>
    /// Its client's node may have lost sight of this one, and had it made elsewhere. Then it runs by itself, which
    /// tells.
    /// </summary>
    private bool MayBeIn(in RowView row, ReadModifyWriteOperation next)
    {
        RequestId name = next.Request.RequestId;
        return next.Request.Session is null && name is { IsNone: false }
            && (RowChanges.MayName(row.Changes, name) || first.Shard.InDoubt.IsFromStoppedNode(name) || next.WasFlushed
                || first.Shard.ReplacedRequests.TryFind(first.RecordKey, row, name, out _));
    }

    /// <summary>The row is on its way, and may count whatever becomes of its writer.</summary>
    public void OnSent()
    {
        for (int named = _members.FindLastIndex(static joined => joined.IsChange); named >= 0; named--)
            _members[named].Operation.Request.MayBeApplied = true;
    }

    /// <summary>The row counts.</summary>
    public void OnAcknowledged()
    {
        foreach ((ReadModifyWriteOperation operation, ulong id, _) in _members)
        {
            if (first.Shard.Operations.Find(id) != operation)
                continue; // it ran out of time
            operation.Phase = UpdatePhase.Batched;
            operation.RememberObserved();
        }
        Forget();
    }

    public void Forget()
    {
        _members.Clear();
        _unrecorded.Clear();
    }
}
