using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Replication.Transactions.Execution;

/// <summary>
/// The encoding of a transaction's request ID and new rows in a redo record (<see cref="TurnLog"/>). An entry may have
/// a patch of an existing row in place of a full row. The patch is preceded by an empty blob and the version that it
/// applies to.
/// <code>
/// request ID (node u16, number u64) | count u32 | keyspace u8, version 16, key blob, row blob | ...
/// </code>
/// </summary>
internal static class EntryList
{
    private const int EntryBytesMin = 25, PatchBaseBytes = 20;

    /// <summary>The maximum number of bytes that <see cref="WriteEntry"/> writes.</summary>
    public static int BytesOfEntry(int keyBytes, int rowBytes) => EntryBytesMin + PatchBaseBytes + keyBytes + rowBytes;

    public static void WriteHeader(ByteWriter to, RequestId requestId, int entries)
    {
        to.WriteUInt16(requestId.Node);
        to.WriteUInt64(requestId.Number);
        to.WriteUInt32((uint)entries);
    }

    public static void WriteEntry(
        ByteWriter to, byte keyspace, Version stamp, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row, Version baseVersion)
    {
        to.WriteByte(keyspace);
        to.WriteVersion(stamp);
        to.WriteBlob(key);
        if (!baseVersion.IsNone)
        {
            to.WriteBlob(default);
            to.WriteVersion(baseVersion);
        }
        to.WriteBlob(row);
    }

    /// <summary>Returns null if the bytes are malformed.</summary>
    public static BatchEntry[]? Read(ref ByteReader reader, out RequestId requestId)
    {
        requestId = new RequestId(reader.ReadUInt16(), reader.ReadUInt64());
        uint count = reader.ReadUInt32();
        if (reader.Failed || !requestId.HasTime || requestId.IsNone || count == 0 || count > reader.Remaining / EntryBytesMin)
            return null;
        var entries = new BatchEntry[count];
        for (int index = 0; index < entries.Length; index++)
        {
            byte keyspace = reader.ReadByte();
            Version stamp = reader.ReadVersion();
            byte[] key = reader.ReadBlob().ToArray(), bytes = reader.ReadBlob().ToArray();
            Version baseVersion = bytes.Length == 0 ? reader.ReadVersion() : Version.None;
            if (!baseVersion.IsNone)
                bytes = reader.ReadBlob().ToArray();
            entries[index] = new BatchEntry(keyspace, key, stamp, bytes, baseVersion);
            if (reader.Failed || !stamp.IsValid || !RowView.TryDecode(stamp, bytes, out RowView row) || row.IsAbsent)
                return null;
        }
        return entries;
    }
}
