using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;

namespace Torc.Tests.Platform.Sockets;

public sealed class ListeningPortsTests
{
    /// <summary>
    /// If two nodes start at the same time, one gets the ports, and the other reports the first port that is in use.
    /// </summary>
    [Fact]
    public void Ports_stay_reserved_after_the_availability_check()
    {
        SettingValues settings = OnFreePorts();
        using (ListeningPorts.OpenAll(settings))
            Should.Throw<SettingException>(() => ListeningPorts.OpenAll(settings))
                .Message.ShouldContain($"{settings.Get(SettingTable.Port)} is in use by another process");
        ListeningPorts.OpenAll(settings).Dispose();
    }

    [Theory]
    [InlineData("OSX", "0.0.0.0", SocketError.AddressAlreadyInUse)]
    [InlineData("OSX", "::", SocketError.AddressAlreadyInUse)]
    [InlineData("WINDOWS", "0.0.0.0", SocketError.AddressAlreadyInUse)]
    [InlineData("WINDOWS", "0.0.0.0", SocketError.AccessDenied)]
    public void A_node_does_not_take_over_a_listener_on_all_addresses(string system, string wildcard, SocketError error)
    {
        SettingValues settings = OnFreePorts();
        int taken = settings.Get(SettingTable.Port);
        var probe = new PortProbe(OSPlatform.Create(system),
            (address, port) => address.Host == wildcard && port == taken ? error : SocketError.Success);

        probe.IsFree(settings.BindAddresses, taken).ShouldBeFalse();
        probe.IsFree(settings.BindAddresses, taken + 1).ShouldBeTrue();
        Should.Throw<SettingException>(() => ListeningPorts.OpenAll(settings, probe))
            .Message.ShouldContain($"{taken} is in use by another process");
    }

    [Theory]
    [InlineData("WINDOWS", false)]
    [InlineData("OSX", true)]
    [InlineData("LINUX", true)]
    public void Denied_access_means_a_port_in_use_only_on_Windows(string system, bool isFree) =>
        new PortProbe(OSPlatform.Create(system), static (_, _) => SocketError.AccessDenied)
            .IsFree(BindAddress.ParseList("127.0.0.1")!, 6379).ShouldBe(isFree);

    [Fact]
    public void A_cluster_port_in_use_is_an_error_only_if_it_was_set_explicitly()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        int port = ((IPEndPoint)taken.LocalEndpoint).Port;
        // Find the client port whose default cluster port is the occupied port.
        int clientPort = port > 20_000 ? port - 10_000 : port + 10_000;
        if (SettingValues.AutomaticClusterPort(clientPort) != port)
            clientPort = port + 10_000;
        SettingValues.AutomaticClusterPort(clientPort).ShouldBe(port);
        using (ListeningPorts ports = ListeningPorts.OpenAll(OnFreePorts(("port", $"{clientPort}"))))
        {
            ports.ClusterPort.ShouldBe(0);
            ports.ClusterPortProblem.ShouldContain($"{port} is in use by another process");
        }
        Should.Throw<SettingException>(() => ListeningPorts.OpenAll(OnFreePorts(("cluster-port", $"{port}")))).Message.ShouldStartWith("cluster-port");
        Should.Throw<SettingException>(
            () => ListeningPorts.OpenAll(OnFreePorts(("cluster-port", $"{port + 1}"), ("advertise", $"db1:{port + 1}"))))
            .Message.ShouldContain("--advertise-cluster-port");
        using ListeningPorts none = ListeningPorts.OpenAll(OnFreePorts(("cluster-port", "off")));
        (none.ClusterPort, none.ClusterPortProblem).ShouldBe((0, ""));
    }

    [Fact]
    public void Every_port_listens_on_every_address_and_only_optional_addresses_may_be_missing()
    {
        string[] expected = ["127.0.0.1", "127.0.0.2"];
        using var ports = ListeningPorts.OpenAll(OnFreePorts(("bind", "127.0.0.1 -127.0.0.2 -203.0.113.9 127.0.0.1")));

        ports.EventLoopEndPoints(SettingTable.Port, ConnectionLimit.Unlimited).Select(static at => $"{at.Address}").ShouldBe(expected);
        ports.HttpEndPoints().Select(static at => $"{at.Address}").ShouldBe(expected);
        foreach (string bind in new[] { "127.0.0.1 203.0.113.9", "-203.0.113.9" })
            Refusal("bind", bind).ShouldContain("this machine has no address 203.0.113.9");
    }

    [Theory]
    [InlineData("::", "::", true)]
    [InlineData("::*", "::", false)]
    [InlineData("127.0.0.1 * :: ::1", "0.0.0.0 ::", false)]
    public void Wildcards_do_not_overlap_other_addresses(string bind, string expected, bool isDualStack)
    {
        BindAddress[] addresses = [.. BindAddress.WithoutOverlaps(BindAddress.ParseList(bind)!)];

        string.Join(' ', addresses.Select(static address => address.Host)).ShouldBe(expected);
        addresses[^1].IsDualStack.ShouldBe(isDualStack);
    }

    [Fact]
    public void The_Unix_socket_replaces_only_a_stale_socket()
    {
        using var directory = new TemporaryDirectory();
        string path = directory.File("torc.sock"), stale = directory.File("stale.sock");
        using (ListeningPorts.OpenAll(OnFreePorts(("unixsocket", path))))
        {
            Refusal("unixsocket", path).ShouldContain("another process is listening");
            File.Move(path, stale);
        }
        ListeningPorts.OpenAll(OnFreePorts(("unixsocket", stale))).Dispose();
        File.Exists(stale).ShouldBeFalse();

        File.WriteAllText(path, "data");
        Refusal("unixsocket", path).ShouldContain("is not a socket");
        File.ReadAllText(path).ShouldBe("data");
        Refusal("unixsocket", directory.File("missing/torc.sock")).ShouldContain("directory does not exist");
    }

    [Fact]
    public void A_socket_in_use_is_a_transient_error_and_a_wrong_path_is_not()
    {
        using var directory = new TemporaryDirectory();
        using ListeningPorts taken = ListeningPorts.OpenAll(OnFreePorts(("unixsocket", directory.File("torc.sock"))));
        Failure("unixsocket", directory.File("torc.sock")).IsTransient.ShouldBeTrue();
        Failure("unixsocket", directory.File("missing/torc.sock")).IsTransient.ShouldBeFalse();
    }

    private static string Refusal(string name, string value) => Failure(name, value).Message;

    private static SettingException Failure(string name, string value) =>
        Should.Throw<SettingException>(() => ListeningPorts.OpenAll(OnFreePorts((name, value))));

    private static SettingValues OnFreePorts(params (string Name, string Value)[] others)
    {
        string[] names = [SettingTable.Port.Name, SettingTable.PeerPort.Name, SettingTable.HttpPort.Name];
        TcpListener[] free = [.. names.Select(static _ => new TcpListener(IPAddress.Loopback, 0))];
        Array.ForEach(free, static listener => listener.Start());
        Dictionary<string, string> ports = names
            .Zip(free, static (name, listener) => (name, ((IPEndPoint)listener.LocalEndpoint).Port.ToString()))
            .ToDictionary();
        Array.ForEach(free, static listener => listener.Dispose());
        foreach ((string name, string value) in others)
            ports[name] = value;
        return SettingSources.Read(ports, new Dictionary<string, string>(), null);
    }
}
