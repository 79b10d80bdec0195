// Keeps a node that resumes after its process was paused from running commands whose clients gave up during the pause.
//
// Such a client has usually retried at another node, and its old command would undo writes that were acknowledged
// since. TCP does not distinguish a client that has left from one that only closed its sending side and still waits
// for replies, so input is dropped only if it arrived before the node resumed. The kernel knows the arrival time,
// which also covers connections that waited in the accept queue, however late a busy node gets to them.
//
// A Unix socket is the opposite: it shows that its client has left, but has no arrival time. Its input is dropped if
// the client has left and the node resumed recently. Portable mode, which avoids Linux-specific calls, treats TCP the
// same way, but it notices that a client has left only if no unread input remains.

using System.Net.Sockets;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Torc.Base;
using Torc.Platform.Runtime;

namespace Torc.Hosting.Clients;

/// <summary>The check for one connection. Only that connection's reader uses it.</summary>
/// <param name="barrier">The barrier at which the node's clients wait after a pause.</param>
/// <param name="connection">
/// The connection's features. An in-process connection has no socket, so its input is delayed but never dropped.
/// </param>
internal sealed class PauseCheck(PauseBarrier barrier, IFeatureCollection connection)
{
    // Linux's TCP_INFO option and the start of its struct tcp_info; see tcp(7).
    private const int TcpInfo = 11;
    private const int StateOffset = 0;
    private const int LastDataReceivedMsOffset = 52;
    private const byte Established = 1;

    private const long RecentResumeMicros = 10_000 * Instant.MicrosPerMs;

    private long _checkedResumeMicros;

    /// <summary>The node was paused since the last check: call <see cref="WaitAndAdmit"/> before using input.</summary>
    internal bool IsDue => !barrier.IsOpen || barrier.ResumedMicros != _checkedResumeMicros;

    /// <summary>
    /// Waits until the node serves clients again. Returns false if the caller must drop the input and close the
    /// connection.
    /// </summary>
    internal async Task<bool> WaitAndAdmit(CancellationToken cancelled)
    {
        long readMicros = HostClock.MonotonicMicros;
        await barrier.WhenOpen().WaitAsync(cancelled);
        _checkedResumeMicros = barrier.ResumedMicros;
        if (connection.Get<IConnectionSocketFeature>()?.Socket is not { } socket)
            return true;
        bool resumedRecently = readMicros - _checkedResumeMicros <= RecentResumeMicros;
        if (socket.AddressFamily == AddressFamily.Unix)
            return !resumedRecently || AcceptsReplies(socket);
        return PortableMode.IsOn
            ? !resumedRecently || !IsAtEndOfInput(socket)
            : !IsClosedWithoutDataSince(socket, _checkedResumeMicros);
    }

    private static bool IsAtEndOfInput(Socket socket)
    {
        try
        {
            return socket.Poll(0, SelectMode.SelectRead) && socket.Available == 0;
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            return true;
        }
    }

    private static bool AcceptsReplies(Socket unixSocket)
    {
        try
        {
            unixSocket.Send(ReadOnlySpan<byte>.Empty);
            return true;
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            return false;
        }
    }

    private static bool IsClosedWithoutDataSince(Socket socket, long sinceMicros)
    {
        Span<byte> info = stackalloc byte[LastDataReceivedMsOffset + sizeof(uint)];
        try
        {
            socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpInfo, info);
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            return error is ObjectDisposedException;
        }
        long silentMicros = BitConverter.ToUInt32(info[LastDataReceivedMsOffset..]) * Instant.MicrosPerMs;
        return info[StateOffset] != Established && HostClock.MonotonicMicros - silentMicros <= sinceMicros;
    }
}
