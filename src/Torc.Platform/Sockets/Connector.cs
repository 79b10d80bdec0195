using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Platform.Sockets;

/// <summary>
/// Connects sockets that an event loop will own. It avoids <see cref="Socket.ConnectAsync(string, int)"/>, which
/// registers the socket permanently with the runtime's poller. That poller and a thread-pool thread would then wake up
/// whenever the loop receives data. Portable mode accepts that cost.
/// </summary>
internal static class Connector
{
    private const int PauseMsMax = 50;
    private const int SockStream = 1;
    private const int ErrnoInProgress = 115;

    internal static async Task<Socket> Connect(IPEndPoint endpoint, CancellationToken cancelled)
    {
        Socket socket = PortableMode.IsOn
            ? new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp)
            : Begin(endpoint);
        try
        {
            if (PortableMode.IsOn)
            {
                await socket.ConnectAsync(endpoint, cancelled);
                return socket;
            }
            for (int pauseMs = 1; !socket.Poll(0, SelectMode.SelectWrite); pauseMs = Math.Min(pauseMs * 2, PauseMsMax))
                await Task.Delay(pauseMs, cancelled);
            if (socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error) is int error && error != 0)
                throw new SocketException(error);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static unsafe Socket Begin(IPEndPoint endpoint)
    {
        SocketAddress address = endpoint.Serialize();
        // The first two bytes of struct sockaddr hold the native address family.
        int family = MemoryMarshal.Read<ushort>(address.Buffer.Span);
        int descriptor = Epoll.CreateSocket(family, SockStream | Epoll.NonBlocking | Epoll.CloseOnExecute, 0);
        if (descriptor < 0)
            throw LastError();
        int result;
        fixed (byte* bytes = address.Buffer.Span)
            result = Epoll.Connect(descriptor, bytes, address.Size);
        int error = Marshal.GetLastPInvokeError();
        var socket = new Socket(new SafeSocketHandle(descriptor, ownsHandle: true));
        if (result == 0 || error == ErrnoInProgress)
            return socket;
        socket.Dispose();
        throw new SocketException((int)SocketError.NotConnected, Marshal.GetPInvokeErrorMessage(error));
    }

    private static SocketException LastError() =>
        new((int)SocketError.SocketError, Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError()));
}
