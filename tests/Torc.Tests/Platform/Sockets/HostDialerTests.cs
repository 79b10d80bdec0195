using System.Net;
using System.Net.Sockets;
using Torc.Platform.Sockets;

namespace Torc.Tests.Platform.Sockets;

/// <summary>Uses a fake DNS resolver, and connects only to loopback addresses.</summary>
public sealed class HostDialerTests : IDisposable
{
    private const string Host = "peer.invalid";
    private static readonly IPAddress Working = IPAddress.Loopback;
    private static readonly IPAddress Other = IPAddress.Parse("127.0.0.2");

    private readonly CancellationTokenSource _limit = new(TimeSpan.FromSeconds(30));
    private readonly List<Socket> _sockets = [];
    private readonly HostDialer _dialer;
    private readonly int _port;
    private Func<Task<IPAddress[]>> _lookUp = static () => Task.FromResult<IPAddress[]>([Working]);
    private int _lookups;

    public HostDialerTests()
    {
        _port = ((IPEndPoint)Listen(Working, backlog: 16).LocalEndPoint!).Port;
        _dialer = new HostDialer(_ =>
        {
            Interlocked.Increment(ref _lookups);
            return _lookUp();
        });
    }

    [Fact]
    public async Task A_lookup_may_take_longer_than_a_connection_attempt()
    {
        _lookUp = static async () =>
        {
            await Task.Delay(HostDialer.AddressTimeout * 1.25);
            return [Working];
        };

        (await Connect()).ShouldBe(Working);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_next_address_is_tried_if_one_drops_packets(bool asStream)
    {
        // Linux ignores connection attempts while a listener's queue is full.
        Listen(Other, backlog: 0);
        _sockets.Add(await Connector.Connect(new IPEndPoint(Other, _port), _limit.Token));
        _lookUp = static () => Task.FromResult<IPAddress[]>([Other, Working]);

        (await Connect(asStream)).ShouldBe(Working);
    }

    [Fact]
    public async Task The_last_working_address_is_tried_first_while_DNS_still_returns_it()
    {
        _lookUp = static () => Task.FromResult<IPAddress[]>([Other, Working]);
        (await Connect()).ShouldBe(Working);
        Listen(Other, backlog: 16);

        (await Connect()).ShouldBe(Working);

        _lookUp = static () => Task.FromResult<IPAddress[]>([Other]);
        (await Connect()).ShouldBe(Other);
    }

    [Fact]
    public async Task Cached_addresses_are_used_until_a_slow_lookup_ends()
    {
        await Connect();
        Listen(Other, backlog: 16);
        var slow = new TaskCompletionSource<IPAddress[]>();
        _lookUp = () => slow.Task;

        (await Connect()).ShouldBe(Working);
        (await Connect(asStream: true)).ShouldBe(Working);
        _lookups.ShouldBe(2, "attempts share a lookup, because each lookup blocks a thread");

        _lookUp = static () => new TaskCompletionSource<IPAddress[]>().Task;
        slow.SetResult([Other]);
        (await Connect()).ShouldBe(Other);
    }

    [Fact]
    public async Task Cached_addresses_survive_a_DNS_failure_but_not_a_deleted_name()
    {
        await Connect();

        _lookUp = static () => throw new SocketException((int)SocketError.TryAgain);
        (await Connect()).ShouldBe(Working);

        _lookUp = static () => throw new SocketException((int)SocketError.HostNotFound);
        (await Should.ThrowAsync<SocketException>(() => Connect())).Message.ShouldStartWith($"cannot resolve {Host}");
    }

    [Fact]
    public async Task A_numeric_address_needs_no_lookup()
    {
        using Socket socket = await _dialer.ConnectSocket($"{Working}", _port, _limit.Token);

        _lookups.ShouldBe(0);
    }

    public void Dispose()
    {
        _sockets.ForEach(static socket => socket.Dispose());
        _limit.Dispose();
    }

    private Socket Listen(IPAddress address, int backlog)
    {
        var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _sockets.Add(listener);
        listener.Bind(new IPEndPoint(address, _port));
        listener.Listen(backlog);
        return listener;
    }

    private async Task<IPAddress> Connect(bool asStream = false)
    {
        using Socket socket = asStream
            ? ((NetworkStream)await _dialer.ConnectStream(Host, _port, _limit.Token)).Socket
            : await _dialer.ConnectSocket(Host, _port, _limit.Token);
        using var copy = new Socket(new SafeSocketHandle(socket.Handle, ownsHandle: false));
        return ((IPEndPoint)copy.RemoteEndPoint!).Address.MapToIPv4();
    }
}
