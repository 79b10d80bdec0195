using System.Buffers;
using System.Text;
using Torc.Base;

namespace Torc.Search.Words;

/// <summary>What a word is made of. Bytes that are no UTF-8 count as letters, and stay as they are.</summary>
internal static class Letters
{
    public static bool IsLetter(byte value) => value >= 0x80 || value == '_' || char.IsAsciiLetterOrDigit((char)value);

    public static byte[] Lower(ReadOnlySpan<byte> text)
    {
        using var scratch = new ByteWriter();
        return Lower(text, scratch).ToArray();
    }

    /// <summary>The text itself if it has no capitals, or else a copy in <paramref name="scratch"/>.</summary>
    public static ReadOnlySpan<byte> Lower(ReadOnlySpan<byte> text, ByteWriter scratch)
    {
        if (!text.ContainsAnyInRange((byte)'A', (byte)'Z') && Ascii.IsValid(text))
            return text;
        scratch.Clear();
        while (!text.IsEmpty)
            text = text[WriteLower(text, scratch)..];
        return scratch.Written;
    }

    /// <summary>Appends the first letter in lower case; returns the bytes that it took.</summary>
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

    /// <summary>The bytes of the first letter.</summary>
    public static int FirstLength(ReadOnlySpan<byte> text) =>
        text[0] >= 0x80 && Rune.DecodeFromUtf8(text, out _, out int length) == OperationStatus.Done ? length : 1;
}
