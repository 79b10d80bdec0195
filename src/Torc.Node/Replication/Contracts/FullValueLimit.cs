using Torc.Core.Rows;
using Torc.Core.Rows.Large;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// The size limit for commands that assemble an entire large value in memory. The limit exists because such a command
/// blocks its shard until it is done.
/// </summary>
internal static class FullValueLimit
{
    /// <summary>The default limit. The maximum record size applies instead if it is larger.</summary>
    public const int BytesMax = 64 << 20;

    /// <summary>The length of a value. Unlike <see cref="RowView.ValueLength"/>, it is exact at any size.</summary>
    public static long BytesOf(in RowView row) =>
        row.Large is LargeRow large ? large.Header.Length + large.ContentLength : row.ValueLength;

    /// <summary>Checks a row against the limit. Writes an error reply and returns false if it is too large.</summary>
    public static bool Fits(in RowView row, ByteWriter reply)
    {
        // FlattenedBytesMax is the limit in effect for this row.
        if (row.Large is not LargeRow large || large.Length <= large.FlattenedBytesMax)
            return true;
        reply.LimitError($"ERR this command needs the entire value, which has {BytesOf(row)} bytes, and the limit is "
            + $"{large.FlattenedBytesMax}; read it in ranges or with a scan command");
        return false;
    }
}
