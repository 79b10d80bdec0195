using Torc.Core.Cells;
using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Repair;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Operations.OneRound;

/// <summary>
/// A peer's side of a <see cref="OneRoundOperation"/>. It stores the proposed row if it could promise the row's version
/// and has nothing newer than the base. No promise is recorded, because storing the row would end it at once.
/// </summary>
/// <remarks>
/// A proposal that would have to wait for the disk or for a lock is refused. The coordinator's promise is known only to
/// the coordinator, so a parked proposal could outlive that promise if the coordinator lost its disk.
/// </remarks>
internal static class ProposalAcceptor
{
    /// <summary>Answers a proposal. Returns false if the message is malformed.</summary>
    public static bool TryHandle(Shard shard, ushort from, in PeerMessage message)
    {
        if (!ProposalMessage.TryRead(message.Body, out ProposalMessage proposal))
            return false;
        ref readonly WriteMessage write = ref proposal.Write;
        if (write.Keyspace >= KeyspaceSettings.UserKeyspacesMax || message.Partition >= shard.ClusterPartitionCount)
            return false;
        Version version = write.Delta.MaxVersion;
        shard.Clock.Observe(version);
        var key = new RecordKey(write.Keyspace, message.Partition, write.Key);
        if (CanPromise(shard, key, version, proposal.Base) && TryStore(shard, key, write.Delta, proposal.Base))
        {
            var accepted = new WriteReply(write.Operation, WriteStatus.Applied, Complete: true, version);
            accepted.Write(shard.Outbox.Gated(from), message.Partition);
        }
        else
        {
            ProposalRefusal.Write(shard.Outbox.Immediate(from), message.Partition, write);
        }
        return true;
    }

    /// <summary>
    /// Whether the replica can vote for this version. A proposal never preempts a promise above its base, so it cannot
    /// disturb a command or a lock that has the promises of a majority. A version that tombstone collection has closed
    /// is refused, because it may have been on no replica when the replicas pulled from each other.
    /// </summary>
    private static bool CanPromise(Shard shard, in RecordKey key, Version version, in ProposalBase basis) =>
        shard.OneRound.IsOpen(key)
        && shard.Promises.IsFree(key, basis.Version, version)
        && version.Stamp > shard.GcWatermarks.Of(key.Partition).Closed;

    private static bool TryStore(Shard shard, in RecordKey key, in RowView proposed, in ProposalBase basis)
    {
        FindOutcome found = shard.Rows.Read(key, null, shard.Outbox, out RowView row, out RecordView record, out _);
        if (found == FindOutcome.Damaged)
            shard.OnDamagedRecord(key.Partition);
        if (found is not (FindOutcome.Found or FindOutcome.NotFound))
            return false;
        ulong collectedUpTo = found == FindOutcome.NotFound ? shard.GcWatermarks.InEffect(key.Partition) : 0;
        if (IsNewer(row, collectedUpTo, basis))
            return false;
        OneRoundOperation? proposer = shard.OneRound.ProposerOf(key);
        ApplyResult applied = shard.Rows.ApplyReplicated(key, proposed, row, record.Place, shard.Outbox);
        proposer?.OnPeerWrite(proposed, applied);
        return applied is { Outcome: ApplyOutcome.Applied, Reflected: true };
    }

    /// <summary>
    /// Whether the replica has something that the base lacks. A key without a record counts as deleted at the GC
    /// watermark. Expiry and eviction keep a row's version, so a delete is newer than a value of the same version.
    /// </summary>
    internal static bool IsNewer(in RowView row, ulong collectedUpTo, in ProposalBase basis)
    {
        if (!row.IsDeleted)
            return row.MaxVersion > basis.Version;
        Version deleted = Version.Max(row.MaxVersion, GcWatermarks.VersionOf(collectedUpTo));
        return basis.IsDeleted
            ? deleted > Version.Max(basis.Version, GcWatermarks.VersionOf(basis.GcWatermark))
            : deleted >= basis.Version;
    }
}
