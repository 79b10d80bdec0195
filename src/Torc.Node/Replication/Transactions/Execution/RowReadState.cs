using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.TombstoneGc;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>
/// The facts about the row that a transaction read, which its write batch validates at commit. In the reply to a hold
/// request (which reserves and reads a key), the encoding is <c>version bound 16 | digest u64 | request IDs</c>.
/// </summary>
/// <param name="WriteBelow">
/// The bound (<see cref="BatchKey.ValidBelow"/>) to use if the key is written. A replica's row with a lower version is not a
/// conflict.
/// </param>
/// <param name="ReadBelow">The bound to use if the key is only read.</param>
/// <param name="ReadVersion">
/// The version that the batch sends in place of a new row's version if the key is only read.
/// </param>
/// <param name="Digest">The digest of the row.</param>
/// <param name="RequestIds">
/// The IDs of the row's recent commands that may still be retried. The new row must keep them, or a retry would run
/// twice. The list may also have a mark, which lets WATCH ignore a new version that left the value unchanged
/// (<see cref="RewriteMarks"/>).
/// </param>
internal readonly record struct RowReadState(
    Version WriteBelow, Version ReadBelow, Version ReadVersion, ulong Digest, byte[] RequestIds)
{
    /// <summary>When the key was read, a quorum promised to reject writes older than the transaction's.</summary>
    public bool IsPromised { get; private init; }

    /// <summary>
    /// Creates the base for a row that was read from a single replica. If the transaction writes the key, the other
    /// replicas may have this row or an older one, because the new row replaces either. If it only reads the key, they
    /// must have exactly this row, or the transaction could return a write that never reached a quorum.
    /// </summary>
    public static RowReadState FromSingleReplica(
        ShardForExecution shard, in RecordKey key, in RowView row, bool isLive, Version watermark)
    {
        Version version = row.IsDeleted ? Version.Max(row.MaxVersion, watermark) : row.MaxVersion;
        return new RowReadState(
            row.IsDeleted || (!isLive && row.IsSingleVersion) ? version.Next : row.BaseVersion,
            row.IsDeleted && version == watermark ? version.Next : Version.None,
            version,
            row.Digest,
            RequestIdsOf(shard, key, row, watermark.Stamp));
    }

    /// <summary>Encodes the base of a held row.</summary>
    /// <param name="shard">The key's coordinator.</param>
    /// <param name="key">The key.</param>
    /// <param name="row">The merged row of a quorum.</param>
    /// <param name="promised">
    /// The version below which the quorum has promised to reject writes, or None for a single replica.
    /// </param>
    public static byte[] Encode(ShardForExecution shard, in RecordKey key, in RowView row, Version promised)
    {
        using var bytes = new ByteWriter();
        // The promised version alone is not a safe bound: the promise may expire before the commit, and let in a lower
        // write that this read has missed. To make that a conflict, cap the bound just above the row that was read and
        // any tombstones that may have been collected.
        Version collected = GcWatermarks.VersionOf(shard.GcWatermarks.Of(key.Partition).ClosedUpTo);
        Version unseen = Version.Max(row.MaxVersion, collected).Next;
        bytes.WriteVersion(unseen < promised ? unseen : promised);
        bytes.WriteUInt64(row.Digest);
        bytes.Write(RequestIdsOf(shard, key, row, shard.GcWatermarks.InEffect(key.Partition)));
        return bytes.Written.ToArray();
    }

    /// <summary>Decodes the base of a row whose hold has the given version.</summary>
    public static RowReadState Decode(ReadOnlySpan<byte> bytes, Version stamp)
    {
        var from = new ByteReader(bytes);
        Version below = from.ReadVersion();
        return new RowReadState(below, below, stamp, from.ReadUInt64(), from.TakeRest().ToArray())
        {
            IsPromised = !below.IsNone,
        };
    }

    private static byte[] RequestIdsOf(ShardForExecution shard, in RecordKey key, in RowView row, ulong collectedUpTo)
    {
        ByteWriter kept = shard.ScratchRow;
        kept.Clear();
        for (ReadOnlySpan<byte> rest = row.RequestIds; RowRequestIds.TryRead(ref rest, out RowRequestEntry entry);)
        {
            // A request is settled once no attempt of it can still run.
            bool isSettled =
                shard.OwnsPartition(key.Partition) && shard.InDoubt.IsSettledHere(Promises.DbKeyHashOf(key), entry.Id);
            bool isKept = RewriteMarks.IsMark(entry)
                ? RewriteMarks.IsMarkFor(row.MaxVersion, entry)
                : !isSettled && !shard.InDoubt.HasExpired(entry);
            if (isKept)
                RowRequestIds.Write(kept, entry);
        }
        // If an unconditional write such as SET made the row, record it too, so that its retry is not applied twice.
        // Then add the versions that the row descends from, which reveal concurrent writes in different data centers.
        AppliedRequests.WritePlainWrite(shard, shard.InDoubt.Clock, key.Keyspace, key.Partition, row, kept);
        shard.Conflicts.WriteLineage(key.Keyspace, row, collectedUpTo, kept);
        return kept.Written.ToArray();
    }
}
