using System.Buffers;
using System.Text;
using Torc.Base;

namespace Torc.Search.Words;

/// <summary>
/// Character classification and lowercasing for the tokenizer. Invalid UTF-8 bytes count as letters, and are left
/// unchanged.
/// </summary>
internal static class Letters
{
    public static bool IsLetter(byte value) => value >= 0x80 || value == '_' || char.IsAsciiLetterOrDigit((char)value);

    public static byte[] Lower(ReadOnlySpan<byte> text)
    {
        using var scratch = new ByteWriter();
        return Lower(text, scratch).ToArray();
    }

    /// <summary>
    /// Returns the text itself if it is ASCII without upper-case letters, or else a lowercased copy in
    /// <paramref name="scratch"/>.
    /// </summary>
    public static ReadOnlySpan<byte> Lower(ReadOnlySpan<byte> text, ByteWriter scratch)
    {
        if (!text.ContainsAnyInRange((byte)'A', (byte)'Z') && Ascii.IsValid(text))
            return text;
        scratch.Clear();
        while (!text.IsEmpty)
            text = text[WriteLower(text, scratch)..];
        return scratch.Written;
    }

    /// <summary>Appends the first character in lower case, and returns the number of input bytes consumed.</summary>
    public static int WriteLower(ReadOnlySpan<byte> text, ByteWriter to)
    {
        byte first = text[0];
        if (first < 0x80 || Rune.DecodeFromUtf8(text, out Rune letter, out int length) != OperationStatus.Done)
        {
            to.WriteByte(char.IsAsciiLetterUpper((char)first) ? (byte)(first | 0x20) : first);
            return 1;
        }
        if (letter.Value == 'İ')
            to.Write("i\u0307"u8); // the only letter whose lower case has two code points, which .NET does not map
        else
            to.Advance(Rune.ToLowerInvariant(letter).EncodeToUtf8(to.GetSpan(4)));
        return length;
    }

    /// <summary>Returns the length in bytes of the first character.</summary>
    public static int FirstCharBytes(ReadOnlySpan<byte> text) =>
        text[0] >= 0x80 && Rune.DecodeFromUtf8(text, out _, out int length) == OperationStatus.Done ? length : 1;
}
