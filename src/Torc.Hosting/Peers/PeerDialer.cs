using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Torc.Platform.Logging;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;
using Torc.Platform.Tls;

namespace Torc.Hosting.Peers;

/// <summary>
/// Keeps a link open to one peer or, if the peer's ID is unknown, to any node at an address. It connects, performs the
/// handshake and serves the link, and reconnects with exponential backoff and jitter until it is canceled.
/// </summary>
internal sealed class PeerDialer(
    ushort? peer, HostAndPort address, LoopTransport transport, PeerTls tls, PeerLinks links, Func<ConnectionContext, ushort?, Task<string>> serve, ILogger log)
{
    private const int FirstPauseMs = 50;
    private const int PauseMsMax = 1_000;

    internal async Task Run(CancellationToken cancelled)
    {
        int pauseMs = FirstPauseMs;
        string lastReason = "";
        while (!cancelled.IsCancellationRequested)
        {
            long began = HostClock.MonotonicMicros;
            // Do not dial if the peer has already connected to this node.
            string reason = peer is { } node && links.Of(node) is not null ? lastReason : await DialAndServe(cancelled);
            if (cancelled.IsCancellationRequested)
                return;
            if (reason != lastReason)
                log.PeerLinkFailed(peer ?? -1, address.ToString(), reason);
            lastReason = reason;
            bool wasStable = HostClock.MonotonicMicros - began > PauseMsMax * Torc.Base.Instant.MicrosPerMs;
            pauseMs = wasStable ? FirstPauseMs : Math.Min(pauseMs * 2, PauseMsMax);
            await Task.Delay(pauseMs / 2 + Random.Shared.Next(pauseMs / 2 + 1), cancelled).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<string> DialAndServe(CancellationToken cancelled)
    {
        try
        {
            return await tls.Dial(address, () => Connect(cancelled), connection => serve(connection, peer), cancelled);
        }
        catch (Exception error) when (error is SocketException or OperationCanceledException or IOException or ObjectDisposedException)
        {
            return error is OperationCanceledException ? "the connection attempt timed out" : error.Message;
        }
    }

    /// <summary>Opens a socket, and hands it to an event loop.</summary>
    private async Task<ConnectionContext> Connect(CancellationToken cancelled) =>
        transport.Adopt(await HostDialer.Shared.ConnectSocket(address.Host, address.Port, cancelled));
}
