using System.Net;
using System.Net.Sockets;

namespace Torc.Platform.Sockets;

/// <summary>
/// The <see cref="WakeUp"/> for portable mode: a loopback connection, on which each signal is one byte. An ordinary
/// event would not do, because <c>Socket.Select</c> can wait only for sockets.
/// </summary>
internal sealed class SocketWakeUp(Socket sender, Socket receiver) : WakeUp
{
    private readonly byte[] _discarded = new byte[1_024];

    /// <summary>Readable while the event is signaled.</summary>
    internal Socket Receiver => receiver;

    internal static SocketWakeUp Open()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        var dialed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        dialed.Connect(listener.LocalEndPoint!);
        Socket accepted = listener.Accept();
        while (!dialed.LocalEndPoint!.Equals(accepted.RemoteEndPoint))
        {
            accepted.Dispose(); // Another process connected first.
            accepted = listener.Accept();
        }
        dialed.Blocking = false;
        accepted.Blocking = false;
        return new SocketWakeUp(dialed, accepted);
    }

    /// <summary>Ignores a full socket buffer, because the event is then signaled already.</summary>
    internal override void Set() => sender.Send("!"u8, SocketFlags.None, out _);

    internal override void Clear()
    {
        int received;
        SocketError error;
        do
            received = receiver.Receive(_discarded, SocketFlags.None, out error);
        while (received == _discarded.Length);
        if (received == 0 && error != SocketError.WouldBlock)
            throw new IOException("the system closed a loopback connection between the node's threads");
    }

    internal override void Wait(int timeoutMs)
    {
        int micros = timeoutMs < 0 ? Timeout.Infinite : (int)Math.Min(timeoutMs * 1_000L, int.MaxValue);
        if (receiver.Poll(micros, SelectMode.SelectRead))
            Clear();
    }
}
