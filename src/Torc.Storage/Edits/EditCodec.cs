using System.Buffers.Binary;
using Torc.Base;

namespace Torc.Storage.Edits;

/// <summary>
/// The payload of an <see cref="Records.RecordKind.Edit"/> record, which logs only the changed part of a row: the log
/// offset of the end of the base record (<c>i64</c>), followed by the <see cref="Difference"/> between the old and new
/// rows.
/// </summary>
internal static class EditCodec
{
    public const int HeaderBytes = 8;

    /// <summary>
    /// Encodes an edit. Returns false, leaving invalid output, if it exceeds <paramref name="bytesMax"/>.
    /// </summary>
    /// <param name="before">The old row.</param>
    /// <param name="after">The new row.</param>
    /// <param name="baseEnd">The log offset of the end of the record that produced the old row.</param>
    /// <param name="bytesMax">The maximum size of the edit.</param>
    /// <param name="to">The output buffer, which is cleared first.</param>
    public static bool TryWrite(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after, long baseEnd, int bytesMax, ByteWriter to)
    {
        to.Clear();
        to.WriteInt64(baseEnd);
        return Difference.TryWrite(before, after, bytesMax - HeaderBytes, to);
    }

    /// <summary>Returns the log offset of the end of the edit's base record.</summary>
    public static long BaseEnd(ReadOnlySpan<byte> edit) => BinaryPrimitives.ReadInt64LittleEndian(edit);

    /// <summary>Applies an edit to the old row. Returns false if the edit does not fit that row.</summary>
    public static bool TryApply(ReadOnlySpan<byte> before, ReadOnlySpan<byte> edit, ByteWriter after) =>
        edit.Length >= HeaderBytes && Difference.TryApply(before, edit[HeaderBytes..], after);
}
