using Microsoft.AspNetCore.Connections;
using Torc.Server.Http;
using Torc.Server.Metrics;
using Torc.Server.Settings;

namespace Torc.Server.Tls;

/// <summary>A node's TLS as a whole: a door for each kind of port, the links that it opens, and what it tells of them.</summary>
internal sealed class NodeTls : IDisposable
{
    private static readonly TimeSpan LookPause = TimeSpan.FromSeconds(1);
    private readonly TlsKeeper _keeper;
    private readonly ILogger _log;
    private readonly TlsDoor _http;
    private readonly PeriodicTimer _looks = new(LookPause);
    private volatile TlsDoor[] _doors = [];

    /// <param name="live">The node's settings.</param>
    /// <param name="first">Made of them as they are.</param>
    /// <param name="log">The node's.</param>
    /// <param name="fail">Is told of a bug.</param>
    internal NodeTls(LiveSettings live, TlsPolicy first, ILogger log, Action<Exception> fail)
    {
        _log = log;
        _keeper = new TlsKeeper(live, first, log);
        Clients = AddDoor(TlsPort.Clients);
        Peers = AddDoor(TlsPort.Peers);
        _http = AddDoor(TlsPort.Http);
        Dialling = new PeerTls(() => Now, Peers.Open, log);
        _ = Watch(fail);
    }

    internal TlsPolicy Now => _keeper.Now;

    internal TlsDoor Clients { get; }

    internal TlsDoor Peers { get; }

    internal PeerTls Dialling { get; }

    internal IEnumerable<string> Warnings => _keeper.Warnings(DateTime.UtcNow);

    /// <summary>For a port with a protocol of its own, before the node listens.</summary>
    internal TlsDoor AddDoor(TlsPort port)
    {
        var door = new TlsDoor(port, () => Now, _log);
        _doors = [.. _doors, door];
        return door;
    }

    /// <summary>HTTP leaves it to the transport to end its output, and TLS has a notice to send then.</summary>
    internal Task ServeHttp(ConnectionContext connection, ConnectionDelegate serve) => _http.Serve(connection, async taken =>
    {
        await serve(taken);
        if (taken.Transport is TlsPipe pipe)
            await pipe.Output.CompleteAsync();
    });

    /// <summary>For questions to the HTTP ports of other nodes, which are taken to be set as this one's is, or one step from that.</summary>
    internal SocketsHttpHandler MakeHttpHandler() => TlsDialling.Handler(() =>
    {
        TlsPolicy policy = Now;
        TlsMode mode = policy.ModeOf(TlsSettings.Http);
        return (mode == TlsMode.Off ? null : policy.Dialling, mode == TlsMode.Optional);
    });

    /// <summary>Null while no port takes TLS.</summary>
    internal TlsStatus? Status()
    {
        TlsPolicy policy = Now;
        if (policy.Own?.TargetCertificate is not { } own)
            return null;
        return new TlsStatus(
            Shown(TlsSettings.Clients), Shown(TlsSettings.Peers), Shown(TlsSettings.Http), CertificateFacts.Name(own, ofIssuer: true).Trim('\''), CertificateFacts.End(own),
            _doors.Where(static door => door.Port.Mode == TlsSettings.Clients).Sum(static door => door.Open.Plain), Peers.Open.Plain);

        string Shown(Setting<TlsMode> port) => port.Show(policy.ModeOf(port));
    }

    internal void WriteMetrics(PrometheusWriter to)
    {
        TlsPolicy policy = Now;
        if (policy.Own is not { } own)
            return;
        to.Family("torc_tls_expiry_timestamp_seconds", MetricType.Gauge, "When the node's certificate expires, and the first of the authorities that it believes.");
        to.Sample(Seconds(own.IntermediateCertificates.Append(own.TargetCertificate).Min(CertificateFacts.End)), ("certificate", "node"));
        if (policy.Authorities is { } authorities)
            to.Sample(Seconds(authorities.Min(CertificateFacts.End)), ("certificate", "authority"));
        to.Single("torc_tls_files_bad", MetricType.Gauge, "1 while the files of TLS cannot be used, and those that were read before stay in use.", _keeper.HasBadFiles ? 1 : 0);
        to.Family("torc_tls_connections", MetricType.Gauge, "Open connections, with TLS and plain.");
        foreach (TlsDoor door in _doors)
            to.Sample(door.Open.Tls, ("port", Label(door)), ("transport", "tls")).Sample(door.Open.Plain, ("port", Label(door)), ("transport", "plain"));
        to.Family("torc_tls_refused_total", MetricType.Counter, "Connections that were not taken: plain where TLS is required, a handshake that failed, a certificate that does not hold.");
        foreach (TlsDoor door in _doors)
            to.Sample(door.Refused, ("port", Label(door)));

        static string Label(TlsDoor door) => door.Port.Name.ToLowerInvariant();

        static double Seconds(DateTime utc) => (utc - DateTime.UnixEpoch).TotalSeconds;
    }

    public void Dispose() => _looks.Dispose();

    private async Task Watch(Action<Exception> fail)
    {
        try
        {
            do
            {
                _keeper.Look(DateTime.UtcNow);
                if (Now.ModeOf(TlsSettings.Peers) == TlsMode.Required)
                    Peers.Open.EndPlain("the link is plain, and TLS is required now");
            }
            while (await _looks.WaitForNextTickAsync());
        }
        catch (Exception error)
        {
            fail(error);
        }
    }
}
