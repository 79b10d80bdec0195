using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Torc.Platform.Settings;

namespace Torc.Platform.Sockets;

/// <summary>
/// Finds out whether another program uses a port. On Linux, trying one address is enough. macOS and Windows let a
/// socket bind one address while another program listens on all addresses, and then send that program's new connections
/// to the more specific socket, so the wildcard addresses are probed as well.
/// </summary>
/// <param name="system">The operating system whose rules apply.</param>
/// <param name="bind">Binds a socket and closes it again.</param>
internal sealed class PortProbe(OSPlatform system, Func<BindAddress, int, SocketError> bind)
{
    private static readonly IReadOnlyList<BindAddress> Wildcards = BindAddress.ParseList("* ::*")!;

    internal static PortProbe Local { get; } = new(
        OperatingSystem.IsLinux() ? OSPlatform.Linux
            : OperatingSystem.IsWindows() ? OSPlatform.Windows : OSPlatform.OSX,
        TryBind);

    /// <summary>Whether a port is unused on all addresses. Other problems are left for the node to report.</summary>
    internal bool IsFree(IEnumerable<BindAddress> addresses, int port) =>
        !HasHiddenListener(port) && !addresses.Any(address => MeansInUse(bind(address, port)));

    /// <summary>Whether the port has a listener on all addresses, which binding one address would not reveal.</summary>
    internal bool HasHiddenListener(int port) =>
        system != OSPlatform.Linux && Wildcards.Any(address => MeansInUse(bind(address, port)));

    /// <summary>
    /// Windows has no privileged ports. It denies access to a port that another account or an exclusive socket has
    /// bound, or that Hyper-V or WSL has reserved.
    /// </summary>
    internal bool MeansInUse(SocketError error) =>
        error == SocketError.AddressAlreadyInUse || (error == SocketError.AccessDenied && system == OSPlatform.Windows);

    /// <summary>
    /// Linux may report a conflict, such as with an outgoing connection, only when the socket listens. Other systems
    /// report it at once, and listening could cause a firewall prompt there.
    /// </summary>
    internal static SocketError TryBind(BindAddress address, int port)
    {
        try
        {
            using Socket socket = Bind(address, port);
            if (OperatingSystem.IsLinux())
                socket.Listen();
            return SocketError.Success;
        }
        catch (SocketException error)
        {
            return error.SocketErrorCode;
        }
    }

    internal static Socket Bind(BindAddress address, int port)
    {
        var socket = new Socket(address.Address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (address.IsDualStack)
                socket.DualMode = true;
            socket.Bind(new IPEndPoint(address.Address, port));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            throw;
        }
    }
}
