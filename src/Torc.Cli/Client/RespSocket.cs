using System.Net.Security;
using System.Net.Sockets;
using Torc.Base;
using Torc.Platform.Tls;
using Torc.Protocols.Resp;

namespace Torc.Cli.Client;

/// <summary>
/// A blocking RESP connection for CLI commands. Every failure is reported as an <see cref="IOException"/>, after which
/// the connection is unusable.
/// </summary>
internal sealed class RespSocket : IDisposable
{
    private const int InputBytes = 64 << 10;
    private readonly Socket _socket;
    private readonly SslStream? _tls;
    private readonly RespReplyReader _reader;
    private readonly byte[] _input = new byte[InputBytes];
    private int _inputStart, _inputEnd;
    private int _limitMs;
    private Task<int>? _readAhead;

    private RespSocket(Socket socket, SslStream? tls, RespReplyLimits limits)
    {
        _socket = socket;
        _limitMs = socket.ReceiveTimeout;
        _tls = tls;
        _reader = new RespReplyReader(limits);
    }

    /// <param name="host">The server's host name or IP address.</param>
    /// <param name="port">The server's port.</param>
    /// <param name="tls">The TLS configuration, or null for plaintext.</param>
    /// <param name="limits">The size limits for a reply.</param>
    /// <param name="limitMs">The connect timeout, which is also the initial <see cref="ReplyTimeoutMs"/>.</param>
    internal static RespSocket Connect(string host, int port, TlsClient? tls, RespReplyLimits limits, int limitMs)
    {
        Socket socket = ClientSocket.Connect(host, port, limitMs);
        return new RespSocket(socket, tls is null ? null : ClientSocket.Secure(socket, tls, host), limits);
    }

    /// <summary>The timeout of each read or write, or 0 for no timeout.</summary>
    internal int ReplyTimeoutMs
    {
        get => _limitMs;
        set => _limitMs = _socket.ReceiveTimeout = _socket.SendTimeout = value;
    }

    /// <summary>Whether the server has closed the connection and no unread replies remain.</summary>
    internal bool HasEnded
    {
        get
        {
            try
            {
                if (PortableMode.IsOn && _tls is not null)
                    return _inputStart == _inputEnd && ReadAheadFindsEnd(_tls);
                return _inputStart == _inputEnd && _socket.Poll(0, SelectMode.SelectRead) && (_tls is null ? _socket.Available == 0 : !IsEstablished);
            }
            catch (Exception error) when (error is SocketException or ObjectDisposedException)
            {
                return true;
            }
        }
    }

    /// <summary>
    /// Whether the kernel reports the TCP state ESTABLISHED. With TLS, readable bytes do not prove that the connection
    /// is open, because they may be the close_notify alert.
    /// </summary>
    private bool IsEstablished
    {
        get
        {
            const int tcpInfo = 11, established = 1;
            Span<byte> state = stackalloc byte[1];
            _socket.GetRawSocketOption((int)ProtocolType.Tcp, tcpInfo, state);
            return state[0] == established;
        }
    }

    internal void Send(ReadOnlySpan<byte> bytes)
    {
        try
        {
            _tls?.Write(bytes);
            while (_tls is null && !bytes.IsEmpty)
                bytes = bytes[_socket.Send(bytes)..];
        }
        catch (Exception error) when (ClientSocket.IsTimeout(error))
        {
            throw NoResponseException.After(_limitMs, error);
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            throw new IOException(error.Message, error);
        }
    }

    /// <summary>Reads the next reply or push message.</summary>
    internal RespValue Read()
    {
        while (true)
        {
            ReadOnlySpan<byte> input = _input.AsSpan(_inputStart.._inputEnd);
            ReplyOutcome outcome = _reader.Read(ref input, out RespValue? reply, out RespError? error);
            _inputStart = _inputEnd - input.Length;
            if (outcome == ReplyOutcome.Reply)
                return reply!;
            if (outcome == ReplyOutcome.Error)
                throw new IOException(error!.Message);
            Receive();
        }
    }

    /// <summary>Closes the socket, which makes a <see cref="Read"/> that is blocked on another thread fail.</summary>
    public void Dispose() => _socket.Dispose();

    /// <summary>
    /// The portable substitute for <see cref="IsEstablished"/>, which decrypts the waiting bytes. The read stays
    /// pending if they were only a TLS session ticket, and <see cref="Receive"/> takes its result later.
    /// </summary>
    private bool ReadAheadFindsEnd(SslStream tls)
    {
        if (_readAhead is null && _socket.Poll(0, SelectMode.SelectRead))
            _readAhead = ReadOrEnd();
        return _readAhead is { IsCompletedSuccessfully: true, Result: 0 };

        async Task<int> ReadOrEnd()
        {
            try
            {
                return await tls.ReadAsync(_input);
            }
            catch (Exception error) when (error is IOException or ObjectDisposedException)
            {
                return 0;
            }
        }
    }

    private int? FinishReadAhead()
    {
        if (_readAhead is not { } read)
            return null;
        _readAhead = null;
        return read.Wait(_limitMs == 0 ? Timeout.Infinite : _limitMs)
            ? read.Result
            : throw NoResponseException.After(_limitMs);
    }

    private void Receive()
    {
        _inputStart = _inputEnd = 0;
        try
        {
            _inputEnd = FinishReadAhead() ?? _tls?.Read(_input) ?? _socket.Receive(_input);
        }
        catch (Exception error) when (ClientSocket.IsTimeout(error))
        {
            throw NoResponseException.After(_limitMs, error);
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            throw new IOException(error.Message, error);
        }
        if (_inputEnd == 0)
            throw new IOException("the node closed the connection");
    }
}
