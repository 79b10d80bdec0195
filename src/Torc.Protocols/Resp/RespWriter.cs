using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Torc.Base;

namespace Torc.Protocols.Resp;

/// <summary>
/// Encodes replies and commands. For a RESP2 client, the RESP3 types are converted as Redis converts them:
/// <code>
/// type            RESP3              RESP2
/// null            _                  $-1  (NullArray: *-1)
/// map of n        %n                 *2n  alternating keys and values
/// set, push of n  ~n  &gt;n             *n
/// boolean         #t #f              :1 :0
/// double          ,1.5               $3   1.5
/// big number      (123               $3   123
/// verbatim        =7  txt:abc        $3   abc
/// </code>
/// After a header, the caller must write the announced number of elements. No method allocates.
/// </summary>
public static class RespWriter
{
    private const int IntegerTextBytesMax = 20;
    private const int HeaderBytesMax = IntegerTextBytesMax + 3;

    private static ReadOnlySpan<byte> LineEnd => "\r\n"u8;

    /// <summary><c>+text</c>. CR and LF in the text become spaces.</summary>
    public static void SimpleString(this ByteWriter to, ReadOnlySpan<byte> text) => Line(to, (byte)'+', text);

    /// <inheritdoc cref="SimpleString(ByteWriter, ReadOnlySpan{byte})"/>
    public static void SimpleString(this ByteWriter to, string text) => Line(to, (byte)'+', text);

    /// <summary><c>+OK</c>.</summary>
    public static void Ok(this ByteWriter to) => to.Write("+OK\r\n"u8);

    /// <summary>
    /// <c>-text</c>. The first word is the error code, such as <c>WRONGTYPE</c>. CR and LF become spaces.
    /// </summary>
    public static void Error(this ByteWriter to, ReadOnlySpan<byte> text) => Line(to, (byte)'-', text);

    /// <inheritdoc cref="Error(ByteWriter, ReadOnlySpan{byte})"/>
    public static void Error(this ByteWriter to, string text) => Line(to, (byte)'-', text);

    /// <summary>Writes a protocol error.</summary>
    public static void Error(this ByteWriter to, RespError error) => Line(to, (byte)'-', error.Message);

    /// <summary><c>:value</c>.</summary>
    public static void Integer(this ByteWriter to, long value) => Header(to, (byte)':', value);

    /// <summary>Writes a binary-safe bulk string.</summary>
    public static void Bulk(this ByteWriter to, ReadOnlySpan<byte> data)
    {
        Span<byte> reply = to.GetSpan(checked(HeaderBytesMax + data.Length + LineEnd.Length));
        int start = FormatHeader(reply, (byte)'$', data.Length);
        data.CopyTo(reply[start..]);
        LineEnd.CopyTo(reply[(start + data.Length)..]);
        to.Advance(start + data.Length + LineEnd.Length);
    }

    /// <summary>Writes a bulk string of the given length, and returns its content for the caller to fill in.</summary>
    public static Span<byte> ReserveBulk(this ByteWriter to, int length)
    {
        Header(to, (byte)'$', length);
        Span<byte> data = to.GetSpan(length + 2)[..length];
        to.Advance(length);
        EndLine(to);
        return data;
    }

    /// <summary>A string, as UTF-8.</summary>
    public static void Bulk(this ByteWriter to, string text)
    {
        int length = Encoding.UTF8.GetByteCount(text);
        Header(to, (byte)'$', length);
        to.Advance(Encoding.UTF8.GetBytes(text, to.GetSpan(length)));
        EndLine(to);
    }

    /// <summary>An integer as a bulk string, as in the values of counters.</summary>
    public static void BulkInteger(this ByteWriter to, long value)
    {
        Span<byte> text = stackalloc byte[IntegerTextBytesMax];
        Bulk(to, text[..FormatInteger(value, text)]);
    }

    /// <summary>Writes a null in place of a bulk string.</summary>
    public static void Null(this ByteWriter to, RespProtocol protocol) =>
        to.Write(protocol == RespProtocol.Resp3 ? "_\r\n"u8 : "$-1\r\n"u8);

    /// <summary>Writes a null in place of an array.</summary>
    public static void NullArray(this ByteWriter to, RespProtocol protocol) =>
        to.Write(protocol == RespProtocol.Resp3 ? "_\r\n"u8 : "*-1\r\n"u8);

    /// <summary>An array; <paramref name="count"/> elements follow.</summary>
    public static void ArrayHeader(this ByteWriter to, int count) => CountHeader(to, (byte)'*', count);

    /// <summary>A map; <paramref name="pairs"/> keys, each with its value, follow.</summary>
    public static void MapHeader(this ByteWriter to, int pairs, RespProtocol protocol)
    {
        if (protocol == RespProtocol.Resp3)
            CountHeader(to, (byte)'%', pairs);
        else
            CountHeader(to, (byte)'*', checked(pairs * 2));
    }

    /// <summary>A set; <paramref name="count"/> members follow.</summary>
    public static void SetHeader(this ByteWriter to, int count, RespProtocol protocol) =>
        CountHeader(to, protocol == RespProtocol.Resp3 ? (byte)'~' : (byte)'*', count);

    /// <summary>An out-of-band push message; <paramref name="count"/> elements follow.</summary>
    public static void PushHeader(this ByteWriter to, int count, RespProtocol protocol) =>
        CountHeader(to, protocol == RespProtocol.Resp3 ? (byte)'>' : (byte)'*', count);

    public static void Boolean(this ByteWriter to, bool value, RespProtocol protocol)
    {
        if (protocol == RespProtocol.Resp3)
            to.Write(value ? "#t\r\n"u8 : "#f\r\n"u8);
        else
            Integer(to, value ? 1 : 0);
    }

    public static void Double(this ByteWriter to, double value, RespProtocol protocol)
    {
        Span<byte> text = stackalloc byte[RespDouble.TextBytesMax];
        text = text[..RespDouble.Format(value, text)];
        if (protocol == RespProtocol.Resp3)
            Line(to, (byte)',', text);
        else
            Bulk(to, text);
    }

    /// <summary>An integer of any length, as decimal digits.</summary>
    public static void BigNumber(this ByteWriter to, ReadOnlySpan<byte> digits, RespProtocol protocol)
    {
        if (protocol == RespProtocol.Resp3)
            Line(to, (byte)'(', digits);
        else
            Bulk(to, digits);
    }

    /// <summary>
    /// Writes text that clients should display as it is. <paramref name="format"/> has three letters: <c>txt</c> or
    /// <c>mkd</c>.
    /// </summary>
    public static void VerbatimString(this ByteWriter to, ReadOnlySpan<byte> format, ReadOnlySpan<byte> text, RespProtocol protocol)
    {
        Check.That(format.Length == 3);
        if (protocol == RespProtocol.Resp2)
        {
            Bulk(to, text);
            return;
        }
        Header(to, (byte)'=', checked(text.Length + 4));
        to.Write(format);
        to.WriteByte((byte)':');
        to.Write(text);
        EndLine(to);
    }

    /// <summary>Plain text as a verbatim string, as UTF-8.</summary>
    public static void VerbatimString(this ByteWriter to, string text, RespProtocol protocol)
    {
        if (protocol == RespProtocol.Resp2)
        {
            Bulk(to, text);
            return;
        }
        int length = Encoding.UTF8.GetByteCount(text);
        Header(to, (byte)'=', checked(length + 4));
        to.Write("txt:"u8);
        to.Advance(Encoding.UTF8.GetBytes(text, to.GetSpan(length)));
        EndLine(to);
    }

    /// <summary>A command as a client sends it.</summary>
    public static void Command(this ByteWriter to, CommandBuffer command)
    {
        ArrayHeader(to, command.Count);
        for (int index = 0; index < command.Count; index++)
            Bulk(to, command[index]);
    }

    /// <summary>A command of text arguments as a client sends it, as UTF-8.</summary>
    public static void Command(this ByteWriter to, params ReadOnlySpan<string> arguments)
    {
        ArrayHeader(to, arguments.Length);
        foreach (string argument in arguments)
            Bulk(to, argument);
    }

    private static void Line(ByteWriter to, byte typeByte, ReadOnlySpan<byte> text)
    {
        to.WriteByte(typeByte);
        int start = to.Length;
        to.Write(text);
        ReplaceLineBreaks(to.Patch(start, text.Length));
        EndLine(to);
    }

    private static void Line(ByteWriter to, byte typeByte, string text)
    {
        to.WriteByte(typeByte);
        int start = to.Length;
        int length = Encoding.UTF8.GetByteCount(text);
        to.Advance(Encoding.UTF8.GetBytes(text, to.GetSpan(length)));
        ReplaceLineBreaks(to.Patch(start, length));
        EndLine(to);
    }

    private static void ReplaceLineBreaks(Span<byte> text)
    {
        text.Replace((byte)'\r', (byte)' ');
        text.Replace((byte)'\n', (byte)' ');
    }

    private static void CountHeader(ByteWriter to, byte typeByte, int count)
    {
        Check.That(count >= 0);
        Header(to, typeByte, count);
    }

    private static void Header(ByteWriter to, byte typeByte, long value) =>
        to.Advance(FormatHeader(to.GetSpan(HeaderBytesMax), typeByte, value));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int FormatHeader(Span<byte> line, byte typeByte, long value)
    {
        line[0] = typeByte;
        int length = 1 + ((ulong)value < 1_000 ? FormatSmall((uint)value, line[1..]) : FormatInteger(value, line[1..]));
        LineEnd.CopyTo(line[length..]);
        return length + LineEnd.Length;
    }

    /// <summary>
    /// A fast path for numbers of up to three digits, which covers the lengths of nearly all strings.
    /// </summary>
    private static int FormatSmall(uint value, Span<byte> to)
    {
        uint tens = value / 10, hundreds = value / 100;
        int length = hundreds > 0 ? 3 : tens > 0 ? 2 : 1;
        to[length - 1] = (byte)('0' + value - tens * 10);
        if (length > 1)
            to[length - 2] = (byte)('0' + tens - hundreds * 10);
        if (length > 2)
            to[0] = (byte)('0' + hundreds);
        return length;
    }

    private static int FormatInteger(long value, Span<byte> to)
    {
        bool fits = value.TryFormat(to, out int length, default, CultureInfo.InvariantCulture);
        Check.That(fits);
        return length;
    }

    private static void EndLine(ByteWriter to) => to.Write(LineEnd);
}
