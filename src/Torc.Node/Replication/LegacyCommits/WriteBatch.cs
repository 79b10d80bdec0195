using Torc.Core.Cells;
using Torc.Node.Replication.Commits;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions;

namespace Torc.Node.Replication.LegacyCommits;

/// <summary>
/// A transaction's writes to one partition, in the commit protocol of older releases. A replica accepts all of them or
/// none. The batch is encoded as an <see cref="EntryList"/>.
/// </summary>
internal sealed record WriteBatch(RequestId Name, ushort Partition, BatchEntry[] Entries)
{
    /// <summary>
    /// Returns the request ID that the batch's recovery uses. Unlike other requests for the batch's keys, those with
    /// this ID do not wait for the batch to finish.
    /// </summary>
    public static RequestId FinisherOf(RequestId name) => name with { Number = name.Number | 1UL << 63 };

    /// <summary>The highest version that the batch writes.</summary>
    public Version Newest => Entries.Max(static part => part.Stamp);

    public bool HasPatches => Array.Exists(Entries, static part => part.IsPatch);

    /// <summary>
    /// Returns a copy of the batch in which each patch is replaced by a full row, if the shard has the patch's base row
    /// or its result.
    /// </summary>
    public WriteBatch WithFullRowsFrom(Shard shard) =>
        this with { Entries = [.. Entries.Select(part => part.WithFullRowFrom(shard, Partition))] };

    public void Write(ByteWriter to)
    {
        EntryList.WriteHead(to, Name, Entries.Length);
        foreach (BatchEntry part in Entries)
            EntryList.WriteEntry(to, part.Keyspace, part.Stamp, part.Key, part.Row, part.Base);
    }

    /// <summary>Returns null if the bytes are malformed.</summary>
    public static WriteBatch? Read(ref ByteReader reader, ushort partition) =>
        EntryList.Read(ref reader, out RequestId name) is { } entries ? new WriteBatch(name, partition, entries) : null;
}
