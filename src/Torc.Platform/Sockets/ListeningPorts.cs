using System.Net;
using System.Net.Sockets;
using Torc.Platform.Settings;

namespace Torc.Platform.Sockets;

/// <summary>
/// The sockets on which a node listens: one for each port and bind address, and the Unix socket. They are opened early,
/// so that a conflict is reported before recovery starts and no other process can take a port in the meantime.
/// </summary>
internal sealed class ListeningPorts : IDisposable
{
    private const int Backlog = 4_096;
    private readonly Dictionary<string, List<Socket>> _sockets = [];
    private readonly List<BindAddress> _addresses = [];
    private readonly List<BindAddress> _skipped = [];
    private readonly SettingValues _settings;
    private readonly PortProbe _probe;

    private ListeningPorts(SettingValues settings, PortProbe probe)
    {
        _settings = settings;
        _probe = probe;
    }

    /// <summary>The port for cluster clients, or 0 if there is none.</summary>
    internal int ClusterPort { get; private set; }

    /// <summary>Why the automatic cluster port could not be opened, or empty.</summary>
    internal string ClusterPortProblem { get; private set; } = "";

    /// <summary>The optional bind addresses that this machine does not have.</summary>
    internal IReadOnlyList<BindAddress> SkippedAddresses => _skipped;

    internal static ListeningPorts OpenAll(SettingValues settings, PortProbe? probe = null)
    {
        var ports = new ListeningPorts(settings, probe ?? PortProbe.Local);
        try
        {
            ports.ChooseAddresses();
            foreach (Setting<int> setting in SettingTable.Ports.Except([SettingTable.ClusterPort]))
            {
                if (settings.Get(setting) is > 0 and int port)
                    ports.Open(setting, port);
            }
            if (settings.ClusterPort > 0)
                ports.OpenClusterPort(settings.ClusterPort);
            if (settings.Get(UnixSocketSettings.File).Length > 0)
                ports._sockets[UnixSocketSettings.File.Name] = [UnixListener.Open(settings, Backlog)];
            return ports;
        }
        catch (SettingException)
        {
            ports.Dispose();
            throw;
        }
    }

    internal bool Has(Setting setting) => _sockets.ContainsKey(setting.Name);

    /// <summary>The sockets of a setting, as endpoints that the event loops serve. Empty if it is off.</summary>
    /// <param name="setting">A port, or the Unix socket.</param>
    /// <param name="limit">Shared by all ports for the same kind of connection.</param>
    internal IEnumerable<LoopEndPoint> EventLoopEndPoints(Setting setting, ConnectionLimit limit) =>
        _sockets.GetValueOrDefault(setting.Name, []).Select(socket => socket.LocalEndPoint is IPEndPoint local
            ? new LoopEndPoint(local.Address, local.Port, socket, limit)
            : new LoopEndPoint(IPAddress.None, 0, socket, limit));

    internal IEnumerable<HttpEndPoint> HttpEndPoints() => _sockets[SettingTable.HttpPort.Name]
        .Select(static socket => new HttpEndPoint((IPEndPoint)socket.LocalEndPoint!, socket));

    public void Dispose()
    {
        foreach (Socket socket in _sockets.Values.SelectMany(static sockets => sockets))
            socket.Dispose();
    }

    private void ChooseAddresses()
    {
        foreach (BindAddress address in BindAddress.WithoutOverlaps(_settings.BindAddresses))
        {
            bool isMissing = PortProbe.TryBind(address, 0) is SocketError.AddressNotAvailable
                or SocketError.AddressFamilyNotSupported or SocketError.ProtocolNotSupported;
            (isMissing ? _skipped : _addresses).Add(address);
        }
        bool advertisesBind = _settings.Get(SettingTable.Advertise).Length == 0;
        BindAddress? needed = _skipped.Find(address => !address.IsOptional || _addresses.Count == 0
            || (advertisesBind && address.Host == _settings.AdvertisedHost));
        if (needed is not null)
        {
            string message = $"bind ({_settings.SourceOf(SettingTable.Bind)}): this machine has no address "
                + $"{needed.Host}. Use one of its addresses, or 0.0.0.0.";
            throw new SettingException(message) { IsTransient = true }; // Its interface may not be up yet.
        }
    }

    /// <summary>If the user did not choose the cluster port and it is taken, the node runs without one.</summary>
    private void OpenClusterPort(int port)
    {
        try
        {
            if (_settings.AdvertisedClusterPort(port) == _settings.AdvertisedRespPort)
            {
                throw new SettingException(
                    $"cluster-port: cluster clients would be directed to {_settings.AdvertisedRespPort}, which is the "
                    + "address for ordinary clients. Set --advertise-cluster-port to the external port that maps to "
                    + $"{port}.");
            }
            Open(SettingTable.ClusterPort, port);
            ClusterPort = port;
        }
        catch (SettingException error) when (_settings.Get(SettingTable.ClusterPort) == SettingTypes.AutoPort)
        {
            ClusterPortProblem = error.Message;
        }
    }

    /// <summary>Opens a port on all addresses or on none.</summary>
    private void Open(Setting setting, int port)
    {
        if (_probe.HasHiddenListener(port))
            throw Failure(setting, $"{port}", SocketError.AddressAlreadyInUse);
        var sockets = new List<Socket>();
        foreach (BindAddress address in _addresses)
        {
            try
            {
                sockets.Add(PortProbe.Bind(address, port));
                sockets[^1].Listen(Backlog);
            }
            catch (SocketException error)
            {
                sockets.ForEach(static socket => socket.Dispose());
                string endpoint = _addresses.Count == 1 ? $"{port}" : $"{new HostAndPort(address.Host, port)}";
                bool isInUse = _probe.MeansInUse(error.SocketErrorCode);
                throw Failure(setting, endpoint, isInUse ? SocketError.AddressAlreadyInUse : error.SocketErrorCode);
            }
        }
        _sockets[setting.Name] = sockets;
    }

    private SettingException Failure(Setting setting, string endpoint, SocketError error) =>
        new($"{setting.Name} ({_settings.SourceOf(setting)}): {Explain(setting, endpoint, error)}")
        {
            IsTransient = error != SocketError.AccessDenied,
        };

    private static string Explain(Setting setting, string endpoint, SocketError error) => error switch
    {
        SocketError.AddressAlreadyInUse =>
            $"{endpoint} is in use by another process. Stop that process, or choose another {setting.Option}.",
        SocketError.AccessDenied => $"this user may not listen on {endpoint}. Choose a port above 1023.",
        _ => $"listening on {endpoint} failed: {error}.",
    };
}
