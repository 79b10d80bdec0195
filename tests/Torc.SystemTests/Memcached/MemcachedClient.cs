using System.Net.Sockets;
using System.Text;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Memcached;

/// <summary>A connection that shows each byte of memcached's protocol. It blocks; every read and write is bounded.</summary>
internal sealed class MemcachedClient(Stream stream) : IDisposable
{
    private const int TimeLimitMs = 30_000;
    private readonly StreamReader _reader = new(stream, Encoding.Latin1);

    /// <summary>As soon as somebody listens.</summary>
    internal static NetworkStream Connect(int port)
    {
        NetworkStream? stream = null;
        Wait.Until($"port {port} to take connections", () =>
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, SendTimeout = TimeLimitMs, ReceiveTimeout = TimeLimitMs };
            try
            {
                socket.Connect("127.0.0.1", port);
                stream = new NetworkStream(socket, ownsSocket: true);
            }
            catch (SocketException error) when (error.SocketErrorCode == SocketError.ConnectionRefused)
            {
                socket.Dispose();
            }
            return stream is not null;
        });
        return stream!;
    }

    internal void Send(string lines) => stream.Write(Encoding.Latin1.GetBytes(lines + "\r\n"));

    /// <summary>Null when the connection is closed.</summary>
    internal string? ReadLine() => _reader.ReadLine();

    /// <summary>The lines before the next MN, joined by |.</summary>
    internal string ReadUntilNoOperation()
    {
        var lines = new List<string>();
        while ((ReadLine() ?? throw new EndOfStreamException($"closed after: {string.Join('|', lines)}")) is var line && line != "MN")
            lines.Add(line);
        return string.Join('|', lines);
    }

    /// <summary>All that is answered to these lines.</summary>
    internal string Call(string lines)
    {
        Send(lines + "\r\nmn");
        return ReadUntilNoOperation();
    }

    public void Dispose() => _reader.Dispose();
}
