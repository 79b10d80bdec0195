using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Torc.Base;
using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Hosting;
using Torc.Hosting.Clients;
using Torc.Node.Cluster.Links;
using Torc.Platform.Data;
using Torc.Platform.Disks;
using Torc.Platform.Logging;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;
using Torc.Platform.Tls;
using Torc.Services.Backups;
using Torc.Services.Healing;
using Torc.Services.Health;
using Torc.Services.Http;
using Torc.Services.Migration;
using Torc.Services.Monitoring;
using Torc.Services.Scaling;
using Torc.Services.Sql;
using Torc.Services.Telemetry;
using Torc.Services.Users;
using Torc.Storage.Disk;

namespace Torc.Cli.Serve;

/// <summary>
/// The lifecycle of <c>torc serve</c>: validates the configuration before changing anything, listens, recovers the
/// data, serves clients, and shuts down cleanly on a signal. HTTP is served before recovery starts, so that an
/// orchestrator can observe a long recovery.
/// </summary>
internal static class ServerProcess
{
    /// <summary>
    /// A hidden option that stops the node when its standard input closes, which happens when the parent process dies.
    /// </summary>
    internal const string StopOnStdinCloseOption = "--stop-with-input";

    /// <summary>How long a stopping node may spend finishing the commands that it has already read.</summary>
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The maximum number of concurrent peer connections that have not yet authenticated.</summary>
    private const int UnauthenticatedPeersMax = 256;

    /// <summary>How long a connection to the HTTP port may be idle.</summary>
    private static readonly TimeSpan HttpIdleTimeout = TimeSpan.FromSeconds(30);

    internal static async Task<int> Run(SettingValues settings, Func<SettingValues> readAgain, bool stopOnStdinClose)
    {
        DescriptorBudget descriptors = DescriptorBudget.OfProcess();
        using var provider = new LineLoggerProvider(Console.Error, settings.Get(SettingTable.LogLevel), static () => DateTime.UtcNow);
        using ILoggerFactory loggers = LoggerFactory.Create(logging => Configure(logging, provider));
        ILogger log = loggers.CreateLogger("Torc");
        if (descriptors.Clients < settings.Get(SettingTable.MaxClients))
            log.FewerClients(settings.Get(SettingTable.MaxClients), descriptors.Clients, descriptors.Limit);
        settings = settings.WithClientLimit(descriptors.Clients);
        var live = new LiveSettings(settings, () => readAgain().WithClientLimit(descriptors.Clients));
        live.Changed += (_, now) => provider.MinLevel = now.Get(SettingTable.LogLevel);
        using var reloader = new SettingsReloader(live, log);
        using var stop = new StopRequest(stopOnStdinClose);
        TlsPolicy firstTls = TlsPolicy.Load(settings);
        using NodeStorage storage = NodeStorage.Open(settings);
        using ListeningPorts ports = ListeningPorts.OpenAll(settings);
        log.Starts(BuildInfo.Version,
            storage.NodeId == Torc.Core.Maps.NodeInfo.NoId ? "a node without a cluster" : $"node {storage.NodeId}",
            Environment.ProcessId, storage.Name);
        storage.BeginStart(); // persists a new incarnation number for this run
        reloader.LogStartupWarnings(storage);
        if (storage.Directory is { } directory)
            WarnOfDataDirectory(directory.Path, log);
        foreach (BindAddress skipped in ports.SkippedAddresses)
            log.BindAddressSkipped(skipped.Host);
        if (ports.ClusterPortProblem.Length > 0)
            log.NoClusterPort(ports.ClusterPortProblem);
        if (PortableMode.IsOn)
            log.PortableModeIsOn();
        else if (settings.Get(SettingTable.ProcessorPolicy) == CpuPolicyChoice.Batch
            && !CpuScheduling.TrySetBatchPolicy())
            log.NoBatchPolicy();
        if (BuildInfo.RunsWithoutPgo) // the code runs without profile-guided optimization
            log.NoPrecompiledCode();

        var fatalErrors = new FatalErrorHandler(log);
        using var tls = new NodeTls(live, firstTls, loggers.CreateLogger("Tls"), fatalErrors.Fail);
        var exposure = new Exposure(() => live.Current); // detects whether other machines can connect without a password
        var clients = new ClientRegistry();
        var listener = new RespListener(clients, () => live.Current.Get(SettingTable.MaxClients), exposure, descriptors, loggers.CreateLogger("Clients"));
        var http = new HttpConnections(descriptors.Http, loggers.CreateLogger("Http"));
        var report = new NodeReport(settings, listener, tls, exposure);
        using var statusCollector = new ClusterStatusCollector(tls.MakeHttpHandler());
        using LoopTransport transport = StartEventLoops(settings, fatalErrors, log);
        using var host = new NodeHost(live, ports.ClusterPort, storage, clients, transport, fatalErrors, loggers)
        {
            UnauthenticatedPeersMax = Math.Min(descriptors.Peers / 2, UnauthenticatedPeersMax),
            Tls = tls
        };
        NodeMonitor monitor = StartMonitoring(host, storage, loggers);
        using var users = new UsersHost(host.Parts.Node, live, log);
        using IDisposable? telemetry = NodeTelemetry.Start(
            settings, host.Parts.Node.Metrics, monitor.Operations, report.WriteMetrics, loggers.CreateLogger("Telemetry"));
        using BackupHost? backups = OpenBackups(host, storage, loggers.CreateLogger("Backups"));
        host.ProcessEnvironment.StopRequested = stop.Request;
        EmbeddedSqlite.Register();
        var sql = new SqlRunner(live, clients, host.OpenClient);
        host.ProcessEnvironment.Sql = sql;
        host.ProcessEnvironment.Transfers = new TransferRunner(
            clients, host.OpenClient, SocketChannel.Connect, () => host.View.Clock.Correct(HostClock.Now).WallMs, log);
        exposure.IsOpen = () => host.Parts.Node.Access.IsOpen;
        WebApplication web = MakeWeb(ports, provider, listener, host, sql, new ConnectionLimit(descriptors.Peers, []), transport, http, report, statusCollector);

        await Serve(web, settings, listener, host, report, monitor, backups, stop, log);

        // The last connection closes on an event loop. Leave that thread, because the disposals that follow wait for
        // the loops to stop.
        await Task.Yield();
        return ExitCode.Done;
    }

    private static LoopTransport StartEventLoops(SettingValues settings, FatalErrorHandler fatalErrors, ILogger log)
    {
        int ringBuffers = settings.Get(SettingTable.IoUring) == SwitchChoice.On ? RingQueue.InputBuffers : 0;
        var transport = new LoopTransport(settings.EventLoops, static () => HostClock.Now, ringBuffers, fatalErrors.Fail);
        if (ringBuffers > 0 && !transport.UsesIoUring && !PortableMode.IsOn)
            log.NoRing();
        return transport;
    }

    /// <summary>
    /// Sets up the health monitor, the autoscaler's measurements, and the check with which self-healing confirms that a
    /// failed node's machine is permanently lost.
    /// </summary>
    private static NodeMonitor StartMonitoring(NodeHost host, NodeStorage storage, ILoggerFactory loggers)
    {
        var monitor = new NodeMonitor(host.Parts.Node, storage.DataPath);
        ILogger log = loggers.CreateLogger<NodeHost>();
        var scaling = new ScalingHost(host.Parts.Node, host.Settings, log, host.Stopping);
        host.Parts.Node.Control.Healing.MachineCheck = MachineCheck.Of(host.Settings.Current, log, host.Stopping);
        host.Ticked += monitor.Tick;
        host.Housekeeping += () =>
        {
            monitor.Sample(host.Totals());
            scaling.Sample(host.Totals(), monitor.DiskSpace() is (long free, > 0) ? free : null);
        };
        return monitor;
    }

    private static BackupHost? OpenBackups(NodeHost host, NodeStorage storage, ILogger log)
    {
        BackupHost? backups = BackupHost.Open(host, storage.Directory, log);
        host.ProcessEnvironment.Backups = backups?.Dispatcher;
        host.ProcessEnvironment.Saves = backups is null ? new IgnoredSaves(log) : backups.Saves;
        return backups;
    }

    private static void WarnOfDataDirectory(string path, ILogger log)
    {
        if (DataDirectory.FindRedisData(path) is { } redisData)
            log.RedisDataIgnored(redisData);
        if (!PortableMode.IsOn && FileSystem.FormatOf(path) is { } format && !SpaceReserve.IsReliableOn(format))
            log.CopyOnWriteFileSystem(format);
    }

    private static void WarnOfShortSecret(SettingValues settings, ILogger log)
    {
        int length = settings.ClusterSecrets.Select(static secret => secret.Length).DefaultIfEmpty().Min();
        if (length is > 0 and < ClusterSecret.RecommendedLength)
            log.ShortClusterSecret(ClusterSecret.RecommendedLength);
    }

    private static async Task Serve(
        WebApplication web, SettingValues settings, RespListener listener, NodeHost host, NodeReport report,
        NodeMonitor monitor, BackupHost? backups, StopRequest stop, ILogger log)
    {
        await using WebApplication ownedWeb = web;
        await web.StartAsync();
        log.Listens(settings.Get(SettingTable.Bind), settings.Get(SettingTable.Port), settings.Get(SettingTable.PeerPort),
            settings.Get(SettingTable.HttpPort), host.ClusterPort == 0 ? "none" : $"{host.ClusterPort}");
        WarnOfShortSecret(settings, log);
        try
        {
            await Task.Run(() => host.Recover(() => stop.Requested.IsCompleted));
        }
        catch (OperationCanceledException) when (stop.Requested.IsCompleted)
        {
            log.Stopping(await stop.Requested);
            await StopListening(web);
            log.Stopped();
            return;
        }
        catch (Exception error) when (((error as AggregateException)?.InnerExceptions[0] ?? error)
            is (DataDirectoryException or DiskFailedException) and var cause)
        {
            await StopListening(web);
            throw cause;
        }
        foreach (string warning in report.Exposure.Warnings())
            log.Unsafe(warning);
        host.Parts.Node.Shards[0].FeedMonitor.IsEnabled = true;
        host.Start();
        backups?.Start();
        report.Attach(host, monitor, backups);
        listener.Start(host.OpenClient, host.PauseBarrier);
        log.Ready(settings.Get(SettingTable.Port));

        log.Stopping(await stop.Requested);
        listener.Stop();
        Task<bool> drained = host.Drain(DrainTimeout);
        await host.Clients.FinishAll(DrainTimeout);
        if (!await drained)
            log.LetGoTimedOut(); // other nodes still await replies to commands that they forwarded here
        if (backups is not null)
            await backups.Stop();
        await host.StopCleanly();
        log.Stopped();
    }

    /// <summary>Lets the HTTP requests in progress finish before the node is disposed.</summary>
    private static async Task StopListening(WebApplication web)
    {
        using var timeout = new CancellationTokenSource(DrainTimeout);
        await web.StopAsync(timeout.Token);
    }

    private static void Configure(ILoggingBuilder logging, LineLoggerProvider provider)
    {
        logging.AddProvider(provider);
        logging.SetMinimumLevel(LogLevel.Debug);
        logging.AddFilter("Microsoft", LogLevel.Warning);
        logging.AddFilter("Sockets", LogLevel.Warning);
    }

    private static WebApplication MakeWeb(
        ListeningPorts ports, LineLoggerProvider provider, RespListener listener, NodeHost host, SqlRunner sql,
        ConnectionLimit peers, LoopTransport transport, HttpConnections http, NodeReport report,
        ClusterStatusCollector statusCollector)
    {
        // Use an empty builder, so that ASP.NET Core's environment variables and files cannot configure the node.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ApplicationName = "torc" });
        Configure(builder.Logging, provider);
        builder.Services.AddRoutingCore();
        builder.Services.AddSingleton<IHostLifetime, NoHostLifetime>();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            // The URL of a prefix watch can hold a revision, which has up to ten bytes for each partition.
            kestrel.Limits.MaxRequestLineSize = kestrel.Limits.MaxRequestHeadersTotalSize;
            kestrel.Limits.KeepAliveTimeout = HttpIdleTimeout;
            kestrel.Limits.RequestHeadersTimeout = HttpIdleTimeout;
            foreach (HttpEndPoint endpoint in ports.HttpEndPoints())
            {
                kestrel.Listen(endpoint, options => options
                    .Use(next => connection => http.Serve(connection, next))
                    .Use(next => connection => host.Tls.ServeHttp(connection, next)));
            }
            ListenForClients(kestrel, ports, listener, host, sql, provider);
            foreach (LoopEndPoint endpoint in ports.EventLoopEndPoints(SettingTable.PeerPort, peers))
                kestrel.Listen(endpoint, options => options.Run(host.Tls.Peers.Wrap(host.OnPeerConnected)));
        });
        builder.Services.AddSingleton<IConnectionListenerFactory>(transport);
        builder.Services.AddSingleton<IConnectionListenerFactory>(http);
        WebApplication web = builder.Build();
        web.UseRouting();
        web.Use(HttpEndpoints.CheckRoute);
        var gate = new HttpAuthorization(host.Parts.Node.Access, host.Settings, host.PauseBarrier);
        web.Use(gate.WaitAfterPause); // after the process was suspended, requests wait until the node may serve again
        web.Use(gate.Guard);
        // The status lists busy keys that lack a hash tag, and shows their names only to authorized callers.
        HttpEndpoints.Map(web, report, statusCollector, context => UntaggedKeysView.For(context, host));
        new CommandEndpoints(host, report, statusCollector).Map(web);
        new WatchEndpoint(host, http.ConnectionsMax / 2).Map(web);
        return web;
    }

    private static void ListenForClients(
        KestrelServerOptions kestrel, ListeningPorts ports, RespListener listener, NodeHost host, SqlRunner sql,
        LineLoggerProvider loggers)
    {
        TlsListener tls = host.Tls.Clients;
        Listen(SettingTable.Port, tls.Wrap(connection => listener.OnConnected(connection, isClusterClient: false)));
        Listen(SettingTable.ClusterPort, tls.Wrap(connection => listener.OnConnected(connection, isClusterClient: true)));
        Listen(UnixSocketSettings.File, connection => listener.OnConnected(connection, isClusterClient: false));
        Listen(SentinelSettings.ReplicaPort, tls.Wrap(connection => SentinelPort.ServeAsReplica(connection, listener)));
        if (ports.Has(SentinelSettings.Port))
        {
            var sentinel = new SentinelPort(
                host.Parts.Node, host.Settings.Current, host.Clients, listener, loggers.CreateLogger("Sentinel"));
            host.Ticked += sentinel.Tick;
            Listen(SentinelSettings.Port, tls.Wrap(sentinel.Serve));
        }
        if (ports.Has(MemcachedSettings.Port))
        {
            TlsListener memcached = host.Tls.AddListener(MemcachedPort.Tls);
            Listen(MemcachedSettings.Port, memcached.Wrap(connection => MemcachedPort.Serve(connection, listener)));
        }
        if (ports.Has(SqlSettings.Port))
            Listen(SqlSettings.Port, new PostgresPort(sql, listener, host.Tls, host.PauseBarrier).Serve);

        void Listen(Setting setting, Func<ConnectionContext, Task> serve)
        {
            foreach (LoopEndPoint endpoint in ports.EventLoopEndPoints(setting, listener.Limit))
                kestrel.Listen(endpoint, options => options.Run(ServeWithKeepAlive));

            Task ServeWithKeepAlive(ConnectionContext connection)
            {
                TcpKeepAlive.Apply(connection, host.Settings.Current.Get(SettingTable.KeepAliveSeconds));
                return serve(connection);
            }
        }
    }

    /// <summary>Disables ASP.NET Core's signal handling, because <see cref="StopRequest"/> handles signals.</summary>
    private sealed class NoHostLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
