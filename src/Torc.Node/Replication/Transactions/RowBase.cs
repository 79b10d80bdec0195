using Torc.Core.Cells;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Commits;
using Torc.Node.Replication.Operations.ReadModifyWrite;
using Torc.Node.Replication.Repair;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions;

/// <summary>
/// What a write batch needs to know about the row that a transaction read. In the reply to a hold it is
/// <c>below 16 | digest u64 | request IDs</c>.
/// </summary>
/// <param name="WriteBelow">The key's <see cref="BatchKey.Below"/> if it is written.</param>
/// <param name="ReadBelow">The same if it is only read.</param>
/// <param name="ReadVersion">The entry's version if the key is only read.</param>
/// <param name="Digest">The digest of the row.</param>
/// <param name="RequestIds">
/// The commands in the row that may still be retried. A new row keeps them, or a retry would run twice. The row's
/// mark is among them if it has one (<see cref="RewriteMarks"/>).
/// </param>
internal readonly record struct RowBase(
    Version WriteBelow, Version ReadBelow, Version ReadVersion, ulong Digest, byte[] RequestIds)
{
    /// <summary>See <see cref="BatchKey.IsPromised"/>.</summary>
    public bool IsPromised { get; private init; }

    /// <summary>
    /// For one replica's row that no other has confirmed. A write is valid on any row that this one covers. A read
    /// is valid only on the same row, because otherwise this one may be an incomplete write.
    /// </summary>
    public static RowBase OfUnconfirmed(Shard shard, in RecordKey key, in RowView row, bool isLive, Version watermark)
    {
        Version version = row.IsDeleted ? Version.Max(row.MaxVersion, watermark) : row.MaxVersion;
        return new RowBase(
            row.IsDeleted || (!isLive && row.IsWhole) ? version.Next : row.BaseVersion,
            row.IsDeleted && version == watermark ? version.Next : Version.None,
            version,
            row.Digest,
            RequestIdsOf(shard, key, row, watermark.Stamp));
    }

    /// <summary>Encodes the base of a held row.</summary>
    /// <param name="shard">The key's coordinator.</param>
    /// <param name="key">The key.</param>
    /// <param name="row">The merged row of a quorum.</param>
    /// <param name="promised">The version that the quorum has promised. None for a single replica.</param>
    public static byte[] Encode(Shard shard, in RecordKey key, in RowView row, Version promised)
    {
        using var bytes = new ByteWriter();
        // The promise can expire before the batch arrives, so it does not rule out rows that the quorum has not seen.
        Version collected = GcWatermarks.VersionOf(shard.GcWatermarks.Of(key.Partition).Closed);
        Version unseen = Version.Max(row.MaxVersion, collected).Next;
        bytes.WriteVersion(unseen < promised ? unseen : promised);
        bytes.WriteUInt64(row.Digest);
        bytes.Write(RequestIdsOf(shard, key, row, shard.GcWatermarks.InEffect(key.Partition)));
        return bytes.Written.ToArray();
    }

    /// <summary>Decodes the base of a row whose hold has the given version.</summary>
    public static RowBase Decode(ReadOnlySpan<byte> bytes, Version stamp)
    {
        var from = new ByteReader(bytes);
        Version below = from.ReadVersion();
        return new RowBase(below, below, stamp, from.ReadUInt64(), from.TakeRest().ToArray())
        {
            IsPromised = !below.IsNone,
        };
    }

    private static byte[] RequestIdsOf(Shard shard, in RecordKey key, in RowView row, ulong collectedUpTo)
    {
        ByteWriter kept = shard.Delta;
        kept.Clear();
        for (ReadOnlySpan<byte> rest = row.Changes; RowChanges.TryRead(ref rest, out RowChange change);)
        {
            bool isByClient = change.Name.Node == RequestId.ByClient;
            long lifetimeMs = isByClient ? InDoubtRequests.ClientsLifeMs : shard.Options.UpdateLifetimeMs;
            bool isSettled =
                shard.IsHere(key.Partition) && shard.InDoubt.IsSettledHere(Promises.GateOf(key), change.Name);
            bool isKept = RewriteMarks.IsMark(change)
                ? RewriteMarks.IsMarkFor(row.MaxVersion, change)
                : !isSettled && shard.Now.WallMs - change.WrittenMs < lifetimeMs;
            if (isKept)
                RowChanges.Write(kept, change);
        }
        AppliedRequests.WritePlainWrite(shard, row, kept);
        shard.Conflicts.WriteLineage(key.Keyspace, row, collectedUpTo, kept);
        return kept.Written.ToArray();
    }
}
