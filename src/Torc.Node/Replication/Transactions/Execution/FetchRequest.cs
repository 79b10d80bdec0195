using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>
/// Serves another shard's request for a copy of a row (<see cref="FetchedRows"/>), at the shard that stores the row.
/// The request waits until the key is neither locked nor claimed (reserved) by an older transaction, and its row is in
/// memory. A large row is sent as an update to the requester's cached copy, which is called a mirror.
/// </summary>
internal sealed class FetchRequest(
    ShardForExecution shard, ShardAddress from, Version priority, RowMirrors.Position? mirror, FetchedRow wanted)
    : IResumable
{
    private const int RowBytesMax = 64 << 10;

    private readonly long _deadlineMicros = shard.Deadline(FetchedRows.RepeatMs);
    private bool _hasReportedBusy;

    public bool IsValid => Math.Max(from.Shard, wanted.Partition) < shard.ClusterPartitionCount
        && wanted.Keyspace < KeyspaceSettings.DataKeyspacesMax;

    private RecordKey Key => new(wanted.Keyspace, wanted.Partition, wanted.Key);

    private PreparedPart? Writer => shard.Locks.HolderOf(wanted.DbKeyHash, onlyWrites: true);

    private bool IsClaimed => shard.Commits.Claims.HasOlderThan(from, wanted.DbKeyHash, priority);

    public void Resume(ColdRead? finished)
    {
        RecordKey key = Key;
        PreparedPart? writer = Writer;
        writer?.IsContended = true;
        if (writer is not null || IsClaimed)
        {
            if (!_hasReportedBusy)
                Reply(FetchState.Busy, key, default);
            _hasReportedBusy = shard.Locks.HasParkedWaiters = true;
            if (shard.Now.MonotonicMicros < _deadlineMicros)
                shard.Park(this, null);
            return;
        }
        FindOutcome found = shard.Rows.Read(key, finished, shard.Outbox, out RowView row, out ColdRead? cold);
        if (found == FindOutcome.Cold)
            shard.Park(this, cold);
        else
            Reply(found == FindOutcome.Damaged ? FetchState.Unavailable : StateOf(key, row), key, row);
    }

    /// <summary>
    /// Writes the reply directly for another shard of this node, which has taken this shard's lock. The call is outside
    /// a turn (the shard's normal processing of inputs), so it must have no side effects. It writes nothing if the
    /// request would have to wait.
    /// </summary>
    public void AnswerBetweenTurns(ByteWriter reply)
    {
        RecordKey key = Key;
        if (shard.View.IsFormed && Writer is null && !IsClaimed && shard.Rows.TryPeek(key, out RowView row))
            Write(reply, StateOf(key, row), key, row);
    }

    private FetchState StateOf(in RecordKey key, in RowView row) =>
        row.LacksValue || !RowBounds.MayRunOn(shard, key) ? FetchState.Unavailable
        : MayCopy(key, row) ? FetchState.Ready
        : mirror is not null && MayMirror(row) ? FetchState.Mirrored
        : FetchState.TooLarge;

    /// <summary>
    /// Whether the row is small enough to copy. A row of undelivered change feed entries (an outbox) has a higher
    /// limit, because delivering them takes only one copy, of the entire row.
    /// </summary>
    private static bool MayCopy(in RecordKey key, in RowView row) => key.Keyspace == FeedKeys.OutboxKeyspace
        ? !row.IsChunked && row.Length <= 2 * FeedEntry.OutboxBytesMax
        : row.Large is null && row.Length <= RowBytesMax;

    private bool MayMirror(in RowView row) =>
        (from.Node == shard.View.Self || shard.View.Map!.Level >= ClusterLevel.TransactionHomes) && RowMirrors.CanMirror(row);

    private void Reply(FetchState state, in RecordKey key, in RowView row)
    {
        Write(shard.Commits.Links.BeginRequest(from.Node, PeerMessageKind.FetchReply, from.Shard), state, key, row);
        shard.Commits.Links.End();
    }

    private void Write(ByteWriter body, FetchState state, in RecordKey key, in RowView row)
    {
        body.WriteByte((byte)state);
        body.WriteByte(key.Keyspace);
        body.WriteBlob(key.Key);
        if (state == FetchState.TooLarge)
            body.WriteUInt32(MayMirror(row) ? (uint)row.Length : 0);
        if (state is not (FetchState.Ready or FetchState.Mirrored))
            return;
        RowBounds.Of(shard, key, row).Write(body); // includes the version that a write of the key must exceed
        body.WriteVersion(row.MaxVersion);
        if (state == FetchState.Ready)
            body.Write(row.Encoded);
        else
            shard.Transactions.Fetched.Mirrors.WriteUpdate(body, row, mirror!.Value);
        if (row.HasValue)
            shard.Store.Cache.CountUse(key.Hash);
    }
}
