using System.Buffers;
using System.Globalization;
using System.Text;
using Torc.Base;

namespace Torc.Server.Platform.Text;

/// <summary>
/// Bytes in double quotes, as redis-cli shows them and as a command line takes them again: what cannot be seen is escaped. Text beyond ASCII stays
/// readable; bytes that are no UTF-8 are <c>\xHH</c>.
/// </summary>
internal static class QuotedText
{
    internal static void Write(ByteWriter to, ReadOnlySpan<byte> bytes)
    {
        to.WriteByte((byte)'"');
        Write(to, bytes, IsVisible);
        to.WriteByte((byte)'"');
    }

    /// <summary>For a message, which needs no quotes but may repeat stored bytes that a terminal would obey.</summary>
    internal static void WriteUnquoted(ByteWriter to, ReadOnlySpan<byte> bytes) =>
        Write(to, bytes, static rune => rune.Value is '"' or '\\' || IsVisible(rune));

    private static void Write(ByteWriter to, ReadOnlySpan<byte> bytes, Func<Rune, bool> isShown)
    {
        while (!bytes.IsEmpty)
        {
            OperationStatus status = Rune.DecodeFromUtf8(bytes, out Rune rune, out int length);
            if (status == OperationStatus.Done && isShown(rune))
                to.Write(bytes[..length]);
            else
                Escape(to, bytes[..length]);
            bytes = bytes[length..];
        }
    }

    private static bool IsVisible(Rune rune)
    {
        if (rune.IsAscii)
            return rune.Value is >= ' ' and <= '~' and not ('"' or '\\');
        return Rune.GetUnicodeCategory(rune) is not (UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.OtherNotAssigned or UnicodeCategory.PrivateUse
            or UnicodeCategory.SpaceSeparator or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator
            or UnicodeCategory.NonSpacingMark or UnicodeCategory.EnclosingMark);
    }

    private static void Escape(ByteWriter to, ReadOnlySpan<byte> bytes)
    {
        foreach (byte value in bytes)
        {
            switch (value)
            {
                case (byte)'"':
                    to.Write("\\\""u8);
                    break;
                case (byte)'\\':
                    to.Write("\\\\"u8);
                    break;
                case (byte)'\n':
                    to.Write("\\n"u8);
                    break;
                case (byte)'\r':
                    to.Write("\\r"u8);
                    break;
                case (byte)'\t':
                    to.Write("\\t"u8);
                    break;
                case (byte)'\a':
                    to.Write("\\a"u8);
                    break;
                case (byte)'\b':
                    to.Write("\\b"u8);
                    break;
                default:
                    to.Write("\\x"u8);
                    to.WriteByte(HexDigit(value >> 4));
                    to.WriteByte(HexDigit(value & 15));
                    break;
            }
        }
    }

    private static byte HexDigit(int value) => "0123456789abcdef"u8[value];
}
