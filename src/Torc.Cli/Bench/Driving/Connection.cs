using System.Buffers;
using System.Net.Sockets;
using Torc.Base;
using Torc.Cli.Bench.Wire;
using Torc.Platform.Tls;

namespace Torc.Cli.Bench.Driving;

/// <summary>
/// A benchmark connection, with its buffers and outstanding requests. Like redis-benchmark, it sends a full pipeline
/// and waits for all of its replies before sending the next.
/// </summary>
internal sealed class Connection(int index, Socket socket, IWireProtocol protocol, TlsChannel? tls) : IDisposable
{
    internal const int InputBytesMax = 256 * 1024 * 1024;
    private const int InputBytes = 64 * 1024;

    private readonly ByteWriter _input = new(InputBytes);

    /// <summary>Buffers for incoming and outgoing TLS records.</summary>
    private readonly byte[] _records = tls is null ? [] : new byte[InputBytes];
    private readonly ArrayBufferWriter<byte> _encrypted = new();
    private int _sent;

    internal int Index { get; } = index;

    internal Socket Socket { get; } = socket;

    internal IWireProtocol Protocol { get; } = protocol;

    internal ArrayBufferWriter<byte> Output { get; } = new();

    internal Queue<Pending> Pending { get; } = new();

    /// <summary>Operations that have their replies, but are not complete until the following WAIT returns.</summary>
    internal List<Pending> AwaitingReplicas { get; } = [];

    /// <summary>Read-modify-writes whose read has completed. Their writes are sent with the next pipeline.</summary>
    internal List<Pending> DeferredWrites { get; } = [];

    internal bool IsLost { get; set; }

    internal bool IsIdle => Pending.Count == 0 && !IsLost;

    /// <summary>Whether the socket is registered for writability events.</summary>
    internal bool WantsWritable { get; set; }

    internal bool HasUnsent => Output.WrittenCount + _encrypted.WrittenCount > 0;

    /// <summary>The received bytes that have not been consumed yet.</summary>
    internal ReadOnlySpan<byte> Input => _input.Written;

    /// <summary>
    /// Sends as much buffered output as the socket accepts. Returns false if the connection has failed.
    /// </summary>
    internal bool Send()
    {
        if (tls is not null && Output.WrittenCount > 0)
        {
            if (!tls.TryEncrypt(Output.WrittenMemory, _encrypted))
                return false;
            Output.ResetWrittenCount();
        }
        ArrayBufferWriter<byte> bytes = tls is null ? Output : _encrypted;
        while (_sent < bytes.WrittenCount)
        {
            int sent = Socket.Send(bytes.WrittenSpan[_sent..], SocketFlags.None, out SocketError error);
            if (error == SocketError.WouldBlock)
                return true;
            if (error != SocketError.Success)
                return false;
            _sent += sent;
        }
        bytes.ResetWrittenCount();
        _sent = 0;
        return true;
    }

    /// <summary>Reads from the socket once. Returns false if the connection is closed or has failed.</summary>
    internal bool Receive()
    {
        if (_input.Length >= InputBytesMax)
            return false;
        int received = Socket.Receive(tls is null ? _input.GetSpan(1) : _records, SocketFlags.None, out SocketError error);
        if (error != SocketError.Success || received == 0)
            return error == SocketError.WouldBlock;
        if (tls is null)
        {
            _input.Advance(received);
            return true;
        }
        try
        {
            // Deliver the data that preceded a TLS close first. The next socket read reports the close again.
            int before = _input.Length;
            return tls.Decrypt(_records.AsMemory(0, received), _input) || _input.Length > before;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Parses the next reply in the input buffer, and advances the offset.</summary>
    internal WireReply Read(ref int at, out long number, out string error)
    {
        ReadOnlySpan<byte> input = Input[at..];
        WireReply reply = Protocol.Read(ref input, Output, out number, out error);
        at = _input.Length - input.Length;
        return reply;
    }

    /// <summary>Discards the input bytes that have been parsed.</summary>
    internal void Consume(int read) => _input.DropFirst(read);

    public void Dispose()
    {
        Socket.Dispose();
        tls?.Dispose();
        _input.Dispose();
    }
}
