using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// Decides a replica's vote on one key of a transaction's write batch. If the local row differs from the row that the
/// transaction read, it also fetches or sends the newer row, so that a retry can succeed.
/// </summary>
internal sealed class KeyValidation(ShardForCommits shard)
{
    /// <summary>The minimum interval between two transfers of large rows.</summary>
    private const int LargeRepairMs = 100;

    private long _nextLargeRepairMicros;

    /// <summary>The vote for a write that storage has answered with this outcome; null if it has to wait.</summary>
    public static KeyVote? VoteOf(ApplyOutcome outcome) => outcome switch
    {
        ApplyOutcome.Applied => KeyVote.Prepared,
        ApplyOutcome.DiskFull => KeyVote.DiskFull,
        ApplyOutcome.MemoryFull => KeyVote.MemoryFull,
        ApplyOutcome.TooLarge => KeyVote.TooLarge,
        ApplyOutcome.LacksBase => KeyVote.MissingChunks,
        _ => null,
    };

    /// <summary>The reason that storage rejected a write; null for other votes.</summary>
    public static ApplyOutcome? OutcomeOf(KeyVote vote) => vote switch
    {
        KeyVote.DiskFull => ApplyOutcome.DiskFull,
        KeyVote.MemoryFull => ApplyOutcome.MemoryFull,
        KeyVote.TooLarge => ApplyOutcome.TooLarge,
        KeyVote.MissingChunks => ApplyOutcome.LacksBase,
        _ => null,
    };

    /// <summary>
    /// The version that a batch's write must exceed, whatever the key's row is. Older writes are ruled out by Paxos
    /// promises, or by a GC watermark (the timestamp up to which tombstones may be collected).
    /// </summary>
    public Version LowerBoundOf(in RecordKey key) => Version.Max(
        Version.Max(shard.Promises.MinUpdateVersion(key), shard.ReplicaRequests.GcFence.Of(key.Partition)),
        GcWatermarks.VersionOf(shard.GcWatermarks.Of(key.Partition).ClosedUpTo));

    /// <summary>
    /// Runs the checks that do not need the row. If a Paxos promise or a watermark blocks the write, raises
    /// <paramref name="newest"/> to its version.
    /// </summary>
    public KeyVote CheckAccess(PrepareMessage prepare, in BatchKey key, ref Version newest)
    {
        if (!shard.Placement.HasSameEpoch(prepare.Batch.Node, key.Partition, key.Epoch) || !shard.IsMemberOf(key.Partition))
            return KeyVote.Misdirected;
        shard.Commits.WriteClaims.ClaimForRunningWrites(key.DbKeyHash); // running single-key writes go first
        if (shard.Locks.FindConflict(prepare, key) is { } holder)
        {
            holder.IsContended = true;
            return KeyVote.Conflict;
        }
        ClusterMap map = shard.View.Map!;
        // Refuse if the database is changing its conflict policy, or keeps concurrent values as siblings.
        if (map.IsFenced(key.Entry.Keyspace) || map.PolicyAt(key.Entry.Keyspace) == KeyspacePolicy.Siblings)
            return KeyVote.Conflict;
        // Refuse if a batch of the older commit protocol has the key, or older work has claimed (queued for) it.
        if (shard.LegacyBatches.BlocksPromise(key.DbKeyHash, RequestId.None) || shard.Commits.Claims.Refuses(prepare, key))
            return KeyVote.Conflict;
        if (key.IsWrite && shard.OneRound.RunningOn(key.DbKeyHash) is { HoldsPromise: true })
            return KeyVote.Conflict; // preempting this single-key Paxos update would leave its outcome unknown
        Version bound = (key.IsWrite || key.IsPromised) && !key.IsRequestRecord ? LowerBoundOf(key.RecordKey) : Version.None;
        if (bound <= key.Entry.Stamp)
            return KeyVote.Prepared;
        if (key.Entry.Stamp.Stamp <= shard.GcWatermarks.Of(key.Partition).ClosedUpTo)
            shard.Tombstones.SlowTransactions.OnOvertaken(key.Entry.Stamp);
        newest = Version.Max(newest, bound);
        return KeyVote.Conflict;
    }

    /// <summary>Compares the local row with the one that the transactions read.</summary>
    public KeyVote CheckRow(PrepareMessage prepare, in BatchKey key, in RowView row)
    {
        if (key.IsRequestRecord) // an internal row that stores transactions' replies, validated only by version
        {
            // The record of a removed node may have been deleted.
            bool isOpen = row.MaxVersion < key.ValidBelow
                && !RequestRecord.HasRemovedOrigin(key.RecordKey.Key, shard.View.Map!, out _);
            return isOpen ? KeyVote.Prepared : KeyVote.Newer;
        }
        // A missing row may be a collected tombstone, of any version up to the watermark.
        Version version = row.IsDeleted ? Version.Max(row.MaxVersion, WatermarkOf(key.Partition)) : row.MaxVersion;
        // An older row is normally valid, because this replica may just be lagging. A sole replica never lags, and may
        // delete or evict a row without leaving a tombstone, so its digest must match.
        bool mayLag = shard.View.Map!.MembersOf(key.Partition).Length > 1;
        // A read that found no value must not rely on a replica that has one, even below the watermark. An eviction
        // keeps the value's version, so it may have reached only the replica that was read.
        bool contradictsRead = !key.IsWrite && !key.IsPromised && row.IsLive(shard.Now.WallMs)
            && GcWatermarks.IsImplicitDelete(key.Entry.Stamp);
        bool isValid = (mayLag && version < key.ValidBelow && !contradictsRead) || row.Digest == key.Digest;
        if (isValid && mayLag && !shard.PeerContacts.TryVouch(prepare.Batch, key, row))
            return KeyVote.Conflict;
        if (isValid && (!key.Entry.IsPatch || key.Entry.IsPatchFor(row)))
            return KeyVote.Prepared;
        // If the key was only read, without a Paxos promise, Entry.Stamp is the version that the transaction saw.
        bool isBehind = isValid || (!key.IsWrite && !key.IsPromised && version < key.Entry.Stamp);
        // On a first attempt, the rows usually differ because a write is still in flight, so repair waits for a retry.
        // The exception is a patch (partial update) whose base row is missing here.
        if (isBehind && (key.IsWrite || prepare.Attempt > 0))
            RequestRow(prepare.Batch.Node, key, isLarge: key.IsWrite || row.Large is not null);
        else if (!isBehind && prepare.Attempt > 0 && !key.IsPromised)
            SendRow(prepare.Batch.Node, key, row);
        return isBehind ? KeyVote.Behind : KeyVote.Newer;
    }

    /// <summary>Records a read of the key. The coordinator counted it for eviction when it loaded the row.</summary>
    public void CountAccess(PrepareMessage prepare, in BatchKey key, in RecordLocation location)
    {
        shard.Store.RecordAccess(location, shard.Accesses.NowSeconds);
        if (prepare.Batch.Node != shard.View.Self)
            shard.Store.Cache.CountUse(key.RecordKey.Hash);
    }

    /// <summary>The version of the delete that stands for the partition's collected tombstones.</summary>
    public Version WatermarkOf(ushort partition) => GcWatermarks.VersionOf(shard.GcWatermarks.InEffect(partition));

    private void RequestRow(ushort coordinator, in BatchKey key, bool isLarge)
    {
        int source = coordinator != shard.View.Self && shard.View.Map!.IsReplica(key.Partition, coordinator)
            ? coordinator
            : Router.Coordinator(shard.View, CommandKind.Lock, key.Partition, isSelfInSync: false, isLocal: false);
        if (source != Router.None && source != shard.View.Self && MayRepair(isLarge))
            shard.ReplicaRequests.RequestRow((ushort)source, key.RecordKey, onlyIfChunked: false);
    }

    private void SendRow(ushort node, in BatchKey key, in RowView row)
    {
        bool isWanted = node != shard.View.Self && shard.View.Map!.IsMember(key.Partition, node);
        if (isWanted && MayRepair(row.Large is not null))
            shard.ReplicaRequests.SendRow(node, key.RecordKey, row);
    }

    private bool MayRepair(bool isLarge)
    {
        if (!isLarge)
            return true;
        if (shard.Now.MonotonicMicros < _nextLargeRepairMicros)
            return false;
        _nextLargeRepairMicros = shard.Deadline(LargeRepairMs);
        return true;
    }
}
