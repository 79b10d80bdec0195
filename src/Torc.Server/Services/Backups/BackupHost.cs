using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Server.Hosting;
using Torc.Server.Platform.Data;
using Torc.Server.Platform.Runtime;
using Torc.Server.Platform.Settings;
using Torc.Server.Services.Backups.Destinations;
using Torc.Server.Services.Backups.Repository;
using Torc.Server.Services.Backups.Scheduling;
using Torc.Server.Services.Backups.Uploads;

namespace Torc.Server.Services.Backups;

/// <summary>
/// Runs the backups of a node that has a backup destination. Once the node is a cluster member, one thread-pool task
/// polls the catalog and drives the <see cref="BackupScheduler"/>. Another drives the <see cref="BackupWorker"/>, whose
/// uploads can take hours.
/// </summary>
internal sealed class BackupHost : IDisposable
{
    private const string FolderName = "backup";
    private const int PollMsMax = 1_000, LooksPerPoll = 4, StallMs = 60_000;

    /// <summary>A backup is overdue after two schedule intervals plus this grace period.</summary>
    private const long OverdueMs = 600_000;

    /// <summary>
    /// A node counts as busy above this many commands per second, or this many input bytes per second from clients and
    /// peers.
    /// </summary>
    private const double BusyCommands = 500, BusyBytes = 256 << 10;

    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(10);

    private readonly NodeHost _host;
    private readonly DataDirectory _directory;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stopping = new();
    private readonly RetainedSegments _held;
    private readonly BackupProblems _troubles;
    private readonly ArchiveGapDetector _absentees = new();
    private readonly long _startedMs = HostClock.Now.WallMs;
    private volatile BackupCatalogReader? _catalogue;
    private volatile BackupWorker? _work;
    private Task _running = Task.CompletedTask;

    private BackupHost(NodeHost host, DataDirectory directory, ILogger log)
    {
        (_host, _directory, _log) = (host, directory, log);
        Destination = BackupDestination.Open(host.Settings.Now, RetryPolicy.OfNode);
        _troubles = new BackupProblems(log, _stopping.Token);
        // The number of shards may still change before the logs are opened.
        string[] shardPaths = [.. Enumerable.Range(0, SettingTable.ShardsMax).Select(directory.ShardPath)];
        _held = new RetainedSegments(shardPaths, FolderIn(directory), directory.Identity.SegmentBytes,
            taken => Math.Min(host.Settings.Now.Get(BackupSettings.HeldBytesMax), (directory.FreeBytes + taken) / 2));
        directory.Retiring = _held.Retire;
        Throttle = new BackupThrottle(() => host.Settings.Now.Get(BackupSettings.BytesPerSecondMax), IsBusy);
        Dispatcher = new BackupDispatcher(this, directory.Encryption.Keys);
    }

    internal IBackupDestination Destination { get; }

    internal BackupThrottle Throttle { get; }

    internal BackupDispatcher Dispatcher { get; }

    /// <summary>The catalog reader, or null while the node is not a cluster member.</summary>
    internal BackupCatalogReader? Catalog => Self is null ? null : _catalogue;

    internal ClusterView View => _host.View;

    /// <summary>The current backup status. Reading it is thread-safe and does not block.</summary>
    internal BackupState State
    {
        get
        {
            BackupCatalog known = _catalogue?.Now ?? BackupCatalog.Empty;
            long goodMs = known.LastGood?.AskedMs ?? 0;
            bool isOverdue = known.Policy.EveryMs > 0 && HostClock.Now.WallMs - (goodMs > 0 ? goodMs : _startedMs) > (2 * known.Policy.EveryMs) + OverdueMs;
            string problem = _troubles.Gravest ?? Stall ?? (known.Problem.Length > 0 ? known.Problem
                : known.Backups is [.., Manifest last] && !known.IsGood(last) ? Verdict(last)
                : known.DoubtedMs > goodMs
                    ? "a backup is damaged, and the latest backup may share its files; take a new one"
                : known.FirstAhead(HostClock.Now.WallMs) is { } ahead
                    ? $"backup {ahead.Id} is dated in the future, so no backup is scheduled until then; correct the "
                    + "clocks and remove it"
                : isOverdue && known.Orders.Count == 0 ? "the scheduled backup is overdue" : _absentees.Problem);
            return new BackupState(
                known.Policy, known.Orders is [BackupRequest order, ..] ? order.Id : "", goodMs,
                _work?.Snapshots.Archive is { BaseMs: > 0 } archive ? archive.SentMs : 0, isOverdue, problem)
            {
                HeldBytes = _held.Bytes,
                SentBytes = _work?.Snapshots.Sender.SentBytes ?? 0,
                Gaps = _troubles.Gaps,
                Failures = _troubles.Failures,
            };
        }
    }

    /// <summary>
    /// Describes a stalled archive, or is null. A hanging or slow destination causes no error, so it has to be detected
    /// separately.
    /// </summary>
    private string? Stall => _work?.Snapshots.Archive is not { BaseMs: > 0 } archive ? null
        : _held.IsLost ? BackupProblems.OfGap(archive.SentMs)
        : archive.QuietMs > StallMs + _host.Settings.Now.Get(BackupSettings.ArchiveIntervalMs)
            ? $"the archive is behind: it ends at {TimeFormat.Moment(archive.SentMs)}"
        : null;

    /// <summary>
    /// This node's entry in the cluster map, or null if it is not a member with its current data directory.
    /// </summary>
    private NodeInfo? Self => View is { Membership: MembershipState.Member } view
        && view.Map?.NodeOf(view.Self) is { } self && self.Birth == _directory.Identity.Birth ? self : null;

    /// <summary>
    /// Whether the causal clock, the Lamport clock by which backups cut the logs, is usable. It is not persisted, and
    /// may have been ahead of the wall clock before a restart. It recovers with the first message from a peer, or when
    /// its maximum lead has elapsed.
    /// </summary>
    private bool HasCausalTime => _host.Serving.TotalMilliseconds > _host.Parts.Clock.LeadMsMax
        || View.Peers.Length == 1 || View.Peers.Any(peer => peer.IsUp && peer.Node.Id != View.Self);

    private int PollMs => Math.Min(PollMsMax, _host.Settings.Now.Get(BackupSettings.ArchiveIntervalMs));

    /// <summary>
    /// Returns null if the node has no data directory or no backup destination. Call it before the logs are opened.
    /// </summary>
    internal static BackupHost? Open(NodeHost host, DataDirectory? directory, ILogger log)
    {
        if (directory is null)
            return null;
        RetainedSegments.RemoveAll(FolderIn(directory));
        return host.Settings.Now.Get(BackupSettings.Destination).Length == 0 ? null : new BackupHost(host, directory, log);
    }

    internal void Start() => _running = Task.Run(Run);

    /// <summary>
    /// Stops the background tasks, and abandons them if the destination does not respond in time. Call it after the
    /// node has stopped serving clients, and before the logs are closed.
    /// </summary>
    internal async Task Stop()
    {
        await _stopping.CancelAsync();
        await Task.WhenAny(_running, Task.Delay(StopPatience));
    }

    public void Dispose()
    {
        if (!_running.IsCompleted)
            return;
        _work?.Dispose();
        _catalogue?.Dispose();
        Destination.Dispose();
        _stopping.Dispose();
    }

    private static string FolderIn(DataDirectory directory) => Path.Combine(directory.Path, FolderName);

    /// <summary>Describes a damaged or incomplete backup.</summary>
    private static string Verdict(Manifest backup) => backup.IsComplete
        ? $"backup {backup.Id} is damaged"
        : $"backup {backup.Id} is incomplete: {backup.Uncovered.Count} partitions may lack writes ({backup.Why})";

    private bool IsBusy()
    {
        TrafficRates rates = _host.ProcessEnvironment.Traffic.Rates;
        return (rates.Commands > BusyCommands || rates.InputBytes + rates.PeerInputBytes > BusyBytes) && !_held.IsPressing;
    }

    private async Task Run()
    {
        NodeInfo? self;
        while ((self = Self) is null)
        {
            if (!await Pause(PollMs / LooksPerPoll))
                return;
        }
        var folder = new BackupFolder(Destination, BackupFolder.NameOf(View.Map!.ClusterId), _stopping.Token);
        var logs = new NodeLogs(_host, _held, (int)_directory.Identity.SegmentBytes);
        var ledger = new UploadLedger(Path.Combine(FolderIn(_directory), "ledger.json"));
        ledger.ForgetShardsFrom(_directory.Identity.ShardCount);
        var snapshots = new Snapshots(self, logs, ledger, Throttle, _directory.Encryption.Keys, () => _host.Settings.Now.Get(BackupSettings.ArchiveIntervalMs));
        BackupWorker work = _work = new BackupWorker(self, folder, snapshots, logs, ledger, _troubles);
        BackupCatalogReader catalogue = _catalogue = new BackupCatalogReader(folder);
        await Task.WhenAll(Task.Run(() => Follow(catalogue, work)), Task.Run(() => Work(catalogue, work)), Task.Run(WatchDisk));
    }

    private async Task Follow(BackupCatalogReader catalogue, BackupWorker work)
    {
        var steward = new BackupScheduler(catalogue, Tell);
        do
        {
            await _troubles.Watch(BackupActivity.Place, async () =>
            {
                BackupCatalog known = await catalogue.Poll();
                if (Self is null)
                    return;
                await work.TellProgress(known);
                await steward.Step(known, View, PollMs, HostClock.Now.WallMs);
                await _absentees.Step(catalogue.Folder, known.Policy, View);
            });
            if (Self is not null && catalogue.Now is { } last)
                await _troubles.Watch(BackupActivity.Expiry, () => steward.RemoveExpired(last, View, HostClock.Now.WallMs));
        }
        while (await Pause(PollMs));
    }

    private async Task Work(BackupCatalogReader catalogue, BackupWorker work)
    {
        while (await Pause(PollMs / LooksPerPoll) && View.Membership < MembershipState.Removed)
        {
            if (catalogue.Now is { } known && HasCausalTime)
                await work.Step(known, View);
        }
        using var patience = new CancellationTokenSource(StopPatience);
        await work.Finish(patience.Token);
    }

    /// <summary>
    /// Enforces the disk limit for retained segments. It is a separate task, because the other two can both be blocked
    /// on the destination.
    /// </summary>
    private async Task WatchDisk()
    {
        while (await Pause(PollMsMax))
            _held.Look();
    }

    /// <summary>Sleeps, and returns false if the node is stopping.</summary>
    private async Task<bool> Pause(int ms)
    {
        await Task.Delay(ms, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        return !_stopping.IsCancellationRequested;
    }

    private void Tell(Manifest backup)
    {
        if (!backup.IsComplete)
        {
            _log.BackupTrouble(Verdict(backup));
            return;
        }
        (long bytes, int nodes) = (backup.Nodes.Sum(static node => node.Bytes), backup.Nodes.Count(static node => node.Problem.Length == 0));
        _log.BackupComplete(backup.Id, bytes, nodes);
        if (backup.MissedCut)
            _log.BackupTrouble($"backup {backup.Id} {BackupReplies.MissedCutWarning}");
    }
}
