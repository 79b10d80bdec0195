using Torc.Core.Cells;
using Torc.Node.Replication.Commits;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions;

namespace Torc.Node.Replication.LegacyCommits;

/// <summary>
/// A transaction's writes to one partition. A replica accepts all of them or none.
/// It is encoded as an <see cref="EntryList"/>.
/// </summary>
internal sealed record WriteBatch(RequestId Name, ushort Partition, BatchEntry[] Entries)
{
    /// <summary>
    /// In the place of a change's name: who asks for promises in order to finish the set, and need not wait for that.
    /// </summary>
    public static RequestId FinisherOf(RequestId name) => name with { Number = name.Number | 1UL << 63 };

    /// <summary>The greatest version that it writes.</summary>
    public Version Newest => Entries.Max(static part => part.Stamp);

    public bool HasPatches => Array.Exists(Entries, static part => part.IsPatch);

    /// <summary>
    /// The same with whole rows for its patches, as far as a shard has what they are for or what they made.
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
