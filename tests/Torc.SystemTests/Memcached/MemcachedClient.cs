using System.Net.Sockets;
using System.Text;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Memcached;

/// <summary>A raw, blocking client for memcached's text protocol. Every read and write has a timeout.</summary>
internal sealed class MemcachedClient(Stream stream) : IDisposable
{
    private const int TimeLimitMs = 30_000;
    private readonly StreamReader _reader = new(stream, Encoding.Latin1);

    /// <summary>Connects to a port, retrying until the server listens.</summary>
    internal static NetworkStream Connect(int port)
    {
        NetworkStream? stream = null;
        Wait.Until($"port {port} to take connections", () =>
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp)
            {
                NoDelay = true,
                SendTimeout = TimeLimitMs,
                ReceiveTimeout = TimeLimitMs
            };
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

    /// <summary>Reads a line, or returns null if the connection is closed.</summary>
    internal string? ReadLine() => _reader.ReadLine();

    /// <summary>
    /// Reads up to the next MN (the reply to the meta no-op command), and returns the preceding lines joined by "|".
    /// </summary>
    internal string ReadUntilNoOperation()
    {
        var lines = new List<string>();
        while ((ReadLine() ?? throw new EndOfStreamException($"closed after: {string.Join('|', lines)}")) is var line
            && line != "MN")
            lines.Add(line);
        return string.Join('|', lines);
    }

    /// <summary>Sends the lines followed by a no-op, and returns all their replies.</summary>
    internal string Call(string lines)
    {
        Send(lines + "\r\nmn");
        return ReadUntilNoOperation();
    }

    public void Dispose() => _reader.Dispose();
}
