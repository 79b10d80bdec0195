// Connects to a host by name, also when a name server or one of the host's addresses is silent.
//
// The lookup has no deadline here, because the resolver has its own: it waits five seconds for a silent name server
// before it asks the next. Once a name has been resolved, an attempt waits only briefly for a new answer, and then uses
// the previous one. The lookup continues, and its answer serves the next attempt.
//
// Each address has its own deadline, and the address that last accepted a connection is tried first.

using System.Net;
using System.Net.Sockets;

namespace Torc.Platform.Sockets;

/// <summary>Opens TCP connections, and throws <see cref="SocketException"/> on failure. Thread-safe.</summary>
/// <param name="lookUp">Returns the addresses of a host name.</param>
internal sealed class HostDialer(Func<string, Task<IPAddress[]>> lookUp)
{
    internal static readonly TimeSpan AddressTimeout = TimeSpan.FromSeconds(2);

    private const int HostsMax = 4_096;
    private static readonly TimeSpan NewAnswerWait = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<string, KnownHost> _hosts = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Uses the system's resolver. HTTP requests and peer links share its cached addresses.</summary>
    internal static HostDialer Shared { get; } = new(Dns.GetHostAddressesAsync);

    /// <summary>Connects a socket that an event loop will own.</summary>
    internal Task<Socket> ConnectSocket(string host, int port, CancellationToken cancelled) =>
        Connect(host, port, Connector.Connect, AddressTimeout, cancelled);

    /// <summary>Connects a stream for an HTTP client. Only the caller limits the wait for the last address.</summary>
    internal async Task<Stream> ConnectStream(string host, int port, CancellationToken cancelled) =>
        new NetworkStream(await Connect(host, port, Open, Timeout.InfiniteTimeSpan, cancelled), ownsSocket: true);

    private static async Task<Socket> Open(IPEndPoint endpoint, CancellationToken cancelled)
    {
        var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(endpoint, cancelled);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private async Task<Socket> Connect(
        string host, int port, Func<IPEndPoint, CancellationToken, Task<Socket>> open, TimeSpan lastAddressTimeout,
        CancellationToken cancelled)
    {
        KnownHost? known = IPAddress.TryParse(host, out IPAddress? numeric) ? null : Find(host);
        IPAddress[] addresses = known is null ? [numeric!] : await known.Resolve(cancelled);
        SocketException failure = new((int)SocketError.NoData, $"{host} has no address");
        for (int i = 0; i < addresses.Length; i++)
        {
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
            attempt.CancelAfter(i == addresses.Length - 1 ? lastAddressTimeout : AddressTimeout);
            try
            {
                Socket socket = await open(new IPEndPoint(addresses[i], port), attempt.Token);
                known?.Preferred = addresses[i];
                return socket;
            }
            catch (SocketException error)
            {
                failure = error;
            }
            catch (OperationCanceledException) when (!cancelled.IsCancellationRequested)
            {
                failure = new SocketException((int)SocketError.TimedOut, "the connection attempt timed out");
            }
        }
        throw failure;
    }

    private KnownHost Find(string host)
    {
        lock (_hosts)
        {
            if (_hosts.TryGetValue(host, out KnownHost? known))
                return known;
            if (_hosts.Count == HostsMax)
                _hosts.Clear();
            return _hosts[host] = new KnownHost(host, lookUp);
        }
    }

    private sealed class KnownHost(string name, Func<string, Task<IPAddress[]>> lookUp)
    {
        private readonly Lock _gate = new();
        private volatile IPAddress[] _addresses = [];
        private Task<string?>? _lookup;

        internal IPAddress? Preferred { get; set; }

        /// <summary>Returns the addresses in the order in which to try them.</summary>
        internal async Task<IPAddress[]> Resolve(CancellationToken cancelled)
        {
            Task<string?> lookup;
            lock (_gate)
                lookup = _lookup is { IsCompleted: false } ? _lookup : _lookup = Refresh();
            if (_addresses.Length > 0)
                await Task.WhenAny(lookup, Task.Delay(NewAnswerWait, cancelled));
            IPAddress[] addresses = _addresses;
            if (addresses.Length == 0)
            {
                if (await lookup.WaitAsync(cancelled) is { } problem)
                    throw new SocketException((int)SocketError.HostNotFound, $"cannot resolve {name}: {problem}");
                addresses = _addresses;
            }
            IPAddress? preferred = Preferred;
            return [.. addresses.OrderBy(address => !address.Equals(preferred))];
        }

        /// <summary>Returns the reason if the lookup fails.</summary>
        private async Task<string?> Refresh()
        {
            try
            {
                _addresses = await lookUp(name);
                return null;
            }
            catch (Exception error) when (error is SocketException or ArgumentException)
            {
                // The address of a name that no longer exists may belong to another machine by now.
                if (error is not SocketException { SocketErrorCode: SocketError.TryAgain or SocketError.NoRecovery })
                    _addresses = [];
                return error.Message;
            }
        }
    }
}
