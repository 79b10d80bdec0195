using Torc.Core.Cells;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Commits;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.WriteBatches;

/// <summary>
/// A transaction's writes to one partition. A replica accepts all of them or none (docs/internals/transactions.md). In
/// the encoding, the row of a patch is preceded by an empty blob and its base version.
/// </summary>
/// <remarks>
/// <code>
/// node u16 | number u64 | count u32 | keyspace u8, stamp 16, key blob, row blob | ...
/// </code>
/// </remarks>
internal sealed record WriteBatch(RequestId Name, ushort Partition, BatchEntry[] Entries)
{
    private const int PartBytesMin = 25, PatchBaseBytes = 20;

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
    public WriteBatch WithFullRowsFrom(Shard shard) => this with { Entries = [.. Entries.Select(part => part.WithFullRowFrom(shard, Partition))] };

    /// <summary>The most that <see cref="WriteEntry"/> writes.</summary>
    public static int BytesOfEntry(int keyBytes, int rowBytes) => PartBytesMin + PatchBaseBytes + keyBytes + rowBytes;

    public void Write(ByteWriter to)
    {
        WriteHead(to, Name, Entries.Length);
        foreach (BatchEntry part in Entries)
            WriteEntry(to, part.Keyspace, part.Stamp, part.Key, part.Row, part.Base);
    }

    public static void WriteHead(ByteWriter to, RequestId name, int parts)
    {
        to.WriteUInt16(name.Node);
        to.WriteUInt64(name.Number);
        to.WriteUInt32((uint)parts);
    }

    public static void WriteEntry(ByteWriter to, byte keyspace, Version stamp, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row, Version patched)
    {
        to.WriteByte(keyspace);
        to.WriteVersion(stamp);
        to.WriteBlob(key);
        if (!patched.IsNone)
        {
            to.WriteBlob(default);
            to.WriteVersion(patched);
        }
        to.WriteBlob(row);
    }

    /// <summary>Null when the bytes are no set.</summary>
    public static WriteBatch? Read(ref ByteReader reader, ushort partition)
    {
        var name = new RequestId(reader.ReadUInt16(), reader.ReadUInt64());
        uint count = reader.ReadUInt32();
        if (reader.Failed || !name.HasTime || name.IsNone || count == 0 || count > reader.Remaining / PartBytesMin)
            return null;
        var parts = new BatchEntry[count];
        for (int index = 0; index < parts.Length; index++)
        {
            byte keyspace = reader.ReadByte();
            Version stamp = reader.ReadVersion();
            byte[] key = reader.ReadBlob().ToArray(), bytes = reader.ReadBlob().ToArray();
            Version patched = bytes.Length == 0 ? reader.ReadVersion() : Version.None;
            parts[index] = new BatchEntry(keyspace, key, stamp, patched.IsNone ? bytes : reader.ReadBlob().ToArray(), patched);
            if (reader.Failed || !stamp.IsValid || !RowView.TryDecode(stamp, parts[index].Row, out RowView row) || row.IsAbsent)
                return null;
        }
        return new WriteBatch(name, partition, parts);
    }
}
