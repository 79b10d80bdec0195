// In a linearizable database each key is a register, and a row is shown to clients only when it is chosen, which means
// that every later write is certain to build on it. ReadOperation and ReadModifyWriteOperation check this before they
// reply. docs/internals/linearizable.md has the argument.
//
// Finding a row on a quorum does not prove that it is chosen, because repair also spreads incomplete writes. There are
// three proofs: this node wrote the row and a quorum acknowledged it, a committed write batch stored it, or all
// replicas have it. Any other row is rewritten before it is shown. So is a row in which something has expired, because
// a clock only proposes an expiry, and the register decides it.

using Torc.Core.Cells;
using Torc.Core.Cells.Large;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Operations.ReadModifyWrite;

/// <summary>A cache of the versions that are known to be chosen. A miss only costs a read from all replicas.</summary>
internal sealed class Registers
{
    private const int CacheSlots = 1 << 14;

    private (ulong Gate, Version Version)[]? _chosen;

    /// <summary>What a change that changes nothing writes. Null: it is no edit, and in the buffer.</summary>
    /// <param name="operation">That writes it.</param>
    /// <param name="to">Gets the row.</param>
    /// <param name="stamp">Of the change.</param>
    /// <param name="row">That a quorum has.</param>
    /// <param name="expired">What the rewrite removes.</param>
    public static LargeEdit? Rewrite(
        KeyOperation operation, ByteWriter to, Version stamp, in RowView row, out ExpiredParts expired)
    {
        long wallMs = operation.Shard.Now.WallMs;
        bool drops = DropsExpirations(operation, row);
        expired = drops ? Expirations.Find(row, wallMs) : default;
        if (!drops)
            return RowWriter.Again(to, stamp, row);
        Expirations.WriteLeft(to, stamp, row, wallMs);
        return null;
    }

    /// <summary>Counts and publishes the expiry that a rewrite has made final.</summary>
    public static void OnExpired(KeyOperation operation, ExpiredParts expired)
    {
        operation.Shard.Keys.Expire(expired, isBySweep: operation.Request.Owner is ExpirySweep);
        operation.Shard.Notify(operation.Request.Keyspace, operation.Request.Key, KeyEvents.Of(expired));
    }

    public void OnChosen(ulong gate, Version version) => (_chosen ??= new (ulong, Version)[CacheSlots])[gate % CacheSlots] = (gate, version);

    /// <summary>
    /// No change wrote what a key holds that was never written, collected or flushed: none can be half done.
    /// </summary>
    public bool IsChosen(KeyOperation operation, in RowView row) =>
        operation.Replicas.Length == 1 || (row.IsDeleted && !row.NamesChanges) || _chosen?[operation.GateKey % CacheSlots] == (operation.GateKey, row.MaxVersion);

    /// <summary>A row on which a quorum agrees may be told of as it is.</summary>
    public bool MayShow(KeyOperation operation, in RowView row) => (!operation.Request.IsLinearizable || IsChosen(operation, row)) && !DropsExpirations(operation, row);

    /// <summary>
    /// The same for a unit of commands, which looks for itself whether something ends meanwhile. Of a large row it
    /// cannot: its commands are run here.
    /// </summary>
    public bool MayLend(KeyOperation operation, in RowView row) => MayShow(operation, row) && !(operation.Request.IsLinearizable && row is { Large: not null, HasDeadline: true });

    /// <summary>
    /// How long a read waits for all copies before it has a quorum decide; 0: they cannot all be asked.
    /// </summary>
    public static long WaitForAllMicros(KeyOperation operation)
    {
        Shard shard = operation.Shard;
        if (operation.Map.IsPending(operation.Request.Partition) || operation.InSyncReplicas.Count < operation.Replicas.Length)
            return 0;
        long farthest = 0;
        foreach (ushort node in operation.Replicas)
        {
            if (shard.View.PeerOf(node)!.Responsiveness != Responsiveness.Responsive)
                return 0;
            farthest = Math.Max(farthest, shard.View.PeerOf(node)!.LatencyMicros);
        }
        return Math.Min(2 * farthest + (shard.Options.SpeculativeReadMs * Instant.MicrosPerMs), shard.Options.OperationTimeoutMs * Instant.MicrosPerMs / 4);
    }

    /// <summary>
    /// In other keyspaces the sweep has the ended fields of a hash taken out this way, so that watchers hear of it.
    /// </summary>
    public static bool DropsExpirations(KeyOperation operation, in RowView row) =>
        (operation.Request.IsLinearizable || (operation.Request.Owner is ExpirySweep && row.HasFieldDeadlines)) && Expirations.HaveCome(row, operation.Shard.Now.WallMs);
}
