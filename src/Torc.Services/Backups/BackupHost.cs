using Torc.Core.Maps;
using Torc.Hosting;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Platform.Data;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Services.Backups.Scheduling;
using Torc.Services.Backups.Uploads;

namespace Torc.Services.Backups;

/// <summary>
/// Runs the backups of a node that has a backup destination. Once the node is a cluster member, one thread-pool task
/// polls the catalog and drives the <see cref="BackupScheduler"/>. Another drives the <see cref="BackupWorker"/>, whose
/// uploads can take hours.
/// </summary>
/// <remarks>
/// Besides backups, a node can keep an archive: a base snapshot followed by continuous uploads of its logs.
/// </remarks>
internal sealed class BackupHost : ISaveHost, IDisposable
{
    private const string FolderName = "backup";
    private const int PollMsMax = 1_000, StepsPerPoll = 4, StallMs = 60_000;

    /// <summary>A backup is overdue after two schedule intervals plus this grace period.</summary>
    private const long OverdueMs = 600_000;

    /// <summary>
    /// A node counts as busy above this many commands per second, or this many input bytes per second from clients and
    /// peers.
    /// </summary>
    private const double BusyCommands = 500, BusyBytes = 256 << 10;

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(10);

    private readonly NodeHost _host;
    private readonly DataDirectory _directory;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stopping = new();
    private readonly RetainedSegments _retained;
    private readonly BackupProblems _problems;
    private readonly ArchiveGapDetector _gapDetector = new();
    private readonly long _startedMs = HostClock.Now.WallMs;

    /// <summary>Created on first use, because the name of the cluster's folder is known only to a member.</summary>
    private readonly Lazy<BackupCatalogReader> _reader;

    private volatile BackupWorker? _worker;
    private Task _running = Task.CompletedTask;
    private long _polledMicros = HostClock.MonotonicMicros; // when the scheduler last completed a step

    private BackupHost(NodeHost host, DataDirectory directory, ILogger log)
    {
        (_host, _directory, _log) = (host, directory, log);
        Destination = BackupDestination.Open(host.Settings.Current, RetryPolicy.ForNode);
        _problems = new BackupProblems(log, _stopping.Token);
        _reader = new Lazy<BackupCatalogReader>(() => new BackupCatalogReader(
            new BackupFolder(Destination, BackupFolder.NameOf(View.Map!.ClusterId), _stopping.Token)));
        // The number of shards may still change before the logs are opened.
        string[] shardPaths = [.. Enumerable.Range(0, SettingTable.ShardsMax).Select(directory.ShardPath)];
        _retained = new RetainedSegments(shardPaths, FolderIn(directory), directory.Identity.SegmentBytes,
            usedBytes => Math.Min(host.Settings.Current.Get(BackupSettings.RetainedBytesMax), (directory.FreeBytes + usedBytes) / 2));
        directory.BeforeSegmentRemoval = _retained.BeforeRemoval;
        Throttle = new BackupThrottle(() => host.Settings.Current.Get(BackupSettings.BytesPerSecondMax), IsBusy);
        Dispatcher = new BackupDispatcher(this, directory.Encryption.Keys, log);
        Saves = new SaveRunner(this, log);
    }

    internal IBackupDestination Destination { get; }

    internal BackupThrottle Throttle { get; }

    internal BackupDispatcher Dispatcher { get; }

    internal SaveRunner Saves { get; }

    /// <summary>The catalog reader, or null while the node is not a cluster member.</summary>
    internal BackupCatalogReader? Catalog => Self is null ? null : _reader.Value;

    /// <summary>Like <see cref="Catalog"/>, but throws an error for the client.</summary>
    internal BackupCatalogReader MemberCatalog =>
        Catalog ?? throw new BackupException("this node is not currently a member of a cluster");

    internal ClusterView View => _host.View;

    public BackupCatalog KnownCatalog => (_reader.IsValueCreated ? _reader.Value.Current : null) ?? BackupCatalog.Empty;

    public long WallMs => HostClock.Now.WallMs;

    /// <summary>The current backup status. Reading it is thread-safe and does not block.</summary>
    internal BackupState State
    {
        get
        {
            BackupCatalog catalog = KnownCatalog;
            long lastGoodMs = catalog.LastGood?.AskedMs ?? 0;
            bool isOverdue = catalog.Policy.EveryMs > 0 && HostClock.Now.WallMs - (lastGoodMs > 0 ? lastGoodMs : _startedMs) > (2 * catalog.Policy.EveryMs) + OverdueMs;
            string problem = _problems.MostSevere ?? StallProblem ?? (catalog.Problem.Length > 0 ? catalog.Problem
                : catalog.Backups is [.., Manifest last] && !catalog.IsGood(last) ? DescribeFailure(last)
                : catalog.DamageFoundMs > lastGoodMs
                    ? "a backup is damaged, and the latest backup may share its files; take a new one"
                : catalog.FirstInFuture(HostClock.Now.WallMs) is { } ahead
                    ? $"backup {ahead.Id} is dated in the future, so no backup is scheduled until then; correct the "
                    + "clocks and remove it"
                : isOverdue && catalog.Requests.Count == 0 ? "the scheduled backup is overdue" : _gapDetector.Problem);
            return new BackupState(
                catalog.Policy, catalog.Requests is [BackupRequest request, ..] ? request.Id : "", lastGoodMs,
                _worker?.Snapshots.Archive is { LastBaseMs: > 0 } archive ? archive.UploadedUntilMs : 0, isOverdue, problem)
            {
                RetainedBytes = _retained.Bytes,
                SentBytes = _worker?.Snapshots.Uploader.SentBytes ?? 0,
                ArchiveGaps = _problems.Gaps,
                Failures = _problems.Failures,
            };
        }
    }

    /// <summary>
    /// Describes a stalled archive, or is null. A hanging or slow destination causes no error, so it has to be detected
    /// separately.
    /// </summary>
    private string? StallProblem => _worker?.Snapshots.Archive is not { LastBaseMs: > 0 } archive ? null
        : _retained.HasLostSegments ? BackupProblems.DescribeGap(archive.UploadedUntilMs)
        : archive.MsSinceUpload > StallMs + _host.Settings.Current.Get(BackupSettings.ArchiveIntervalMs)
            ? $"the archive is behind: it ends at {TimeFormat.Timestamp(archive.UploadedUntilMs)}"
        : null;

    /// <summary>
    /// This node's entry in the cluster map, or null if it is not a member with its current data directory.
    /// <c>Birth</c> is the random ID of a data directory.
    /// </summary>
    private NodeInfo? Self => View is { Membership: MembershipState.Member } view
        && view.Map?.NodeOf(view.Self) is { } self && self.Birth == _directory.Identity.Birth ? self : null;

    /// <summary>
    /// Whether the causal clock, the Lamport clock by which backups cut the logs, is usable. It is not persisted, and
    /// may have been ahead of the wall clock before a restart. It recovers with the first message from a peer, or when
    /// its maximum lead has elapsed.
    /// </summary>
    private bool HasCausalTime => _host.Uptime.TotalMilliseconds > _host.Parts.Clock.LeadMsMax
        || View.Peers.Length == 1 || View.Peers.Any(peer => peer.IsUp && peer.Node.Id != View.Self);

    private int PollMs => Math.Min(PollMsMax, _host.Settings.Current.Get(BackupSettings.ArchiveIntervalMs));

    /// <summary>
    /// Returns null if the node has no data directory or no backup destination. Call it before the logs are opened.
    /// </summary>
    internal static BackupHost? Open(NodeHost host, DataDirectory? directory, ILogger log)
    {
        if (directory is null)
            return null;
        RetainedSegments.RemoveAll(FolderIn(directory));
        return host.Settings.Current.Get(BackupSettings.Destination).Length == 0 ? null : new BackupHost(host, directory, log);
    }

    internal void Start() => _running = Task.Run(Run);

    /// <summary>
    /// Stops the background tasks, and abandons them if the destination does not respond in time. Call it after the
    /// node has stopped serving clients, and before the logs are closed.
    /// </summary>
    internal async Task Stop()
    {
        await _stopping.CancelAsync();
        await Task.WhenAny(_running, Task.Delay(StopTimeout));
    }

    public Task<BackupCatalog> ReadCatalog() => MemberCatalog.Read();

    public void CheckPolling()
    {
        _ = MemberCatalog;
        if (HostClock.MonotonicMicros - Volatile.Read(ref _polledMicros) > BackupDispatcher.TimeoutMs * 1_000L)
            throw new BackupException(
                $"{_problems.MostSevere ?? $"{Destination.Address} does not respond"}; a backup that has started "
                + "continues when the destination works again");
    }

    /// <summary>Requests a backup on behalf of a client.</summary>
    public Task<BackupRequest> RequestBackup(BackupCatalog catalog) => View.ClockIsTrusted
        ? MemberCatalog.RequestBackup(catalog, HostClock.Now.WallMs, isScheduled: false)
        : throw new BackupException(
            "this node's clock differs too much from the other nodes', so the backup would get a wrong date; "
            + "use another node");

    /// <summary>Sleeps for a fraction of the polling interval, and returns false if the node is stopping.</summary>
    public Task<bool> PauseForStep() => Pause(PollMs / StepsPerPoll);

    public void Dispose()
    {
        if (!_running.IsCompleted)
            return;
        _worker?.Dispose();
        if (_reader.IsValueCreated)
            _reader.Value.Dispose();
        Destination.Dispose();
        _stopping.Dispose();
    }

    private static string FolderIn(DataDirectory directory) => Path.Combine(directory.Path, FolderName);

    /// <summary>Describes a damaged or incomplete backup.</summary>
    internal static string DescribeFailure(Manifest backup) => backup.IsComplete
        ? $"backup {backup.Id} is damaged"
        : $"backup {backup.Id} is incomplete: {backup.Uncovered.Count} partitions may lack writes ({backup.IncompleteReason})";

    private bool IsBusy()
    {
        TrafficRates rates = _host.ProcessEnvironment.Traffic.Rates;
        return (rates.Commands > BusyCommands || rates.InputBytes + rates.PeerInputBytes > BusyBytes) && !_retained.IsUnderPressure;
    }

    private async Task Run()
    {
        NodeInfo? self;
        while ((self = Self) is null)
        {
            if (!await PauseForStep())
                return;
        }
        Volatile.Write(ref _polledMicros, HostClock.MonotonicMicros);
        BackupCatalogReader reader = _reader.Value;
        var logs = new NodeLogs(_host, _retained, (int)_directory.Identity.SegmentBytes);
        var ledger = new UploadLedger(Path.Combine(FolderIn(_directory), "ledger.json"));
        ledger.ForgetShardsFrom(_directory.Identity.ShardCount);
        var snapshots = new Snapshots(self, logs, ledger, Throttle, _directory.Encryption.Keys, () => _host.Settings.Current.Get(BackupSettings.ArchiveIntervalMs));
        BackupWorker worker = _worker = new BackupWorker(self, reader.Folder, snapshots, logs, ledger, _problems);
        await Task.WhenAll(Task.Run(() => RunScheduler(reader, worker)), Task.Run(() => RunWorker(reader, worker)), Task.Run(WatchDisk));
    }

    private async Task RunScheduler(BackupCatalogReader reader, BackupWorker worker)
    {
        var scheduler = new BackupScheduler(reader, LogFinished);
        do
        {
            await _problems.RunStep(BackupActivity.Destination, async () =>
            {
                BackupCatalog catalog = await reader.Poll();
                if (Self is null)
                    return;
                await worker.ReportProgress(catalog);
                await scheduler.Step(catalog, View, PollMs, HostClock.Now.WallMs);
                Volatile.Write(ref _polledMicros, HostClock.MonotonicMicros);
                await _gapDetector.Step(reader.Folder, catalog.Policy, View);
            });
            if (Self is not null && reader.Current is { } last)
                await _problems.RunStep(BackupActivity.BackupExpiry, () => scheduler.RemoveExpired(last, View, HostClock.Now.WallMs));
        }
        while (await Pause(PollMs));
    }

    private async Task RunWorker(BackupCatalogReader reader, BackupWorker worker)
    {
        // Run until the node stops, or is no longer part of the cluster.
        while (await PauseForStep() && View.Membership < MembershipState.Removed)
        {
            if (reader.Current is { } catalog && HasCausalTime)
                await worker.Step(catalog, View);
        }
        using var timeout = new CancellationTokenSource(StopTimeout);
        await worker.Finish(timeout.Token);
    }

    /// <summary>
    /// Enforces the disk limit for retained segments. It is a separate task, because the other two can both be blocked
    /// on the destination.
    /// </summary>
    private async Task WatchDisk()
    {
        while (await Pause(PollMsMax))
            _retained.EnforceLimit();
    }

    /// <summary>Sleeps, and returns false if the node is stopping.</summary>
    private async Task<bool> Pause(int ms)
    {
        await Task.Delay(ms, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        return !_stopping.IsCancellationRequested;
    }

    private void LogFinished(Manifest backup)
    {
        if (!backup.IsComplete)
        {
            _log.BackupTrouble(DescribeFailure(backup));
            return;
        }
        (long bytes, int nodes) = (backup.Nodes.Sum(static node => node.Bytes), backup.Nodes.Count(static node => node.Problem.Length == 0));
        _log.BackupComplete(backup.Id, bytes, nodes);
        // The nodes failed to end their logs at one common time.
        if (backup.MissedCut)
            _log.BackupTrouble($"backup {backup.Id} {BackupReplies.MissedCutWarning}");
    }
}
