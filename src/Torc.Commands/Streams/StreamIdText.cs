using System.Buffers.Text;
using System.Globalization;
using Torc.Core.Rows.Streams;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>Parses and formats entry IDs: <c>milliseconds-number</c>, or only the milliseconds.</summary>
internal static class StreamIdText
{
    /// <summary>Two numbers of up to 20 digits, and a dash.</summary>
    private const int BytesMax = 41;

    public static ReadOnlySpan<byte> InvalidIdError => "ERR Invalid stream ID specified as stream command argument"u8;

    /// <summary>Parses one ID.</summary>
    /// <param name="text">The client's argument.</param>
    /// <param name="defaultSequence">The sequence number to use if the text has only the milliseconds.</param>
    /// <param name="id">The parsed ID.</param>
    public static bool TryParse(ReadOnlySpan<byte> text, ulong defaultSequence, out StreamId id)
    {
        int dash = text.IndexOf((byte)'-');
        ulong number = defaultSequence;
        bool isValid = TryParse(dash < 0 ? text : text[..dash], out ulong ms) && (dash < 0 || TryParse(text[(dash + 1)..], out number));
        id = new StreamId(ms, number);
        return isValid;
    }

    /// <summary>Parses a range bound, which may also be <c>-</c>, <c>+</c>, or the exclusive form <c>(id</c>.</summary>
    /// <returns>The error, or an empty span on success.</returns>
    public static ReadOnlySpan<byte> TryParseBound(ReadOnlySpan<byte> text, bool isStart, out StreamId id)
    {
        id = text.SequenceEqual("+"u8) ? StreamId.Max : StreamId.Zero;
        if (text.Length == 1 && text[0] is (byte)'-' or (byte)'+')
            return default;
        bool isExclusive = text.Length > 1 && text[0] == '(';
        if (!TryParse(isExclusive ? text[1..] : text, isStart ? 0 : ulong.MaxValue, out id))
            return InvalidIdError;
        if (!isExclusive)
            return default;
        if (id == (isStart ? StreamId.Max : StreamId.Zero))
            return isStart ? "ERR invalid start ID for the interval"u8 : "ERR invalid end ID for the interval"u8;
        id = isStart ? id.Next : id.Previous;
        return default;
    }

    /// <summary>
    /// Checks that all arguments starting at a position are IDs. Otherwise, writes an error and returns false.
    /// </summary>
    public static bool AreIds(CommandBuffer arguments, int first, ByteWriter reply)
    {
        for (int i = first; i < arguments.Count; i++)
        {
            if (TryParse(arguments[i], 0, out _))
                continue;
            reply.Error(InvalidIdError);
            return false;
        }
        return true;
    }

    /// <summary>Parses consecutive arguments. Returns null and writes an error if one of them is not an ID.</summary>
    public static StreamId[]? ParseAll(CommandBuffer arguments, int first, int count, ByteWriter reply)
    {
        var ids = new StreamId[count];
        for (int i = 0; i < count; i++)
        {
            if (TryParse(arguments[first + i], 0, out ids[i]))
                continue;
            reply.Error(InvalidIdError);
            return null;
        }
        return ids;
    }

    /// <summary>Parses an ID that has already been validated.</summary>
    public static StreamId Parse(ReadOnlySpan<byte> text)
    {
        bool isValid = TryParse(text, 0, out StreamId id);
        Check.That(isValid);
        return id;
    }

    public static void Id(this ByteWriter reply, StreamId id)
    {
        Span<byte> text = stackalloc byte[BytesMax];
        bool fits = id.Ms.TryFormat(text, out int length, default, CultureInfo.InvariantCulture);
        text[length++] = (byte)'-';
        fits &= id.Sequence.TryFormat(text[length..], out int more, default, CultureInfo.InvariantCulture);
        Check.That(fits);
        reply.Bulk(text[..(length + more)]);
    }

    private static bool TryParse(ReadOnlySpan<byte> text, out ulong number) =>
        Utf8Parser.TryParse(text, out number, out int used) && used == text.Length && text[0] != '+';
}
