using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Torc.Node.Cluster.Links;
using Torc.Server.Cli.Client;
using Torc.Server.Cli.Terminal;
using Torc.Server.Hosting;
using Torc.Server.Hosting.Clients;
using Torc.Server.Platform.Data;
using Torc.Server.Platform.Disks;
using Torc.Server.Platform.Logging;
using Torc.Server.Platform.Runtime;
using Torc.Server.Platform.Settings;
using Torc.Server.Platform.Sockets;
using Torc.Server.Platform.Tls;
using Torc.Server.Services.Backups;
using Torc.Server.Services.Healing;
using Torc.Server.Services.Health;
using Torc.Server.Services.Http;
using Torc.Server.Services.Migration;
using Torc.Server.Services.Monitoring;
using Torc.Server.Services.Scaling;
using Torc.Server.Services.Sql;
using Torc.Server.Services.Telemetry;
using Torc.Server.Services.Users;
using Torc.Storage.Disk;

namespace Torc.Server.Cli.Serve;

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
    internal const string StopWithInputOption = "--stop-with-input";

    /// <summary>How long a stopping node may spend finishing the commands that it has already read.</summary>
    private static readonly TimeSpan FinishPatience = TimeSpan.FromSeconds(2);

    /// <summary>The maximum number of concurrent peer connections that have not yet authenticated.</summary>
    private const int UnauthenticatedPeersMax = 256;

    /// <summary>How long a connection to the HTTP port may be idle.</summary>
    private static readonly TimeSpan HttpPatience = TimeSpan.FromSeconds(30);

    internal static async Task<int> Run(SettingValues settings, Func<SettingValues> readAgain, bool stopWithInput)
    {
        DescriptorBudget shares = DescriptorBudget.OfProcess();
        using var provider = new LineLoggerProvider(Console.Error, settings.Get(SettingTable.LogLevel), static () => DateTime.UtcNow);
        using ILoggerFactory loggers = LoggerFactory.Create(logging => Configure(logging, provider));
        ILogger log = loggers.CreateLogger("Torc");
        if (shares.Clients < settings.Get(SettingTable.MaxClients))
            log.FewerClients(settings.Get(SettingTable.MaxClients), shares.Clients, shares.Limit);
        settings = settings.Lowered(shares.Clients);
        var live = new LiveSettings(settings, () => readAgain().Lowered(shares.Clients));
        live.Changed += (_, now) => provider.Least = now.Get(SettingTable.LogLevel);
        using var watch = new SettingsReloader(live, log);
        using var stop = new StopRequest(stopWithInput);
        TlsPolicy firstTls = TlsPolicy.Load(settings);
        using NodeStorage home = NodeStorage.Open(settings);
        using ListeningPorts ports = ListeningPorts.Take(settings);
        log.Starts(BuildInfo.Version,
            home.NodeId == Torc.Core.Maps.NodeInfo.NoId ? "a node without a cluster" : $"node {home.NodeId}",
            Environment.ProcessId, home.Name);
        home.BeginStart();
        watch.TellStart(home);
        if (home.Directory is { } directory && DataDirectory.FindRedisData(directory.Path) is { } redisData)
            log.RedisDataIgnored(redisData);
        foreach (BindAddress skipped in ports.Skipped)
            log.BindAddressSkipped(skipped.Host);
        if (ports.ClusterPortProblem.Length > 0)
            log.NoClusterPort(ports.ClusterPortProblem);
        if (settings.Get(SettingTable.ProcessorPolicy) == ProcessorChoice.Batch && !CpuScheduling.TryWaitForTurns())
            log.NoBatchPolicy();
        if (BuildInfo.LacksProfile)
            log.NoPrecompiledCode();

        var fate = new FatalErrorHandler(log);
        using var tls = new NodeTls(live, firstTls, loggers.CreateLogger("Tls"), fate.Fail);
        var exposure = new Exposure(() => live.Now);
        var clients = new ClientRegistry();
        var listener = new RespListener(clients, () => live.Now.Get(SettingTable.MaxClients), exposure, shares, loggers.CreateLogger("Clients"));
        var http = new HttpConnections(shares.Http, loggers.CreateLogger("Http"));
        var report = new NodeReport(settings, listener, tls, exposure);
        using var survey = new ClusterStatusCollector(tls.MakeHttpHandler());
        using LoopTransport transport = StartEventLoops(settings, fate, log);
        using var host = new NodeHost(live, ports.ClusterPort, home, clients, transport, fate, loggers)
        {
            UnauthenticatedPeersMax = Math.Min(shares.Peers / 2, UnauthenticatedPeersMax),
            Tls = tls
        };
        NodeMonitor monitor = StartMonitoring(host, home, loggers);
        using var users = new UsersHost(host.Parts.Node, live, log);
        using IDisposable? telemetry = NodeTelemetry.Start(
            settings, host.Parts.Node.Metrics, monitor.Work, report.WriteMetrics, loggers.CreateLogger("Telemetry"));
        using BackupHost? backups = BackupHost.Open(host, home.Directory, loggers.CreateLogger("Backups"));
        host.ProcessEnvironment.Backups = backups?.Dispatcher;
        host.ProcessEnvironment.StopRequested = stop.Ask;
        EmbeddedSqlite.Offer();
        var sql = new SqlRunner(live, clients, host.OpenClient);
        host.ProcessEnvironment.Sql = sql;
        host.ProcessEnvironment.Transfers = new TransferRunner(clients, host.OpenClient, SocketChannel.Connect, log);
        exposure.IsOpen = () => host.Parts.Node.Access.IsOpen;
        WebApplication web = MakeWeb(ports, provider, listener, host, sql, new ConnectionLimit(shares.Peers, []), transport, http, report, survey);

        await Serve(web, settings, listener, host, report, monitor, backups, stop, log);

        // The last connection closes on an event loop. Leave that thread, because the disposals that follow wait for
        // the loops to stop.
        await Task.Yield();
        return ExitCode.Done;
    }

    private static LoopTransport StartEventLoops(SettingValues settings, FatalErrorHandler fate, ILogger log)
    {
        int ringBuffers = settings.Get(SettingTable.IoUring) == SwitchChoice.On ? RingQueue.InputBuffers : 0;
        var transport = new LoopTransport(settings.EventLoops, static () => HostClock.Now, ringBuffers, fate.Fail);
        if (ringBuffers > 0 && !transport.UsesRing)
            log.NoRing();
        return transport;
    }

    /// <summary>Sets up the health monitor, the autoscaler's measurements and the check for self-healing.</summary>
    private static NodeMonitor StartMonitoring(NodeHost host, NodeStorage home, ILoggerFactory loggers)
    {
        var monitor = new NodeMonitor(host.Parts.Node, home.DataPath);
        ILogger log = loggers.CreateLogger<NodeHost>();
        var scaling = new ScalingHost(host.Parts.Node, host.Settings, log, host.Stopping);
        host.Parts.Node.Control.Healing.Check = MachineCheck.Of(host.Settings.Now, log, host.Stopping);
        host.Ticked += monitor.Tick;
        host.Housekeeping += () =>
        {
            monitor.Look();
            scaling.Look(host.Totals(), monitor.DiskRoom() is (long free, > 0) ? free : null);
        };
        return monitor;
    }

    private static void WarnOfSecret(SettingValues settings, ILogger log)
    {
        int length = settings.ClusterSecrets.Select(static secret => secret.Length).DefaultIfEmpty().Min();
        if (length is > 0 and < ClusterSecret.LengthAdvised)
            log.ShortClusterSecret(ClusterSecret.LengthAdvised);
    }

    private static async Task Serve(
        WebApplication web, SettingValues settings, RespListener listener, NodeHost host, NodeReport report,
        NodeMonitor monitor, BackupHost? backups, StopRequest stop, ILogger log)
    {
        await using WebApplication untilTheEnd = web;
        await web.StartAsync();
        log.Listens(settings.Get(SettingTable.Bind), settings.Get(SettingTable.Port), settings.Get(SettingTable.PeerPort),
            settings.Get(SettingTable.HttpPort), host.ClusterPort == 0 ? "none" : $"{host.ClusterPort}");
        WarnOfSecret(settings, log);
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
        Task<bool> letGo = host.Drain(FinishPatience);
        await host.Clients.FinishAll(FinishPatience);
        if (!await letGo)
            log.LetGoTimedOut();
        if (backups is not null)
            await backups.Stop();
        await host.StopCleanly();
        log.Stopped();
    }

    /// <summary>Lets the HTTP requests in progress finish before the node is disposed.</summary>
    private static async Task StopListening(WebApplication web)
    {
        using var patience = new CancellationTokenSource(FinishPatience);
        await web.StopAsync(patience.Token);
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
        ClusterStatusCollector survey)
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
            kestrel.Limits.KeepAliveTimeout = HttpPatience;
            kestrel.Limits.RequestHeadersTimeout = HttpPatience;
            foreach (HttpEndPoint endpoint in ports.ForHttp())
            {
                kestrel.Listen(endpoint, options => options
                    .Use(next => connection => http.Serve(connection, next))
                    .Use(next => connection => host.Tls.ServeHttp(connection, next)));
            }
            ListenForClients(kestrel, ports, listener, host, sql, provider);
            foreach (LoopEndPoint endpoint in ports.ForLoops(SettingTable.PeerPort, peers))
                kestrel.Listen(endpoint, options => options.Run(host.Tls.Peers.Before(host.OnPeerConnected)));
        });
        builder.Services.AddSingleton<IConnectionListenerFactory>(transport);
        builder.Services.AddSingleton<IConnectionListenerFactory>(http);
        WebApplication web = builder.Build();
        web.UseRouting();
        web.Use(HttpEndpoints.Guide);
        var gate = new HttpAuthorization(host.Parts.Node.Access, host.Settings, host.PauseBarrier);
        web.Use(gate.WaitAfterPause);
        web.Use(gate.Guard);
        HttpEndpoints.Map(web, report, survey, context => UntaggedKeysView.For(context, host));
        new CommandEndpoints(host, report, survey).Map(web);
        new WatchEndpoint(host, http.PlacesMax / 2).Map(web);
        return web;
    }

    private static void ListenForClients(
        KestrelServerOptions kestrel, ListeningPorts ports, RespListener listener, NodeHost host, SqlRunner sql,
        LineLoggerProvider loggers)
    {
        TlsListener tls = host.Tls.Clients;
        Listen(SettingTable.Port, tls.Before(connection => listener.OnConnected(connection, isOfCluster: false)));
        Listen(SettingTable.ClusterPort, tls.Before(connection => listener.OnConnected(connection, isOfCluster: true)));
        Listen(UnixSocketSettings.File, connection => listener.OnConnected(connection, isOfCluster: false));
        if (ports.Has(SentinelSettings.Port))
        {
            var sentinel = new SentinelPort(
                host.Parts.Node, host.Settings.Now, host.Clients, listener, loggers.CreateLogger("Sentinel"));
            host.Ticked += sentinel.Tick;
            Listen(SentinelSettings.Port, tls.Before(sentinel.Serve));
        }
        if (ports.Has(MemcachedSettings.Port))
        {
            TlsListener memcached = host.Tls.AddListener(MemcachedPort.Tls);
            Listen(MemcachedSettings.Port, memcached.Before(connection => MemcachedPort.Serve(connection, listener)));
        }
        if (ports.Has(SqlSettings.Port))
            Listen(SqlSettings.Port, new PostgresPort(sql, listener, host.Tls, host.PauseBarrier).Serve);

        void Listen(Setting setting, Func<ConnectionContext, Task> serve)
        {
            foreach (LoopEndPoint endpoint in ports.ForLoops(setting, listener.Limit))
                kestrel.Listen(endpoint, options => options.Run(serve));
        }
    }

    /// <summary>Disables ASP.NET Core's signal handling, because <see cref="StopRequest"/> handles signals.</summary>
    private sealed class NoHostLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
