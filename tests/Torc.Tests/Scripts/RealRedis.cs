using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;

namespace Torc.Tests.Scripts;

/// <summary>
/// Runs the locally installed redis-server on a Unix socket in a temporary directory, to record reference replies.
/// </summary>
internal sealed class RealRedis : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("torc-redis-").FullName;
    private readonly Process _process;
    private readonly NetworkStream _stream;

    public RealRedis()
    {
        string path = Path.Combine(_folder, "socket");
        _process = Process.Start(
            new ProcessStartInfo("redis-server", ["--port", "0", "--unixsocket", path, "--dir", _folder, "--save", ""])
            {
                RedirectStandardOutput = true
            })!;
        while (_process.StandardOutput.ReadLine()?.Contains("eady to accept", StringComparison.Ordinal) == false)
        {
            // Skip the startup log until the server is ready.
        }
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Connect(new UnixDomainSocketEndPoint(path));
        _stream = new NetworkStream(socket, ownsSocket: true);
    }

    public void Dispose()
    {
        _stream.Dispose();
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    public byte[] Ask(CommandBuffer command)
    {
        using var bytes = new ByteWriter();
        bytes.Command(command);
        _stream.Write(bytes.Written);
        var reply = new List<byte>();
        ReadReply(reply);
        return [.. reply];
    }

    public byte[] Ask(params ReadOnlySpan<string> arguments)
    {
        using var command = new CommandBuffer();
        foreach (string argument in arguments)
            command.Add(Encoding.Latin1.GetBytes(argument));
        return Ask(command);
    }

    private void ReadReply(List<byte> reply)
    {
        int start = reply.Count;
        while (reply.Count < start + 2 || reply[^1] != '\n')
            reply.Add((byte)_stream.ReadByte());
        char typeByte = (char)reply[start];
        if (!"$=*~%>".Contains(typeByte))
            return;
        int count = int.Parse(Encoding.ASCII.GetString([.. reply[(start + 1)..^2]]), null);
        if (typeByte is '$' or '=')
        {
            for (int left = count < 0 ? 0 : count + 2; left > 0; left--)
                reply.Add((byte)_stream.ReadByte());
            return;
        }
        for (int left = typeByte == '%' ? count * 2 : count; left > 0; left--)
            ReadReply(reply);
    }
}
