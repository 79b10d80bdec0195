using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Torc.Platform.Logging;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;

namespace Torc.Platform.Tls;

/// <summary>
/// TLS for the peer links that this node opens. In <c>optional</c> mode, it tries TLS first and falls back to
/// plaintext, so the node can reach any peer, including those that run a release without TLS.
/// </summary>
internal sealed class PeerTls(Func<TlsPolicy> currentPolicy, OpenConnections open, ILogger log)
{
    private const int VerdictBytesMax = 1_024;
    private readonly RefusalLog _failures = new();

    /// <summary>Opens a connection, serves it, and returns the reason why it ended.</summary>
    /// <param name="address">The address of the other node's peer port.</param>
    /// <param name="connect">Opens a TCP connection to that address.</param>
    /// <param name="serve">Serves a connection until it ends, and returns the reason.</param>
    /// <param name="stopping">Cancels the handshake.</param>
    internal async Task<string> Dial(
        HostAndPort address, Func<Task<ConnectionContext>> connect, Func<ConnectionContext, Task<string>> serve,
        CancellationToken stopping)
    {
        TlsPolicy policy = currentPolicy();
        TlsMode mode = policy.ModeOf(TlsSettings.Peers);
        string? problem = null;
        if (mode != TlsMode.Off)
        {
            await using ConnectionContext connection = await connect();
            using var pipe = new TlsPipe(connection.Transport);
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            timeout.CancelAfter(TlsPipe.HandshakeTimeout);
            using (timeout.Token.Register(connection.Abort))
                problem = await Handshake(pipe, policy, address);
            if (timeout.IsCancellationRequested)
                return "the TLS handshake timed out"; // no fallback, since the peer may well support TLS
            if (problem is null)
            {
                connection.Transport = pipe;
                return await Serve(connection, isTls: true, serve);
            }
        }
        if (mode == TlsMode.Required)
        {
            LogFailure(address, problem!, log.NoTlsLink);
            return problem!;
        }
        await using ConnectionContext plain = await connect();
        if (problem is not null)
            LogFailure(address, problem, log.LinkIsPlain);
        return await Serve(plain, isTls: false, serve);
    }

    /// <summary>
    /// Runs the handshake, and reads the line in which the peer accepts or rejects this node. Returns null if both
    /// sides accept, and otherwise the reason.
    /// </summary>
    private static async Task<string?> Handshake(TlsPipe pipe, TlsPolicy policy, HostAndPort address)
    {
        try
        {
            await policy.Outbound!.HandshakeAsync(pipe.Channel.Ssl, address.Host, CancellationToken.None);
            return await ReadVerdict(pipe.Input);
        }
        catch (Exception error) when (error is IOException or OperationCanceledException or InvalidOperationException)
        {
            return error.Message;
        }
    }

    private static async Task<string?> ReadVerdict(PipeReader input)
    {
        while (true)
        {
            ReadResult read = await input.ReadAsync();
            if (read.Buffer.PositionOf((byte)'\n') is { } end)
            {
                string line = Encoding.UTF8.GetString(read.Buffer.Slice(0, end));
                input.AdvanceTo(read.Buffer.GetPosition(1, end));
                return line is [TlsPort.Accepted]
                    ? null
                    : line is [TlsPort.Refused, .. { } reason]
                        ? $"it refused this node: {reason}"
                        : "the port is not a peer port";
            }
            bool hasFailed = read.IsCompleted || read.Buffer.Length > VerdictBytesMax;
            input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            if (hasFailed)
                return "it closed the connection after the handshake";
        }
    }

    private async Task<string> Serve(ConnectionContext connection, bool isTls, Func<ConnectionContext, Task<string>> serve)
    {
        Task<string> serving = serve(connection);
        await open.ServeAndCount(connection, isTls, () => serving);
        return await serving;
    }

    private void LogFailure(HostAndPort address, string problem, Action<string, string> write)
    {
        if (_failures.ShouldLog($"{address} {problem}", HostClock.MonotonicMicros))
            write(address.ToString(), problem);
    }
}
