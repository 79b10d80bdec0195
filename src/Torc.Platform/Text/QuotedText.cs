using System.Buffers;
using System.Globalization;
using System.Text;
using Torc.Base;

namespace Torc.Platform.Text;

/// <summary>
/// Writes bytes in double quotes as redis-cli does, in a form that can be pasted back into a command. Invisible
/// characters are escaped, non-ASCII text stays readable, and invalid UTF-8 becomes <c>\xHH</c>.
/// </summary>
internal static class QuotedText
{
    internal static void Write(ByteWriter to, ReadOnlySpan<byte> bytes)
    {
        to.WriteByte((byte)'"');
        Write(to, bytes, IsVisible);
        to.WriteByte((byte)'"');
    }

    /// <summary>
    /// Writes a message without quotes. It still escapes control characters, because the message may echo stored bytes
    /// that a terminal would interpret.
    /// </summary>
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
        return Rune.GetUnicodeCategory(rune) is not (UnicodeCategory.Control or UnicodeCategory.Format
            or UnicodeCategory.OtherNotAssigned or UnicodeCategory.PrivateUse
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
