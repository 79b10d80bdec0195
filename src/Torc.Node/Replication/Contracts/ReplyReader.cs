using System.Buffers.Text;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Parses, in place, the RESP replies to requests that Torc has issued internally. They come from Torc's handlers, so
/// anything unexpected is a bug. Use <see cref="Protocols.Resp.RespReplyReader"/> for replies from other servers.
/// </summary>
internal ref struct ReplyReader(ReadOnlySpan<byte> reply)
{
    private ReadOnlySpan<byte> _rest = reply;

    /// <summary>The unread bytes.</summary>
    public readonly ReadOnlySpan<byte> Rest => _rest;

    public static bool IsError(ReadOnlySpan<byte> reply) => reply[0] == (byte)'-';

    /// <summary>Whether the reply is a null, in either protocol.</summary>
    public static bool IsNull(ReadOnlySpan<byte> reply) =>
        reply[0] == (byte)'_' || (reply[0] is (byte)'$' or (byte)'*' && reply[1] == (byte)'-');

    /// <summary>The text of an error reply.</summary>
    public static ReadOnlySpan<byte> ErrorText(ReadOnlySpan<byte> reply) => reply[1..reply.IndexOf("\r\n"u8)];

    /// <summary>The number in an integer reply.</summary>
    public static long IntegerOf(ReadOnlySpan<byte> reply) => new ReplyReader(reply).Integer();

    /// <summary>The bytes in a string reply.</summary>
    public static ReadOnlySpan<byte> BulkOf(ReadOnlySpan<byte> reply) => new ReplyReader(reply).Bulk();

    public long Integer() => Number((byte)':');

    /// <summary>The number of elements that follow.</summary>
    public int ArrayHeader() => (int)Number((byte)'*');

    public ReadOnlySpan<byte> Bulk()
    {
        int length = (int)Number((byte)'$');
        ReadOnlySpan<byte> value = _rest[..length];
        _rest = _rest[(length + 2)..];
        return value;
    }

    /// <summary>The text of an error.</summary>
    public ReadOnlySpan<byte> Error()
    {
        ReadOnlySpan<byte> text = ErrorText(_rest);
        _rest = _rest[(1 + text.Length + 2)..];
        return text;
    }

    /// <summary>A string that holds an integer.</summary>
    public ulong BulkNumber()
    {
        bool parsed = Utf8Parser.TryParse(Bulk(), out ulong value, out _);
        Check.That(parsed);
        return value;
    }

    /// <summary>The bytes of consecutive replies up to the first error. Errors inside a reply do not count.</summary>
    public static int LengthBeforeError(ReadOnlySpan<byte> replies)
    {
        var reader = new ReplyReader(replies);
        while (!reader.Rest.IsEmpty && !IsError(reader.Rest))
            reader.Skip();
        return replies.Length - reader.Rest.Length;
    }

    /// <summary>Skips one reply of any type, in either protocol.</summary>
    private void Skip()
    {
        for (long left = 1; left > 0; left--)
        {
            byte mark = _rest[0];
            switch (mark)
            {
                case (byte)'$' or (byte)'=' or (byte)'!':
                    int length = (int)Number(mark);
                    _rest = length < 0 ? _rest : _rest[(length + 2)..];
                    break;
                case (byte)'*' or (byte)'~' or (byte)'>':
                    left += Math.Max(Number(mark), 0);
                    break;
                case (byte)'%' or (byte)'|':
                    left += (2 * Number(mark)) + (mark == '|' ? 1 : 0); // attributes precede a reply
                    break;
                default:
                    _rest = _rest[(_rest.IndexOf("\r\n"u8) + 2)..];
                    break;
            }
        }
    }

    private long Number(byte mark)
    {
        Check.That(_rest.Length > 0 && _rest[0] == mark);
        int end = _rest.IndexOf("\r\n"u8);
        bool parsed = Utf8Parser.TryParse(_rest[1..end], out long value, out _);
        Check.That(parsed);
        _rest = _rest[(end + 2)..];
        return value;
    }
}
