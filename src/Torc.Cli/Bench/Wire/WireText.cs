using System.Buffers;
using System.Buffers.Text;
using System.Text;
using Torc.Base;

namespace Torc.Cli.Bench.Wire;

/// <summary>Helpers for keys, numbers and error codes that all benchmark protocols share.</summary>
internal static class WireText
{
    /// <summary>The length of every key, which is <c>user</c> followed by a 12-digit number.</summary>
    internal const int KeyBytes = 16;

    private const int NumberDigits = 12;

    internal static void Put(this ArrayBufferWriter<byte> output, ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(output.GetSpan(bytes.Length));
        output.Advance(bytes.Length);
    }

    internal static void PutNumber(this ArrayBufferWriter<byte> output, long number)
    {
        Span<byte> into = output.GetSpan(20);
        bool fits = Utf8Formatter.TryFormat(number, into, out int written);
        Check.That(fits);
        output.Advance(written);
    }

    internal static void PutKey(this ArrayBufferWriter<byte> output, long key)
    {
        Span<byte> into = output.GetSpan(KeyBytes)[..KeyBytes];
        "user"u8.CopyTo(into);
        for (int index = KeyBytes - 1; index >= KeyBytes - NumberDigits; index--)
        {
            (key, long digit) = Math.DivRem(key, 10);
            into[index] = (byte)('0' + digit);
        }
        output.Advance(KeyBytes);
    }

    internal static string FirstWord(ReadOnlySpan<byte> text)
    {
        int end = text.IndexOf((byte)' ');
        return Encoding.UTF8.GetString(end < 0 ? text : text[..end]);
    }
}
