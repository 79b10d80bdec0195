// Stores the rows that a repair exchange fetches, even when their keys have a Paxos promise (a commitment to reject
// older writes).
//
// A replica accepts no row below a promise, because the operation that holds the promise may not have seen the row.
// Waiting for the promise to end is not enough: a blocked client or a read-only transaction renews its promise
// without ever writing, and the exchange would never finish.
//
// - A replica that is catching up stores the row anyway. That is safe while it is catching up, because every request
//   still needs a quorum of in-sync replicas, which keep their promises. So CatchUp does not declare it in sync until
//   the bypassed promise has ended. Later promises do not extend that wait, because their holders see the stored row.
//   A replica that was in sync only within its data center stops counting toward LOCAL_ONE and LOCAL_QUORUM when it
//   bypasses a promise.
// - An in-sync replica must keep its promise, so it starts a quorum read of the key instead. When the promise blocks
//   the read repair too, that read rewrites the row with a timestamp above the promise, which every replica accepts.
//   If the row is too large to be rewritten, the reads pause until their own promises have expired. The same read
//   repairs a row that is older than an expired promise (ExpiredPromiseFence).

using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Repair;

internal sealed class PromisedRows(ShardForRepair shard) : IRequestOwner
{
    private readonly HashSet<ulong> _beingRead = []; // by a hash of database and key
    private readonly Dictionary<ulong, long> _pausedUntilMicros = []; // by the same hash

    /// <summary>
    /// Merges a fetched row. The outcome is <see cref="ApplyOutcome.RejectedByPromise"/> if it must wait. The peer may
    /// have missed deletes up to the timestamp <paramref name="untrustedBelow"/>, so a row that old is accepted only if
    /// this replica has the key.
    /// </summary>
    public ApplyResult ApplyRepaired(in RecordKey key, in RowView fetched, ulong untrustedBelow, ColdRead? finished)
    {
        if (shard.RefusesFetched(key))
            return new ApplyResult(ApplyOutcome.Applied, false, Version.None, false, null);
        bool copiesOld = shard.CopiesOldTombstones(key.Partition);
        ApplyResult applied = shard.PromiseFence.Rejects(key, fetched, finished, out Version bound)
            ? new ApplyResult(ApplyOutcome.RejectedByPromise, false, bound, false, null)
            : shard.Rows.Restore(key, fetched, untrustedBelow, finished, shard.Outbox, copiesOld);
        if (applied.Outcome != ApplyOutcome.RejectedByPromise)
            return applied;
        if (shard.IsInSync(key.Partition))
        {
            RepairByReading(key);
        }
        else if (shard.Promises.TrySuspend(key, out Version promised))
        {
            applied = shard.Rows.Restore(key, fetched, untrustedBelow, finished, shard.Outbox, copiesOld);
            shard.Promises.Reinstate(key, promised, wasBypassed: applied.Outcome == ApplyOutcome.Applied);
            if (applied.Outcome == ApplyOutcome.Applied)
                shard.SetLocallyInSync(key.Partition, false);
        }
        return applied;
    }

    /// <summary>Returns whether a read is repairing the key, because a promise has rejected a fetched row.</summary>
    public bool IsBeingRead(in RecordKey key) => _beingRead.Contains(Promises.DbKeyHashOf(key));

    public void OnEnded(Request request, ReadOnlySpan<byte> reply)
    {
        _beingRead.Remove(request.DbKeyHash);
        if (!ReplyReader.IsError(reply) || ErrorKinds.Of(ReplyReader.ErrorText(reply)) != ErrorKind.ValueTooLarge)
            return;
        foreach (ulong dbKeyHash in _pausedUntilMicros.Keys.Where(dbKeyHash => !IsPaused(dbKeyHash)))
            _pausedUntilMicros.Remove(dbKeyHash);
        _pausedUntilMicros[request.DbKeyHash] = shard.Now.MonotonicMicros + shard.Promises.LifetimeMicrosMax;
    }

    private bool IsPaused(ulong dbKeyHash) =>
        _pausedUntilMicros.TryGetValue(dbKeyHash, out long untilMicros) && shard.Now.MonotonicMicros < untilMicros;

    /// <summary>Starts a read that repairs or rewrites the key, unless one is running.</summary>
    public void RepairByReading(in RecordKey key)
    {
        ulong dbKeyHash = Promises.DbKeyHashOf(key);
        if (RepairRead.Supports(key.Keyspace) && !IsPaused(dbKeyHash) && _beingRead.Add(dbKeyHash))
            shard.RunHere(RepairRead.Create(shard, shard.Commands, key, this));
    }
}
