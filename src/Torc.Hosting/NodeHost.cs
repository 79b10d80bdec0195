using System.Diagnostics;
using Microsoft.AspNetCore.Connections;
using Torc.Commands;
using Torc.Commands.Sentinel;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Hosting.Clients;
using Torc.Hosting.Control;
using Torc.Hosting.Peers;
using Torc.Hosting.Shards;
using Torc.Hosting.Turns;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Shards;
using Torc.Platform.Data;
using Torc.Platform.Disks;
using Torc.Platform.Logging;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;
using Torc.Platform.Tls;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Hosting;

/// <summary>
/// A running node: its shards and their threads, its control plane, and its peer and client connections. Call
/// <see cref="Recover"/>, <see cref="Start"/>, <see cref="Drain"/> and <see cref="StopCleanly"/> in that order. A node
/// that was recovered but never started can also be stopped cleanly.
/// </summary>
internal sealed class NodeHost : IDisposable
{
    /// <summary>
    /// A peer's connection is closed when it has been silent for this multiple of the failure detection timeout.
    /// </summary>
    private const int SilenceFactor = 2;

    /// <summary>The smallest memory budget of a shard for rows whose updates are logged as diffs (edits).</summary>
    private const long EditedBytesMin = 1 << 20;

    private readonly LiveSettings _live;
    private readonly SettingValues _settings;
    private readonly NodeStorage _storage;
    private readonly IFatalErrorHandler _fatalErrors;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stopping = new();
    private readonly LoopTransport _transport;
    private readonly ColdReaders _coldReaders; // Threads that read records from disk for the shards.
    private readonly MemoryBrake _brake = new(ResidentMemory.ReadBytes); // Delays work above the memory limit.
    private readonly ClientBudget _clientBudget;
    private readonly HostParts _parts; // The components that the shards, control plane and broker share.
    private readonly ControlHost _control;
    private readonly BrokerHost _broker;
    private readonly IdleMemoryTrimmer _memoryTrimmer = new();
    private readonly NativeHeapTrimmer _nativeHeapTrimmer = new();
    private ShardHost[] _shards = [];
    private WrittenMarkFile? _writtenMarks;
    private SharedCommitter? _sharedCommitter;
    private PeerListener? _peerListener;
    private PeerDialers? _dialers;
    private HostTimer? _timer, _memoryTimer;
    private MemoryGovernor? _governor; // Enforces the memory limit on the stores.
    private HeapGovernor? _heapGovernor; // Divides the .NET heap among the shards.
    private StorageTotals _totals = new() { Shards = [] };
    private long _totalsExpireMicros;
    private long _startedMicros;
    private bool _wasDiskFull, _wasMemoryFull;
    private bool _hasLoggedFixedSettings;

    internal NodeHost(
        LiveSettings live, int clusterPort, NodeStorage storage, ClientRegistry clients, LoopTransport transport,
        IFatalErrorHandler fatalErrors, ILoggerFactory loggers)
    {
        _live = live;
        SettingValues settings = _settings = live.Current;
        ClusterPort = clusterPort;
        _storage = storage;
        _fatalErrors = fatalErrors;
        _log = loggers.CreateLogger<NodeHost>();
        _transport = transport;
        _coldReaders = new ColdReaders(fatalErrors, _brake);
        _clientBudget = new ClientBudget(_brake);
        ProcessEnvironment = new ProcessEnvironment(live, clusterPort, clients, Totals) { Encryption = storage.Encryption };
        Identity identity = storage.Identity;
        // The birth identifies the data directory, and the incarnation identifies this run of the node.
        NodeInfo self = NodeConfiguration.Member(settings, NodeConfiguration.Self(settings, storage.NodeId, identity.Birth), storage.Map);
        var node = new TorcNode(
            new NodeIdentity(self, identity.Incarnation, storage.Map, identity.ShardCount, storage.Vote)
            {
                ClusterPort = settings.AdvertisedClusterPort(clusterPort),
                Sentinel = settings.AdvertisedSentinelPort is > 0 and int port
                    ? new(port, HostClock.Now.WallMs) { ReplicaPort = settings.AdvertisedReplicaPort }
                    : null,
            },
            NodeConfiguration.Formation(settings, storage.Map is null ? null : identity.FirstNodes), NodeConfiguration.Options(settings),
            NodeConfiguration.Limits(settings), ProcessEnvironment, CommandFamilies.CreateTable());
        live.Changed += (_, now) => clients.LimitOutput(now.Get(SettingTable.OutputBufferLimit));
        live.Changed += (_, now) => node.Configure(NodeConfiguration.Options(now), NodeConfiguration.Limits(now));
        ProcessEnvironment.Metrics = node.Metrics;
        PauseBarrier = new PauseBarrier(node.Control.PauseRecovery, _stopping.Token);
        Clients = clients;
        var links = new PeerLinks(OnLinkUp, OnLinkDown)
        {
            QueueOf = node.Control.QueueOf, // the frames that wait for a link that opens on demand
            OnNeeded = peer => _control!.OnLinkNeeded(peer),
        };
        _parts = new HostParts(node, clients, links, new EventSink(_log), new OutboxPool(), fatalErrors);
        var retry = new DiskFullRetry(_log, _stopping.Token);
        _control = new ControlHost(_parts, _log,
            map => retry.Run(() => _storage.SaveMap(map)), vote => retry.Run(() => _storage.SaveVote(vote)));
        _broker = new BrokerHost(_parts, transport.LoopFor(0));
        _parts.PublishKeyEvents = _broker.OnKeyEvents;
        ProcessEnvironment.Control = _control;
        ProcessEnvironment.Links = links;
        ProcessEnvironment.Tls = () => Tls!.Policy;
        ProcessEnvironment.View = () => View;
        ProcessEnvironment.FixedSettings = () => FixedSettings;
    }

    /// <summary>Raised on the timer thread with every tick. Subscribe before <see cref="Start"/>.</summary>
    internal event Action? Ticked;

    /// <summary>Raised on the timer thread once a second. Subscribe before <see cref="Start"/>.</summary>
    internal event Action? Housekeeping;

    /// <summary>The port for Redis Cluster clients, or 0 if there is none.</summary>
    internal int ClusterPort { get; }

    /// <summary>The maximum number of concurrent peer connections that have not yet authenticated.</summary>
    internal required int UnauthenticatedPeersMax { get; init; }

    internal required NodeTls Tls { get; init; }

    internal HostParts Parts => _parts;

    internal LiveSettings Settings => _live;

    internal ProcessEnvironment ProcessEnvironment { get; }

    internal ClientRegistry Clients { get; }

    internal BrokerHost Broker => _broker;

    /// <summary>Canceled when the node closes its peer links during shutdown.</summary>
    internal CancellationToken Stopping => _stopping.Token;

    internal PauseBarrier PauseBarrier { get; } // Makes clients wait after the process was suspended.

    internal IReadOnlyList<ShardHost> Shards => _shards;

    internal ColdReaders ColdReaders => _coldReaders;

    internal ClusterView View => _parts.Node.View;

    /// <summary>True between <see cref="Start"/> and <see cref="StopCleanly"/>.</summary>
    internal bool IsServing { get; private set; }

    /// <summary>The time since <see cref="Start"/>.</summary>
    internal TimeSpan Uptime => TimeSpan.FromMicroseconds(HostClock.MonotonicMicros - _startedMicros);

    /// <summary>Whether shutdown has begun.</summary>
    internal bool IsStopping { get; private set; }

    private MemoryLimits MemoryLimits => new(_live.Current, ProcessLimits.MemoryBytes);

    /// <summary>
    /// Opens the shards' logs, as many in parallel as memory allows. Records that recovery appends are durable when it
    /// returns.
    /// </summary>
    /// <exception cref="OperationCanceledException">A change of the shard count was canceled.</exception>
    internal void Recover(Func<bool> isCanceled)
    {
        if (_storage.Directory is { } directory)
        {
            directory.ReplayJournal();
            long bytes = MemoryLimits.Recovery(shards: 1, _storage.Identity.SegmentBytes).BytesEach;
            StorageOptions options = StorageOptions(0) with { RecoveryBytesMax = bytes };
            ShardCountChange.Run(directory, _settings, options, _parts.Node.PartitionCount, isCanceled, _log);
        }
        int count = _storage.Identity.ShardCount;
        _parts.Node.SetShardCount(count);
        var disks = new IDisk[count];
        for (int shard = 0; shard < count; shard++)
            disks[shard] = _storage.ShardDisk(shard);
        var opened = new (ShardStore Store, RecoveryReport Report)[count];
        (int parallelism, long bytesEach) = MemoryLimits.Recovery(count, _storage.Identity.SegmentBytes);
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = parallelism };
        Parallel.For(0, count, parallel, shard => opened[shard] = OpenStore(shard, disks[shard], bytesEach));
        _storage.Encryption.EraseOutdatedSpareSegments();
        _storage.Encryption.LogStatus(_log);
        ReplaceWrittenMarks([.. opened.Select(static shard => shard.Report)]);
        var hosts = new ShardHost[count];
        for (int shard = 0; shard < count; shard++)
        {
            Shard engine = _parts.Node.OpenShard(shard, opened[shard].Store, opened[shard].Report, disks[shard], StorageOptions(shard));
            hosts[shard] = new ShardHost(engine, disks[shard], StorageOptions(shard), _parts, _coldReaders, _transport.LoopFor(shard));
            hosts[shard].Committer.WrittenMarks = _writtenMarks;
        }
        _shards = hosts;
        _sharedCommitter = TryShareSyncs();
        _parts.Node.ShardLocks = new ShardLocks(hosts);
        _parts.Node.MemoryBrake = _brake.ShouldWait;
        _governor = new MemoryGovernor(
            _parts.Node.Shards, _parts.Node.TransactionMemory, _live, _storage.Identity.SegmentBytes, _brake, _log);
        _governor.Tick();
        _clientBudget.Tick(MemoryLimits.ProcessBytes, HostClock.MonotonicMicros);
        _heapGovernor = new HeapGovernor(_parts.Node.Shards, _log);
        _heapGovernor.Tick();
        foreach (ShardHost host in hosts)
            host.FlushStartupRecords();
    }

    private SharedCommitter? TryShareSyncs() =>
        _shards.Length > 1 && _settings.Get(SettingTable.Durability) == DurabilityChoice.Always
        && _storage.TryCreateJournal() is { } journal
            ? new SharedCommitter(
                [.. _shards.Select(static host => host.Committer)], journal,
                () => _storage.HasSavedLevel(ClusterLevel.SharedSyncs), _fatalErrors)
            : null;

    /// <summary>Adds the previous run's marks to the reports, and starts this run's if it needs them.</summary>
    private void ReplaceWrittenMarks(RecoveryReport[] reports)
    {
        if (_storage.DataPath is not { } directory || WrittenMarkFile.PathFor(directory) is not { } path)
            return;
        foreach ((RecoveryReport report, WrittenMark mark) in reports.Zip(WrittenMarkFile.Read(path, reports.Length)))
            report.WrittenMark = mark;
        if (_settings.Get(SettingTable.Durability) != DurabilityChoice.Always)
            _writtenMarks = WrittenMarkFile.TryCreate(path, _storage.Identity.Incarnation, reports.Length);
    }

    /// <summary>Starts threads and peer links; clients may be served from now on.</summary>
    internal void Start()
    {
        foreach (ShardHost shard in _shards)
            shard.Start();
        _sharedCommitter?.Start();
        _control.Start(_shards);
        _peerListener = new PeerListener(
            _parts.Node, _parts.Links, _control, _broker, _shards, new LinkSecrets(() => _live.Current.ClusterSecrets),
            UnauthenticatedPeersMax, _log, _stopping.Token)
        {
            MemoryBytes = () => MemoryLimits.ProcessBytes,
            Clock = _parts.Clock,
        };
        _parts.Links.Loopback = _peerListener.OnLoopback;
        _dialers = new PeerDialers(_transport, Tls.Outbound, _parts.Links, _peerListener.OnDialed, _log, _stopping.Token);
        _control.Dial(_dialers);
        _timer = new HostTimer("ticks", _parts.Node.Options.TickIntervalMs, Tick, Housekeep, _fatalErrors);
        // The memory governor has its own timer, because a tick waits for each shard, and garbage must be collected
        // precisely when a shard is busy for a long time.
        _memoryTimer = new HostTimer("memory", _parts.Node.Options.TickIntervalMs, _governor!.Tick, slow: null, _fatalErrors);
        _startedMicros = HostClock.MonotonicMicros;
        IsServing = true;
        LogAddressChange();
        LogFixedSettings();
    }

    /// <summary>
    /// Logs if this node's addresses differ from those in the cluster map. The control plane updates the map
    /// automatically.
    /// </summary>
    private void LogAddressChange()
    {
        NodeInfo self = _parts.Node.Identity.Self;
        if (_storage.Map?.NodeOf(self.Id) is not { } mapped || mapped.HasSameAddresses(self))
            return;
        _log.Moved(DescribeAddresses(mapped), DescribeAddresses(self));
        FormationSettings formation = NodeConfiguration.Formation(_settings, _storage.Identity.FirstNodes);
        if (AddressCorrection.HaveAllMoved(_storage.Map, self, formation))
            _log.AllMoved(string.Join(", ", AddressCorrection.ConfiguredPeers(self, formation)));
    }

    private static string DescribeAddresses(NodeInfo node) =>
        $"{node.PeerAddress} (clients {new HostAndPort(node.Host, node.RespPort)}, HTTP {node.HttpPort})";

    /// <summary>
    /// The effective values of the settings that are stored in the cluster map or the data directory.
    /// </summary>
    internal Dictionary<Setting, object> FixedSettings =>
        Hosting.FixedSettings.Effective(_storage.Identity, View.Map, View.Self);

    /// <summary>
    /// Warns about configured values that stored values override. Runs once, as soon as the node is a cluster member.
    /// </summary>
    private void LogFixedSettings()
    {
        if (_hasLoggedFixedSettings || View.Map?.NodeOf(View.Self) is null)
            return;
        _hasLoggedFixedSettings = true;
        foreach (string difference in Hosting.FixedSettings.Differences(_settings, FixedSettings))
            _log.SettingWarning(difference);
    }

    internal ClientConnection OpenClient(ConnectionContext connection, long id, string address, string localAddress, bool isClusterClient)
    {
        Session session = _parts.Node.OpenSession(id, address, localAddress, isClusterClient);
        connection.Features.Get<SentinelService>()?.Attach(session);
        connection.Features.Get<ReplicaRole>()?.Attach(session);
        if (connection.Features.Get<CertificateIdentity>() is { User: { } user })
            session.Login.TryLogInAs(user);
        if (_governor is { IsEnforcing: true })
            session.LimitPipelinedReads();
        OutputLimits limits = _live.Current.Get(SettingTable.OutputBufferLimit);
        return new ClientConnection(connection, session, _shards, _broker, limits, _clientBudget)
        {
            Pause = new PauseCheck(PauseBarrier, connection.Features),
        };
    }

    private void OnLinkUp(ushort peer)
    {
        _control.OnLinkUp(peer);
        _broker.OnLinkUp(peer);
    }

    private void OnLinkDown(ushort peer)
    {
        _control.OnLinkDown(peer);
        _broker.OnLinkDown(peer);
    }

    internal Task OnPeerConnected(ConnectionContext connection)
    {
        if (_peerListener is { } listener)
            return listener.OnAccepted(connection);
        connection.Abort();
        return Task.CompletedTask;
    }

    /// <summary>
    /// Asks the peers to stop forwarding requests to this node, and finishes those already forwarded. Call it before
    /// <see cref="StopCleanly"/>, because a peer that gets no answer can only report an unknown outcome to its client.
    /// </summary>
    /// <returns>False if the timeout expired.</returns>
    internal async Task<bool> Drain(TimeSpan timeout)
    {
        const int pollMs = 10;
        const int quietPolls = 3; // Requests that a peer sent before it learned of the shutdown may still arrive.
        IsStopping = true;
        _control.BeginStopping();
        long deadline = HostClock.MonotonicMicros + (long)timeout.TotalMicroseconds;
        for (int quiet = 0; quiet < quietPolls; quiet = IsDrained() ? quiet + 1 : 0)
        {
            if (HostClock.MonotonicMicros >= deadline)
                return false;
            await Task.Delay(pollMs);
        }
        foreach (ShardHost shard in _shards)
            await shard.WhenFlushed(pollMs, deadline);
        await Task.Delay(pollMs); // Allow time to send the replies that were waiting for the log.
        return true;
    }

    private bool IsDrained() => _parts.Node.Control.PeersKnowOfStop && _shards.Sum(static shard => shard.ForwardedInProgress) == 0;

    /// <summary>Closes the peer links, and syncs every log with a clean-shutdown marker.</summary>
    internal async Task StopCleanly()
    {
        IsServing = false;
        await _stopping.CancelAsync();
        _parts.Links.EndAll("this node is shutting down");
        if (_dialers is not null)
            await _dialers.WhenStopped();

        // The last link closes on an event loop. Leave that thread, because the following code waits for the disk.
        await Task.Yield();
        _timer?.Dispose();
        _timer = null;
        _sharedCommitter?.Dispose();
        foreach (ShardHost shard in _shards)
            shard.StopCleanly();
        _writtenMarks?.Delete();
        if (_sharedCommitter is not null && !_shards.Any(static shard => shard.Store.HasUnsyncedFiles))
            _storage.Directory!.DeleteJournal();
    }

    /// <summary>Whether a shard refused writes for lack of memory at the last check, a second or two ago.</summary>
    internal bool WasMemoryFull => Volatile.Read(ref _wasMemoryFull);

    /// <summary>
    /// Returns the storage statistics. They are cached for a second, because gathering them takes each shard's lock.
    /// </summary>
    internal StorageTotals Totals()
    {
        const long freshMicros = 1_000_000;
        long now = HostClock.MonotonicMicros;
        if (_shards.Length > 0 && now >= Interlocked.Read(ref _totalsExpireMicros))
        {
            Volatile.Write(ref _totals, StorageTotals.Gather(_shards, _parts.Node.PartitionCount));
            Interlocked.Exchange(ref _totalsExpireMicros, now + freshMicros);
        }
        return Volatile.Read(ref _totals);
    }

    public void Dispose()
    {
        _timer?.Dispose();
        _memoryTimer?.Dispose();
        _coldReaders.Dispose();
        _parts.Alarms.Dispose(); // the timers that wake shards between ticks
        _sharedCommitter?.Dispose();
        foreach (ShardHost shard in _shards)
            shard.Dispose();
        _writtenMarks?.Dispose();
        _stopping.Dispose();
    }

    private StorageOptions StorageOptions(int shard) =>
        NodeConfiguration.Storage(_settings, _storage.Identity.SegmentBytes, shard, _storage.Identity.ShardCount) with
        {
            SupportsEditRecords = (_storage.Map?.Level ?? _settings.Get(SettingTable.LevelMax)) >= ClusterLevel.Collections,
            EditedBytesMax = Math.Clamp(
                MemoryLimits.EditedRowBytes / _storage.Identity.ShardCount, EditedBytesMin,
                new StorageOptions().EditedBytesMax),
        };

    private (ShardStore Store, RecoveryReport Report) OpenStore(int shard, IDisk disk, long recoveryBytesMax)
    {
        long began = Stopwatch.GetTimestamp();
        StorageOptions options = StorageOptions(shard) with
        {
            RecoveryBytesMax = recoveryBytesMax,
            HasOnlyReplica = _parts.Node.Identity.HasOnlyReplica,
        };
        OpenOutcome outcome =
            ShardStore.Open(disk, options, HostClock.Now, out ShardStore? store, out RecoveryReport report);
        if (outcome != OpenOutcome.Opened)
            throw new DataDirectoryException($"shard {shard} in {_storage.Name}: {report.Refusal} Nothing was changed. {AdviceFor(outcome)}");
        _log.ShardOpened(shard, (long)Stopwatch.GetElapsedTime(began).TotalMilliseconds, report.Records, report.LogBytes, report.Segments);
        foreach (Damage damage in report.Damages)
            _log.Damaged($"shard {shard}, {damage.File}", damage.Offset, damage.Description);
        return (store!, report);
    }

    private static string AdviceFor(OpenOutcome outcome) => outcome == OpenOutcome.Unreadable
        ? "Restart the node. If that does not help, start it with an empty --data directory, on another disk if this "
            + "one has failed, and it will fetch its data from the other replicas. If there are none, keep this "
            + "directory and restore a backup."
        : "Use another --data directory, or the Torc version that created this one.";

    private void ReserveDiskSpace()
    {
        try
        {
            _storage.ReserveDiskSpace();
        }
        catch (DiskFailedException error)
        {
            _fatalErrors.Fail(error);
        }
    }

    private void Tick()
    {
        _clientBudget.Tick(MemoryLimits.ProcessBytes, HostClock.MonotonicMicros);
        _parts.Node.ReplyMemoryBytes = _governor!.IsEnforcing ? MemoryLimits.ReplyBytes : long.MaxValue;
        _heapGovernor!.Tick();
        foreach (ShardHost shard in _shards)
            shard.Tick();
        _control.Tick();
        _broker.Tick();
        Ticked?.Invoke();
        if (PauseBarrier.IsOpen && _parts.Node.Pause.ShouldResume(HostClock.Now))
            Clients.EndPause();
    }

    private void LogCapacityChanges(StorageTotals totals)
    {
        if (totals.IsDiskFull && !_wasDiskFull)
            _log.DiskFull();
        if (!totals.IsDiskFull && _wasDiskFull)
            _log.DiskRoom();
        if (totals.IsMemoryFull && !_wasMemoryFull)
            _log.MemoryFull(totals.Sum(static shard => shard.MemoryBytesMax) >> 20);
        if (!totals.IsMemoryFull && _wasMemoryFull)
            _log.MemoryRoom();
        _wasDiskFull = totals.IsDiskFull;
        _wasMemoryFull = totals.IsMemoryFull;
    }

    private void Housekeep()
    {
        long now = HostClock.MonotonicMicros;
        // The trimmer uses the allocation total and the count of throttled pipelines to judge the node's activity.
        _memoryTrimmer.Tick(GC.GetTotalAllocatedBytes(), _parts.Node.Pipelines.Waits);
        _nativeHeapTrimmer.Tick(now);
        Clients.EndOverdue(now, _live.Current.Get(SettingTable.Timeout), _live.Current.Get(SettingTable.OutputStallSeconds));
        Clients.DivideOutput(_governor!.IsEnforcing ? _clientBudget.SharedOutputBytes : long.MaxValue);
        ProcessEnvironment.Sample();
        Housekeeping?.Invoke();
        ControlPlane control = _parts.Node.Control;
        _parts.Links.EndSilent(now, SilenceFactor * control.LinkSilenceMs, control.SilenceExpectedUntilMicros);
        LogCapacityChanges(Totals());
        _storage.Encryption.LogStatus(_log);
        LogFixedSettings();
        if (!_storage.HasReservedDiskSpace)
            ThreadPool.UnsafeQueueUserWorkItem(static host => host.ReserveDiskSpace(), this, preferLocal: false);
    }
}
