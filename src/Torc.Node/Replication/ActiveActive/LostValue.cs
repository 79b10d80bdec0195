using Torc.Core.Rows;

namespace Torc.Node.Replication.ActiveActive;

/// <summary>The value that a key had after its last lost write, as it is stored and sent to other nodes.</summary>
/// <remarks>
/// It includes the whole key, because conflicts are found by a hash, and a user who picks a key with the same hash must
/// not get another key's value. A lost delete has the kind None.
/// <code>
/// kind u8 | key blob | the value in its stored form
/// </code>
/// </remarks>
internal static class LostValue
{
    /// <summary>The limit for a value and its key together.</summary>
    public const int BytesMax = 1 << 20;

    /// <summary>Returns an empty array if the value is too large, or is not contained in the row.</summary>
    public static byte[] Copy(ReadOnlySpan<byte> key, in RowView row, int bytesMax)
    {
        if (row.IsChunked || row.LacksValue || key.Length + row.ValueLength > bytesMax)
            return [];
        using var to = new ByteWriter();
        to.WriteByte((byte)(row.HasValue ? row.Kind : RowKind.None));
        to.WriteBlob(key);
        to.Write(row.Value);
        return to.Written.ToArray();
    }

    /// <summary>Returns false if no value was kept, or if it belongs to another key.</summary>
    public static bool TryRead(
        ReadOnlySpan<byte> bytes, scoped ReadOnlySpan<byte> key, out RowKind kind, out ReadOnlySpan<byte> value)
    {
        var from = new ByteReader(bytes);
        kind = (RowKind)from.ReadByte();
        bool isSameKey = from.ReadBlob().SequenceEqual(key);
        value = from.TakeRest();
        return isSameKey && !from.Failed;
    }
}
