using System.Net.Sockets;
using Torc.Platform.Disks;
using Torc.Platform.Settings;

namespace Torc.Platform.Sockets;

/// <summary>
/// Opens the node's Unix socket. It replaces a socket that a killed process left behind, but never a socket that is in
/// use or another kind of file. Disposing of the socket removes its file.
/// </summary>
internal static class UnixListener
{
    internal static Socket Open(SettingValues settings, int backlog)
    {
        string path = settings.Get(UnixSocketSettings.File);
        if (!Socket.OSSupportsUnixDomainSockets)
            throw new SettingException("unixsocket: this system has no Unix sockets. Remove the setting.");
        Socket socket = NewSocket();
        try
        {
            PreparePath(path);
            socket.Bind(new UnixDomainSocketEndPoint(path));

            // Nobody can connect before Listen, so there is no moment with the wrong permissions.
            if (settings.Get(UnixSocketSettings.Permissions) is > 0 and int mode && !OperatingSystem.IsWindows())
                File.SetUnixFileMode(path, (UnixFileMode)mode);
            socket.Listen(backlog);
            return socket;
        }
        catch (Exception error) when (error is SocketException or IOException or UnauthorizedAccessException)
        {
            socket.Dispose();
            string message = $"unixsocket ({settings.SourceOf(UnixSocketSettings.File)}): cannot listen on {path}: "
                + $"{error.Message.TrimEnd('.')}. Correct that, or choose another path.";
            throw new SettingException(message)
            {
                IsTransient = error is SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse },
            };
        }
    }

    private static void PreparePath(string path)
    {
        if (!Directory.Exists(Path.GetDirectoryName(Path.GetFullPath(path))))
            throw new IOException("its directory does not exist");
        if (!Path.Exists(path))
            return;
        if (!FileSystem.IsSocket(path))
            throw new IOException("it exists and is not a socket");
        if (IsInUse(path))
            throw new SocketException((int)SocketError.AddressAlreadyInUse, "another process is listening on it");
        File.Delete(path);
    }

    private static bool IsInUse(string path)
    {
        using Socket probe = NewSocket();
        probe.Blocking = false; // A blocking connect would wait forever for a listener whose backlog is full.
        try
        {
            probe.Connect(new UnixDomainSocketEndPoint(path));
            return true;
        }
        catch (SocketException error)
            when (error.SocketErrorCode is SocketError.ConnectionRefused or SocketError.WouldBlock)
        {
            return error.SocketErrorCode == SocketError.WouldBlock;
        }
    }

    private static Socket NewSocket() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
}
