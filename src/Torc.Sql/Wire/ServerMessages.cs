using System.Buffers.Binary;
using System.Text;
using Torc.Base;
using Torc.Sql.Running;
using Torc.Sql.Values;

namespace Torc.Sql.Wire;

/// <summary>
/// Encodes the server messages of PostgreSQL's protocol 3.0. A message consists of a type byte, a four-byte length that
/// includes itself, and the fields.
/// </summary>
public static class ServerMessages
{
    /// <summary>The AuthenticationCleartextPassword message: type R, length 8 and code 3.</summary>
    public static byte[] AskForPassword => [(byte)'R', 0, 0, 0, 8, 0, 0, 0, 3];

    /// <summary>Encodes a FATAL error, which is the last message before the connection is closed.</summary>
    public static byte[] Fatal(SqlException error)
    {
        using var to = new ByteWriter();
        to.ErrorOrNotice('E', "FATAL", error.Code, error.Message, error.Hint);
        return to.Written.ToArray();
    }

    /// <summary>Starts a message, and returns the offset of its length field for <see cref="End"/>.</summary>
    internal static int Begin(this ByteWriter to, char kind)
    {
        to.WriteByte((byte)kind);
        to.Int32(0);
        return to.Length - sizeof(int);
    }

    internal static void End(this ByteWriter to, int at) => BinaryPrimitives.WriteInt32BigEndian(to.Patch(at, sizeof(int)), to.Length - at);

    internal static void Message(this ByteWriter to, char kind, params ReadOnlySpan<string> texts)
    {
        int at = to.Begin(kind);
        foreach (string text in texts)
            to.NulTerminatedString(text);
        to.End(at);
    }

    internal static void Int16(this ByteWriter to, int value) => to.WriteUInt16(BinaryPrimitives.ReverseEndianness((ushort)value));

    internal static void Int32(this ByteWriter to, int value) => to.WriteUInt32(BinaryPrimitives.ReverseEndianness((uint)value));

    internal static void Int64(this ByteWriter to, long value) => to.WriteInt64(BinaryPrimitives.ReverseEndianness(value));

    internal static void Utf8(this ByteWriter to, string text) => to.Advance(Encoding.UTF8.GetBytes(text, to.GetSpan(Encoding.UTF8.GetByteCount(text))));

    internal static void NulTerminatedString(this ByteWriter to, string text)
    {
        to.Utf8(text.Replace('\0', '\uFFFD'));
        to.WriteByte(0);
    }

    /// <summary>
    /// Writes an ErrorResponse or NoticeResponse. Each field starts with a letter that identifies it, and an empty
    /// string terminates the list of fields.
    /// </summary>
    internal static void ErrorOrNotice(
        this ByteWriter to, char kind, string severity, string code, string message,
        string? hint = null, int position = 0, string? where = null) =>
        to.Message(kind, [.. new[]
        {
            "S" + severity, "V" + severity, "C" + code, "M" + message, "H" + hint,
            position > 0 ? $"P{position}" : "P", "W" + where
        }.Where(static field => field.Length > 1), ""]);

    /// <summary>
    /// Whether the value at an index uses the binary format. An empty format list means that all values are text, and a
    /// single format applies to all values.
    /// </summary>
    internal static bool IsBinary(this bool[] formats, int index) => formats.Length > 0 && formats[formats.Length == 1 ? 0 : index];

    /// <summary>Writes a RowDescription message, or NoData if there are no columns.</summary>
    internal static void RowDescription(this ByteWriter to, ResultColumn[]? columns, bool[] formats)
    {
        int at = to.Begin(columns is null ? 'n' : 'T');
        if (columns is not null)
            to.Int16(columns.Length);
        for (int index = 0; index < columns?.Length; index++)
        {
            SqlType type = columns[index].Type;
            to.NulTerminatedString(columns[index].Name);
            to.Int32((int)columns[index].Origin.Table);
            to.Int16(columns[index].Origin.Column);
            to.Int32(type.Oid);
            to.Int16(type.Size);
            to.Int32(type.Modifier);
            to.Int16(formats.IsBinary(index) ? 1 : 0);
        }
        to.End(at);
    }

    /// <summary>Writes a length-prefixed value. A null has the length -1.</summary>
    internal static void Value(this ByteWriter to, object? value, SqlType type, bool isBinary)
    {
        to.Int32(-1);
        if (value is null)
            return;
        int start = to.Length;
        if (isBinary)
            BinaryForm.Write(to, value, type);
        else
            to.Utf8(TextForm.Format(value, type));
        BinaryPrimitives.WriteInt32BigEndian(to.Patch(start - sizeof(int), sizeof(int)), to.Length - start);
    }

    /// <summary>Writes a CopyInResponse or CopyOutResponse that declares all columns as text.</summary>
    internal static void CopyResponse(this ByteWriter to, char kind, int width)
    {
        int at = to.Begin(kind);
        to.WriteByte(0);
        to.Int16(width);
        to.Write(new byte[width * sizeof(short)]);
        to.End(at);
    }
}
