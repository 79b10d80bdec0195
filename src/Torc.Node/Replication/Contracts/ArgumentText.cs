using System.Buffers.Text;
using System.Text;
using Torc.Core.Maps;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Parses command arguments by the same rules as Redis, so that both accept and reject the same input.
/// </summary>
internal static class ArgumentText
{
    private const int IntegerBytesMax = 20;

    /// <summary>
    /// Parses a 64-bit integer in canonical form, like Redis's <c>string2ll</c>: no plus sign, leading zeros, spaces or
    /// negative zero.
    /// </summary>
    public static bool TryInteger(ReadOnlySpan<byte> text, out long value)
    {
        value = 0;
        if (text.Length is 0 or > IntegerBytesMax)
            return false;
        ReadOnlySpan<byte> digits = text[0] == '-' ? text[1..] : text;
        bool hasDigit = digits.Length > 0 && digits[0] is >= (byte)'0' and <= (byte)'9';
        if (!hasDigit || (digits[0] == '0' && text.Length > 1))
            return false;
        return Utf8Parser.TryParse(text, out value, out int used) && used == text.Length;
    }

    /// <summary>The integer in an argument that <see cref="TryInteger"/> accepted before.</summary>
    public static long Integer(ReadOnlySpan<byte> text)
    {
        bool valid = TryInteger(text, out long value);
        Check.That(valid);
        return value;
    }

    /// <summary>
    /// Checks that the arguments in an inclusive range are integers, and writes an error reply if not.
    /// </summary>
    public static bool AreIntegers(Request request, int first, int last, ByteWriter reply)
    {
        for (int i = first; i <= last; i++)
        {
            if (TryInteger(request.Arguments[i], out _))
                continue;
            reply.Error(CommandErrors.NotInteger);
            return false;
        }
        return true;
    }

    /// <summary>
    /// Parses a number as Redis parses a score: decimal notation with an optional exponent, or an infinity. Spaces, NaN
    /// and values out of range are rejected.
    /// </summary>
    public static bool TryDouble(ReadOnlySpan<byte> text, out double value) =>
        RespDouble.TryParse(text, out value) && !double.IsNaN(value)
            && !text.ContainsAnyInRange((byte)0, (byte)' ') && !IsOutOfRange(text, value);

    /// <summary>Like <see cref="TryDouble"/>, but also accepts hexadecimal notation.</summary>
    public static bool TryAnyDouble(ReadOnlySpan<byte> text, out double value) =>
        TryDouble(text, out value) || HexadecimalDouble.TryParse(text, out value);

    /// <summary>Whether nonzero digits overflowed to infinity or underflowed to zero.</summary>
    private static bool IsOutOfRange(ReadOnlySpan<byte> text, double value)
    {
        int exponent = text.IndexOfAny((byte)'e', (byte)'E');
        ReadOnlySpan<byte> digits = exponent < 0 ? text : text[..exponent];
        return (double.IsInfinity(value) || value == 0) && digits.ContainsAnyInRange((byte)'1', (byte)'9');
    }

    /// <summary>Adds two integers. Returns false on overflow.</summary>
    public static bool TryAdd(long value, long increment, out long sum)
    {
        sum = unchecked(value + increment);
        return ((value ^ sum) & (increment ^ sum)) >= 0;
    }

    /// <summary>Whether an argument is this option, in any letter case.</summary>
    public static bool Is(this ReadOnlySpan<byte> argument, ReadOnlySpan<byte> option) =>
        Ascii.EqualsIgnoreCase(argument, option);

    /// <summary>
    /// Client bytes as text for names and error messages; bytes that are not UTF-8 become replacement characters.
    /// </summary>
    public static string Text(this ReadOnlySpan<byte> argument) => Encoding.UTF8.GetString(argument);

    /// <summary>Parses a database number.</summary>
    public static bool TryKeyspace(ReadOnlySpan<byte> text, out byte keyspace, out ReadOnlySpan<byte> error)
    {
        bool isNumber = TryInteger(text, out long number);
        bool isKnown = isNumber && number is >= 0 and < KeyspaceSettings.UserKeyspacesMax;
        keyspace = isKnown ? (byte)number : (byte)0;
        error = isKnown ? default : isNumber ? CommandErrors.KeyspaceOutOfRange : CommandErrors.NotInteger;
        return isKnown;
    }
}
