using System.Globalization;
using Torc.Base;
using Torc.Cli.Client;
using Torc.Platform.Settings;
using Torc.Platform.Tls;
using Torc.Protocols.Resp;

namespace Torc.Cli.Shell;

/// <summary>No server was reached; nothing was sent.</summary>
internal sealed class NoConnectionException(string message, Exception? cause = null) : IOException(message, cause);

/// <summary>Thrown when a command was sent but no reply arrived, so it is unknown whether the command ran.</summary>
internal sealed class LostReplyException(string message) : IOException(message);

/// <summary>
/// The shell's connection to a server. It connects on demand, fails over to another node of the cluster, and follows
/// MOVED and ASK redirects outside transactions. A command that may have been executed is never resent.
/// </summary>
/// <param name="first">The server that the user specified.</param>
/// <param name="session">The session state to replay on each new connection.</param>
/// <param name="onSetupError">Receives the error message if the server rejects a replayed command.</param>
internal sealed class ServerLink(HostAndPort first, SessionState session, Action<string> onSetupError) : IDisposable
{
    private const int RedirectsMax = 5;
    private static readonly RespReplyLimits Limits = new() { BulkBytesMax = int.MaxValue / 2, ReplyBytesMax = long.MaxValue / 2, ValuesMax = int.MaxValue / 4 };
    private volatile RespSocket? _socket;

    /// <summary>The address of the current or most recent connection.</summary>
    internal HostAndPort Address { get; private set; } = first;

    internal bool IsConnected => _socket is { HasEnded: false };

    /// <summary>The other nodes of the cluster, which are used for failover.</summary>
    internal IReadOnlyList<HostAndPort> FailoverNodes { get; set; } = [];

    /// <summary>Connects unless it is connected.</summary>
    internal void Connect()
    {
        if (IsConnected)
            return;
        Close();
        NoConnectionException? problem = null;
        foreach (HostAndPort address in FailoverNodes.Prepend(Address).Distinct())
        {
            try
            {
                Open(address);
                return;
            }
            catch (IOException error)
            {
                problem ??= new NoConnectionException($"no connection to {address}: {error.Message}", error);
            }
        }
        throw problem!;
    }

    /// <summary>
    /// Sends a command and returns its reply. Push messages that arrive first are passed to <paramref name="onPush"/>.
    /// </summary>
    internal RespValue Call(CommandBuffer command, Action<RespValue> onPush)
    {
        if (session.NeedsSameConnection && !IsConnected)
        {
            Close();
            throw new LostReplyException("the open transaction was discarded with the connection, and was not resent");
        }
        Connect();
        using var bytes = new ByteWriter();
        bytes.Command(command);
        RespValue reply = Exchange(bytes, onPush);
        int redirectsMax = session.NeedsSameConnection ? 0 : RedirectsMax;
        for (int redirects = 0; redirects < redirectsMax && TryRedirect(reply); redirects++)
            reply = Exchange(bytes, onPush);
        session.OnReply(command, reply);
        return reply;
    }

    /// <summary>Waits for the next unsolicited message, such as a pub/sub message.</summary>
    internal RespValue Listen() => (_socket ?? throw new LostReplyException("the connection was closed")).Read();

    /// <summary>Closes the connection, which aborts any wait for a reply. May be called from any thread.</summary>
    internal void Close()
    {
        _socket?.Dispose();
        _socket = null;
        session.OnNewConnection();
    }

    public void Dispose() => Close();

    private RespValue Exchange(ByteWriter command, Action<RespValue> onPush)
    {
        RespSocket socket = _socket ?? throw new LostReplyException("the connection was closed");
        try
        {
            socket.Send(command.Written);
            while (true)
            {
                RespValue reply = socket.Read();
                if (reply.Kind != RespKind.Push || IsSubscriptionReply(reply))
                    return reply;
                onPush(reply);
            }
        }
        catch (IOException error)
        {
            Close();
            throw new LostReplyException(error.Message);
        }
    }

    /// <summary>RESP3 confirms a subscription with a push message.</summary>
    private static bool IsSubscriptionReply(RespValue push) => push.Items is [{ } kind, ..] && kind.Text.EndsWith("subscribe", StringComparison.Ordinal);

    /// <summary>Connects to a node, given either its Redis address or its HTTP address.</summary>
    private void Open(HostAndPort address)
    {
        try
        {
            _socket = OpenRedisPort(address);
            Address = address;
        }
        catch (IOException error) when (error is OtherProtocolException or TlsRejectedException)
        {
            if (NodePorts.FindRedisAddress(address, session.Access) is not { } clients)
                throw;
            _socket = NodePorts.UseReportedPort(address, clients, "Redis", () => OpenRedisPort(clients));
            Address = clients;
        }
    }

    private RespSocket OpenRedisPort(HostAndPort address)
    {
        NodeAccess access = session.Access;
        RespSocket socket = RespSocket.Connect(address.Host, address.Port, access.ClientsTls, Limits, access.TimeoutMs);
        try
        {
            Handshake(socket);
        }
        catch (IOException error)
        {
            socket.Dispose();
            if (error is NoConnectionException or NoResponseException or TlsRejectedException)
                throw;
            throw new OtherProtocolException(
                $"it does not speak the Redis protocol ({error.Message}). {ConnectionOptions.PortAdvice}", error);
        }
        socket.ReplyTimeoutMs = 0;
        return socket;
    }

    /// <summary>
    /// Replays the session's setup commands. If there are none, sends PING to check that the server speaks RESP.
    /// </summary>
    private void Handshake(RespSocket socket)
    {
        bool sentAny = false;
        foreach ((byte[] command, bool isRequired) in session.SetupCommands)
        {
            socket.Send(command);
            if (ReadHandshakeReply(socket) is { IsError: true } refusal)
            {
                if (isRequired && !refusal.Text.StartsWith("NOAUTH", StringComparison.Ordinal))
                    throw new NoConnectionException(refusal.Text);
                onSetupError(refusal.Text);
            }
            sentAny = true;
        }
        if (sentAny)
            return;
        socket.Send("*1\r\n$4\r\nPING\r\n"u8);
        ReadHandshakeReply(socket);
    }

    /// <summary>
    /// Reads a handshake reply. A server whose TLS policy rejects the connection sends the reason as its first reply.
    /// </summary>
    private static RespValue ReadHandshakeReply(RespSocket socket)
    {
        RespValue reply = socket.Read();
        return reply.IsError && reply.Text.StartsWith(TlsRejectedException.ErrorPrefix, StringComparison.Ordinal)
            ? throw new TlsRejectedException(reply.Text.TrimEnd('.'))
            : reply;
    }

    /// <summary>
    /// Reconnects to the target of <c>MOVED slot host:port</c> or <c>ASK slot host:port</c>, and returns whether to
    /// resend the command. Resending is safe, because a redirected command was not executed.
    /// </summary>
    private bool TryRedirect(RespValue reply)
    {
        if (!reply.IsError || reply.Text.Split(' ') is not [("MOVED" or "ASK") and { } kind, _, { } target])
            return false;
        int colon = target.LastIndexOf(':');
        if (colon < 0 || !int.TryParse(target.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int port))
            return false;
        // An empty host means the current host.
        var address = new HostAndPort(colon == 0 ? Address.Host : target[..colon], port);
        Close();
        try
        {
            Open(address);
        }
        catch (IOException error)
        {
            throw new NoConnectionException(
                $"the cluster redirects this key to {address}, which cannot be reached: {error.Message}");
        }
        return kind != "ASK" || TryAsking(address);
    }

    private bool TryAsking(HostAndPort address)
    {
        try
        {
            RespSocket socket = _socket ?? throw new IOException("the connection was closed");
            socket.Send("*1\r\n$6\r\nASKING\r\n"u8);
            return !socket.Read().IsError;
        }
        catch (IOException error)
        {
            Close();
            throw new NoConnectionException(
                $"the cluster redirects this key to {address}, which does not respond: {error.Message}");
        }
    }
}
