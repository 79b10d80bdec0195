using System.Buffers;
using System.Globalization;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Memcached;

/// <summary>Builds a command as a Redis client would send it, and submits it to a session.</summary>
internal sealed class CommandDraft : IDisposable
{
    /// <summary>
    /// The space reserved for the array header "*NN\r\n", which is filled in once the argument count is known.
    /// </summary>
    private const int HeaderBytesMax = 5;

    private const int NumberBytesMax = 20;
    private const int RetainedBufferBytesMax = 16 * 1024;

    private readonly ByteWriter _bytes = new();
    private int _count;

    public CommandDraft Begin(ReadOnlySpan<byte> name)
    {
        _bytes.Clear();
        _bytes.Write("*00\r\n"u8);
        _count = 0;
        return Add(name);
    }

    public CommandDraft Begin(CommandSpec command, ReadOnlySpan<byte> key) => Begin(command.NameBytes).Add(key);

    public CommandDraft Add(ReadOnlySpan<byte> argument)
    {
        _bytes.Bulk(argument);
        _count++;
        return this;
    }

    public CommandDraft Add<T>(T number)
        where T : struct, IUtf8SpanFormattable
    {
        Span<byte> text = stackalloc byte[NumberBytesMax];
        number.TryFormat(text, out int length, default, CultureInfo.InvariantCulture);
        return Add(text[..length]);
    }

    public CommandDraft With(ItemOption option, bool isGiven = true) => isGiven ? Add(ItemOptions.WordOf(option)) : this;

    public CommandDraft With<T>(ItemOption option, T? number)
        where T : struct, IUtf8SpanFormattable => number is { } given ? With(option).Add(given) : this;

    /// <summary>Submits the command. The session must be ready to accept a command.</summary>
    public void Send(Session session, Instant now)
    {
        Span<byte> header = _bytes.Patch(0, HeaderBytesMax);
        // A one-digit count needs one byte less, so the header then starts at the second byte.
        (header[1], header[2]) = (_count < 10 ? (byte)'*' : (byte)('0' + (_count / 10)), (byte)('0' + (_count % 10)));
        var command = new ReadOnlySequence<byte>(_bytes.WrittenMemory[(_count < 10 ? 1 : 0)..]);
        session.Receive(ref command, now);
        _bytes.ClearAndTrim(RetainedBufferBytesMax);
    }

    public void Dispose() => _bytes.Dispose();
}
