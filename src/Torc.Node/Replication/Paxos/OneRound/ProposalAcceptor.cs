using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Storage;

namespace Torc.Node.Replication.Paxos.OneRound;

/// <summary>
/// The Paxos acceptor of a <see cref="OneRoundOperation"/>. It stores the proposed row if it could promise the row's
/// version (commit to rejecting older writes) and has nothing newer than the base (the row that the command ran on). No
/// promise is recorded, because a promise lasts only until a row of its version is stored.
/// </summary>
/// <remarks>
/// A proposal that would have to wait for a lock or for log space is refused. It may wait only for one disk read, or,
/// if it comes from another site (data center), for a lock held by a transaction from that site. It is refused if its
/// coordinator goes down during the wait: the coordinator's own promise is part of the majority, and may have been lost
/// with its disk.
/// </remarks>
internal static class ProposalAcceptor
{
    /// <summary>Answers a proposal. Returns false if the message is malformed.</summary>
    public static bool TryHandle(ShardForPaxos shard, ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (!ProposalMessage.TryRead(message.Body, out ProposalMessage proposal))
            return false;
        ref readonly WriteMessage write = ref proposal.Write;
        if (!IsDataKeyspace(write.Keyspace))
            return false;
        Version version = write.Delta.MaxVersion;
        shard.Clock.Observe(version);
        var key = new RecordKey(write.Keyspace, message.Partition, write.Key);
        ColdRead? cold = null;
        bool isStored = !IsOrphaned(shard, from, version, finished)
            && CanPromise(shard, key, version, proposal.Base.Version)
            && TryStore(shard, key, write.Delta, proposal.Base, finished, out cold);
        if (isStored || !TryWaitForDisk(shard, from, message, finished, cold))
            Answer(shard, from, key, write.Operation, version, isStored);
        return true;
    }

    /// <summary>
    /// Answers a proposed edit of a large row, which only a replica with exactly the base row can accept.
    /// </summary>
    public static bool TryHandleEdit(ShardForPaxos shard, ushort from, in PeerMessage message, ColdRead? finished)
    {
        if (!EditMessage.TryRead(message.Body, out EditMessage edit) || !IsDataKeyspace(edit.Keyspace))
            return false;
        shard.Clock.Observe(edit.Version);
        var key = new RecordKey(edit.Keyspace, message.Partition, edit.Key);
        ApplyResult applied = default;
        if (!IsOrphaned(shard, from, edit.Version, finished) && CanPromise(shard, key, edit.Version, edit.BaseVersion))
            applied = ProposedEdit.Apply(shard, key, edit, finished);
        bool isStored = applied is { Outcome: ApplyOutcome.Applied, IncludesWrite: true };
        if (isStored || !TryWaitForDisk(shard, from, message, finished, applied.Cold))
            Answer(shard, from, key, edit.Operation, edit.Version, isStored);
        return true;
    }

    /// <summary>
    /// Returns the prepared write batch, from the proposal's own site, that has locked the key and that the proposal
    /// should wait for. Returns null if there is none, or if the message is not a proposal.
    /// </summary>
    public static PreparedPart? BlockingPartOf(ShardForPaxos shard, ushort from, PeerMessage message)
    {
        if (message.Kind == PeerMessageKind.ProposalChain && ProposalChain.TryRead(message, out ProposalChain chain))
            return BlockingPartOf(shard, chain.Coordinator, chain.Proposal);
        if (!shard.View.IsMultiSite || message.Kind is not (PeerMessageKind.Proposal or PeerMessageKind.EditProposal)
            || !ChainedProposals.TryRead(message, out ChainedProposals.Header header))
            return null;
        shard.Clock.Observe(header.Version);
        PreparedPart? holder = shard.Locks.HolderOf(Promises.DbKeyHashOf(header.Key));
        return holder is not null && shard.View.IsUp(from) && shard.View.ShareRemoteSite(holder.Batch.Node, from)
            ? holder
            : null;
    }

    public static bool IsDataKeyspace(byte keyspace) => keyspace < KeyspaceSettings.DataKeyspacesMax;

    /// <summary>Whether the proposal may have waited here, and its coordinator may have gone down since.</summary>
    private static bool IsOrphaned(ShardForPaxos shard, ushort from, Version version, ColdRead? finished) =>
        (finished is not null || shard.View.IsMultiSite) && shard.InDoubt.WasDownSince(from, version);

    public static bool TryWaitForDisk(
        ShardForPaxos shard, ushort from, in PeerMessage message, ColdRead? finished, ColdRead? cold) =>
        cold is not null && finished is null && shard.View.Map!.Level >= ClusterLevel.ForwardedProposals
        && shard.View.IsUp(from) && shard.ReplicaRequests.TryPark(from, message, cold);

    private static void Answer(
        ShardCore shard, ushort to, in RecordKey key, ulong operation, Version version, bool isStored)
    {
        if (isStored)
        {
            var accepted = new WriteReply(operation, WriteStatus.Applied, IsInSync: true, version);
            accepted.Write(shard.Outbox.WhenDurable(to), key.Partition);
        }
        else
        {
            ProposalRefusal.Write(shard.Outbox.Immediate(to), key.Partition, operation, key.Keyspace, key.Key, version);
        }
    }

    /// <summary>
    /// Whether the replica can vote for this version. A proposal never overrides a promise above its base, because
    /// another command may have obtained that promise from a majority. A version at or below the cutoff of tombstone
    /// garbage collection is refused too, because that collection assumes that the replicas have already exchanged all
    /// writes that old.
    /// </summary>
    public static bool CanPromise(ShardForPaxos shard, in RecordKey key, Version version, Version basis) =>
        shard.OneRound.CanParticipate(key)
        && shard.Promises.IsFree(key, basis, version)
        && version.Stamp > shard.GcWatermarks.Of(key.Partition).ClosedUpTo;

    private static bool TryStore(
        ShardForPaxos shard, in RecordKey key, in RowView proposed, in ProposalBase basis, ColdRead? finished,
        out ColdRead? cold)
    {
        FindOutcome found =
            shard.Rows.Read(key, finished, shard.Outbox, out RowView row, out RecordView record, out cold);
        if (found == FindOutcome.Damaged)
            shard.OnDamagedRecord(key.Partition);
        if (found is not (FindOutcome.Found or FindOutcome.NotFound))
            return false;
        ulong collectedUpTo = found == FindOutcome.NotFound ? shard.GcWatermarks.InEffect(key.Partition) : 0;
        if (IsNewer(row, collectedUpTo, basis))
            return false;
        OneRoundOperation? proposer = shard.OneRound.ProposerOf(key);
        ApplyResult applied = shard.Rows.ApplyReplicated(key, proposed, row, record.Location, shard.Outbox);
        proposer?.OnPeerWrite(proposed, applied);
        return applied is { Outcome: ApplyOutcome.Applied, IncludesWrite: true };
    }

    /// <summary>
    /// Whether the replica has something that the base lacks. A key without a record counts as deleted at the GC
    /// watermark, the timestamp up to which tombstones may have been collected. Expiry and eviction keep a row's
    /// version, so a delete is newer than a value of the same version.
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
