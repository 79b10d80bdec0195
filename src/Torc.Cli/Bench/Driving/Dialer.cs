using System.Buffers;
using System.Net.Sockets;
using Torc.Base;
using Torc.Cli.Bench.Wire;
using Torc.Cli.Bench.Workloads;
using Torc.Cli.Client;
using Torc.Platform.Settings;
using Torc.Platform.Tls;
using Torc.Protocols.Resp;

namespace Torc.Cli.Bench.Driving;

/// <summary>
/// Opens connections before a benchmark starts, including the TLS handshake and authentication if configured.
/// </summary>
internal static class Dialer
{
    /// <summary>
    /// Opens the connection with the given index within its thread. Throws <see cref="BenchFailedException"/> if the
    /// target is unreachable or rejects it.
    /// </summary>
    internal static Connection Open(BenchOptions options, HostAndPort target, int index)
    {
        Socket socket = Connect(target, options.TimeoutMs);
        try
        {
            var connection = new Connection(index, socket, MakeProtocol(options, target), options.Tls is { } tls ? Secure(socket, tls, target) : null);
            if (options.Password.Length > 0 || (options.Tls is not null && options.Protocol == BenchProtocol.Resp))
                SignIn(connection, target, options);
            socket.Blocking = false;
            return connection;
        }
        catch (Exception error) when (error is TlsRejectedException or SocketException)
        {
            socket.Dispose();
            throw new BenchFailedException($"no connection to {target}: {error.Message}.");
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static Socket Connect(HostAndPort target, int timeoutMs)
    {
        try
        {
            return ClientSocket.Connect(target.Host, target.Port, timeoutMs);
        }
        catch (IOException error)
        {
            throw new BenchFailedException($"no server answers at {target} ({error.Message}). Is it running? "
                + "Use --targets with the addresses that clients connect to.");
        }
    }

    private static IWireProtocol MakeProtocol(BenchOptions options, HostAndPort target) => options.Protocol switch
    {
        BenchProtocol.Memcached => new MemcachedWire(),
        BenchProtocol.Etcd => new EtcdWire(target.ToString()),
        _ => new RespWire(options.ValueBytes),
    };

    private static TlsChannel Secure(Socket socket, TlsClient tls, HostAndPort target)
    {
        using var network = new NetworkStream(socket, ownsSocket: false);
        var channel = new TlsChannel(network, network);
        tls.Handshake(channel.Ssl, target.Host);
        return channel;
    }

    /// <summary>
    /// Sends AUTH. Without a password, sends PING to check that the server accepted the client certificate.
    /// </summary>
    private static void SignIn(Connection connection, HostAndPort target, BenchOptions options)
    {
        string[]? login = (NodeAccess.Plaintext with { Password = options.Password, User = options.User }).AuthCommand;
        using var command = new ByteWriter();
        command.Command(login ?? ["PING"]);
        connection.Output.Write(command.Written);
        var reader = new RespReplyReader();
        RespValue? reply = null;
        ReplyOutcome outcome = ReplyOutcome.NeedMore;
        for (bool isOpen = connection.Send(); isOpen && outcome == ReplyOutcome.NeedMore;)
        {
            isOpen = connection.Receive();
            ReadOnlySpan<byte> input = connection.Input;
            outcome = reader.Read(ref input, out reply, out _);
            connection.Consume(connection.Input.Length);
        }
        if (outcome != ReplyOutcome.Reply || reply!.IsError)
            throw new BenchFailedException($"{target} refuses the {(login is null ? "connection" : "password")}: {reply?.Text ?? "it closed the connection"}");
    }
}
