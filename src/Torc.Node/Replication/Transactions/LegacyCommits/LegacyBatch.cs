using Torc.Core.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Replication.Transactions.LegacyCommits;

/// <summary>
/// A transaction's writes to one partition, in the commit protocol of older releases. A replica accepts all of them or
/// none. The batch is encoded as an <see cref="EntryList"/>.
/// </summary>
internal sealed record LegacyBatch(RequestId Id, ushort Partition, BatchEntry[] Entries)
{
    /// <summary>
    /// Returns the request ID that the batch's recovery uses. Unlike other requests for the batch's keys, those with
    /// this ID do not wait for the batch to finish.
    /// </summary>
    public static RequestId RecoveryIdOf(RequestId id) => id with { Number = id.Number | 1UL << 63 };

    public LegacyBatchKey Key => new(Partition, Id);

    /// <summary>The highest version that the batch writes.</summary>
    public Version Newest => Entries.Max(static entry => entry.Stamp);

    public bool HasPatches => Array.Exists(Entries, static entry => entry.IsPatch);

    /// <summary>
    /// Returns a copy of the batch in which each patch (a diff from a base row) is replaced by a full row, if the shard
    /// has the patch's base row or its result.
    /// </summary>
    public LegacyBatch WithFullRowsFrom(ShardCore shard) =>
        this with { Entries = [.. Entries.Select(entry => entry.WithFullRowFrom(shard, Partition))] };

    public void Write(ByteWriter to)
    {
        EntryList.WriteHeader(to, Id, Entries.Length);
        foreach (BatchEntry entry in Entries)
            EntryList.WriteEntry(to, entry.Keyspace, entry.Stamp, entry.Key, entry.Row, entry.Base);
    }

    /// <summary>Returns null if the bytes are malformed.</summary>
    public static LegacyBatch? Read(ref ByteReader reader, ushort partition) =>
        EntryList.Read(ref reader, out RequestId id) is { } entries ? new LegacyBatch(id, partition, entries) : null;
}
