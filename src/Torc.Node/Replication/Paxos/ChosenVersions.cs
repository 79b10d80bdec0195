// In a linearizable database each key is an atomic register, and a row is shown to clients only when it is chosen (as
// in Paxos), which means that every later write is certain to build on it. ReadOperation and ReadModifyWriteOperation
// check this before they reply. A rewrite makes a row chosen by writing it back to a quorum under a new version.
// docs/internals/linearizable.md has the argument.
//
// Finding a row on a quorum does not prove that it is chosen, because repair also spreads incomplete writes. There are
// three proofs: this node wrote the row and a quorum acknowledged it, a committed write batch stored it, or all
// replicas have it. Any other row is rewritten before it is shown. So is a row with expired data, because clocks
// differ, and an expiry is final only once a quorum has stored it.

using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Expiry;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Paxos;

/// <summary>A cache of the versions that are known to be chosen. A miss only costs a read from all replicas.</summary>
internal sealed class ChosenVersions
{
    private const int CacheSlots = 1 << 14;

    // Direct-mapped by a hash of the database and the key.
    private (ulong Gate, Version Version)[]? _chosen;

    /// <summary>
    /// Builds the write-back of a row for a command that changes nothing. Returns an edit for a large row, or null if
    /// the new row was written to the buffer.
    /// </summary>
    /// <param name="operation">The operation that writes the row back.</param>
    /// <param name="to">Receives the encoded row.</param>
    /// <param name="stamp">The version of the new row.</param>
    /// <param name="row">The merged row of a quorum.</param>
    /// <param name="expired">The expired data that the rewrite removes.</param>
    public static LargeEdit? Rewrite(
        KeyOperation operation, ByteWriter to, Version stamp, in RowView row, out ExpiredParts expired)
    {
        long wallMs = operation.Shard.Now.EarliestMs;
        expired = RemovesExpiredData(operation, row) ? Expirations.Find(row, wallMs) : default;
        return MustRemoveExpiredData(operation, row)
            ? Expirations.WriteUnexpired(to, stamp, row, wallMs)
            : RowWriter.Rewrite(to, stamp, row);
    }

    /// <summary>Whether <see cref="Rewrite"/> removes data. It only hides the expired fields of a large hash.</summary>
    public static bool RemovesExpiredData(KeyOperation operation, in RowView row) =>
        MustRemoveExpiredData(operation, row)
        && (row.Large is not LargeRow || row.IsFullyExpired(operation.Shard.Now.EarliestMs));

    /// <summary>Counts and publishes the expiry that a rewrite has made final.</summary>
    public static void OnExpired(KeyOperation operation, ExpiredParts expired)
    {
        operation.Shard.KeyStats.CountExpiry(expired, isBySweep: operation.Request.Owner is QuorumDeletes);
        operation.Shard.Notify(operation.Request.Keyspace, operation.Request.Key, KeyEvents.Of(expired));
    }

    public void OnChosen(ulong dbKeyHash, Version version) =>
        (_chosen ??= new (ulong, Version)[CacheSlots])[dbKeyHash % CacheSlots] = (dbKeyHash, version);

    /// <summary>
    /// Returns whether the row is known to be chosen. The empty state of a key that was never written, was garbage
    /// collected or was flushed always is, because it cannot come from an incomplete write.
    /// </summary>
    public bool IsChosen(KeyOperation operation, in RowView row) =>
        operation.Replicas.Length == 1 || (row.IsDeleted && !row.HasRequestIds)
            || _chosen?[operation.DbKeyHash % CacheSlots] == (operation.DbKeyHash, row.MaxVersion);

    /// <summary>Returns whether a row on which a quorum agrees may be shown to a client without a rewrite.</summary>
    public bool MayShow(KeyOperation operation, in RowView row) =>
        (!operation.Request.IsLinearizable || IsChosen(operation, row)) && !MustRemoveExpiredData(operation, row);

    /// <summary>
    /// Like <see cref="MayShow"/>, for a read by a transaction. A transaction normally gets a copy of the row, and
    /// notices if data in it expires. It cannot do so for a large row, which stays at the key's coordinator. So this
    /// returns false for a large linearizable row with a TTL.
    /// </summary>
    public bool MayShowToTransaction(KeyOperation operation, in RowView row) =>
        MayShow(operation, row)
        && !(operation.Request.IsLinearizable && row.Large is not null && Expirations.CanExpire(row));

    /// <summary>
    /// Returns how long a read waits for all replicas before it falls back to a rewrite at quorum, or 0 if some replica
    /// cannot be asked.
    /// </summary>
    public static long WaitForAllMicros(KeyOperation operation)
    {
        ShardCore shard = operation.Shard;
        if (operation.Map.IsMoving(operation.Request.Partition) || operation.InSyncReplicas.Count < operation.Replicas.Length)
            return 0;
        long farthest = 0;
        foreach (ushort node in operation.Replicas)
        {
            if (shard.View.PeerOf(node)!.IsAvoided)
                return 0;
            farthest = Math.Max(farthest, shard.View.PeerOf(node)!.LatencyMicros);
        }
        return Math.Min(
            2 * farthest + (shard.Options.SpeculativeReadMs * Instant.MicrosPerMs),
            shard.Options.OperationTimeoutMs * Instant.MicrosPerMs / 4);
    }

    /// <summary>
    /// Returns whether the row must be rewritten without its expired data. Outside linearizable databases, only
    /// background expiry does this, for hash fields, so that clients that watch the key are notified.
    /// </summary>
    public static bool MustRemoveExpiredData(KeyOperation operation, in RowView row) =>
        (operation.Request.IsLinearizable || (operation.Request.Owner is QuorumDeletes && row.HasFieldExpiries))
            && Expirations.HasExpiredData(row, operation.Shard.Now.EarliestMs);
}
