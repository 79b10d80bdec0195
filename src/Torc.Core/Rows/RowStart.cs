using Torc.Core.Rows.Chunks;

namespace Torc.Core.Rows;

/// <summary>Decodes a row from its first bytes, for a scan that does not need the value.</summary>
public static class RowStart
{
    private const int VersionBytes = 16;

    /// <summary>
    /// Returns the row with an empty value and without the newest request IDs. It fails if the start is malformed, or
    /// does not reach the row's last value.
    /// </summary>
    /// <param name="max">The row's greatest version.</param>
    /// <param name="start">The first bytes of the encoded row.</param>
    /// <param name="rowLength">The length of the entire row.</param>
    /// <param name="buffer">Receives the bytes to which the view refers.</param>
    /// <param name="row">The row.</param>
    public static bool TryDecode(
        Version max, scoped ReadOnlySpan<byte> start, long rowLength, ByteWriter buffer, out RowView row)
    {
        row = default;
        if (ChunkManifest.IsManifest(start))
        {
            // A manifest begins with its row's summary, which is the row without its content.
            var manifest = new ByteReader(start[1..]);
            rowLength = manifest.ReadUInt32();
            start = manifest.TakeRest();
        }
        if (start.IsEmpty || rowLength == 0 || !max.IsValid)
            return false;
        buffer.Clear();
        // Without their flag, the request IDs count as part of the value, so they need not fit in the start.
        buffer.WriteByte(RowCodec.WithoutRequestIds(start[0]));
        buffer.Write(start[1..(int)Math.Min(start.Length, rowLength)]);
        var from = new ByteReader(buffer.Written);
        if (!RowCodec.TryReadHead(ref from, max, out RowHead head, out bool isGeneral, out _)
            || (isGeneral && !TrySkipToLastValue(ref from, head)))
            return false;
        int keptBytes = buffer.Length - from.Remaining;
        if (isGeneral && (long)Varint.Read(ref from) != rowLength - buffer.Length + from.Remaining)
            return false;
        buffer.Truncate(keptBytes);
        if (isGeneral)
            Varint.Write(buffer, 0);
        return !ChunkManifest.IsManifest(buffer.Written) && RowView.TryDecode(max, buffer.Written, out row);
    }

    /// <summary>Moves to the length of the last cell's value, in a row of the general form.</summary>
    private static bool TrySkipToLastValue(scoped ref ByteReader from, scoped in RowHead head)
    {
        ulong cells = Varint.Read(ref from);
        for (; cells > 1; cells--)
        {
            if (!RowCodec.TryReadCell(ref from, head, out _))
                return false;
        }
        byte flags = from.ReadByte();
        if (RowCodec.HasExplicitVersion(flags))
            from.Take(VersionBytes);
        Varint.ReadBytes(ref from); // the sub-key
        return cells == 1 && (flags & RowCodec.CellTombstone) == 0 && !from.Failed;
    }
}
