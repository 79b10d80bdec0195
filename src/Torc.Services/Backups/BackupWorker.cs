using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Platform.Runtime;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Services.Backups.Scheduling;
using Torc.Services.Backups.Uploads;

namespace Torc.Services.Backups;

/// <summary>
/// Maintains a node's own folder in the backup destination: it uploads the node's snapshot for each backup, continues
/// the log archive, and deletes obsolete files. These steps run in sequence, so a file is never deleted just before a
/// new snapshot refers to it.
/// </summary>
/// <remarks>
/// The archive consists of periodic base snapshots and the log data written since. A cut is the common time at which
/// all nodes end their logs for a backup. The ledger lists the pieces (ranges of log segments) that have been uploaded.
/// A sweep deletes obsolete files.
/// </remarks>
internal sealed class BackupWorker(
    NodeInfo self, BackupFolder folder, Snapshots snapshots, NodeLogs logs, UploadLedger ledger,
    BackupProblems problems) : IDisposable
{
    /// <summary>
    /// The limits on attempts to upload the node's snapshot. Each attempt resumes the previous upload.
    /// </summary>
    private const int TriesMax = 3, TransientTriesMax = 60;
    private const long BaseIntervalMsMax = 6 * 3_600_000L, IntervalMsMin = 1_000, SweepRetryMs = 60_000;

    /// <summary>
    /// The minimum age at which a former member's data files are deleted. This node's cluster map may be stale, and
    /// then a member that rejoined with an empty disk looks like a former member.
    /// </summary>
    private const long FormerMemberGraceMs = 86_400_000;

    private readonly SemaphoreSlim _reportLock = new(1);
    private readonly HashSet<string> _endedBackupIds = [];
    private volatile BackupCut? _currentCut;
    private (string Id, int Count) _tries = ("", 0);
    private (string Backups, long KeepMs, long AtMs) _lastSweep = ("", 0, 0);

    internal Snapshots Snapshots => snapshots;

    internal async Task Step(BackupCatalog catalog, ClusterView view)
    {
        _endedBackupIds.IntersectWith(catalog.Requests.Select(static request => request.Id));
        bool archives = catalog.Policy.Archives;
        if (catalog.Requests.FirstOrDefault(request => !_endedBackupIds.Contains(request.Id)) is { } request)
            await problems.RunStep(BackupActivity.Backup, () => UploadSnapshot(request, catalog, archives && view.ClockIsTrusted));
        else if (catalog.Requests.Count == 0)
            problems.Clear(BackupActivity.Backup);
        await problems.RunStep(BackupActivity.Archive, () => MaintainArchive(catalog.Policy, view));
        if (view.IsClockConfirmed && IsSweepDue(catalog))
            await problems.RunStep(BackupActivity.FileRemoval, () => Sweep(catalog, view));
    }

    /// <summary>
    /// Reports this node's progress on each unfinished backup, so that the evaluating nodes keep waiting for it. The
    /// polling task calls it, concurrently with <see cref="Step"/>.
    /// </summary>
    internal async Task ReportProgress(BackupCatalog catalog)
    {
        foreach (BackupRequest request in catalog.Requests)
        {
            BackupCut? cut = _currentCut is { } current && current.BackupId == request.Id ? current : null;
            SnapshotProgress progress = cut is not null ? snapshots.Progress : new SnapshotProgress(0, 0, 0, "");
            await ReportOutcome(request, Outcome(progress) with
            {
                IsUnderWay = true,
                DoneBytes = progress.DoneBytes,
                ToldMs = HostClock.Now.WallMs, // the time of this report
                EarliestCutMs = cut?.EarliestCutMs,
            });
        }
    }

    /// <summary>Stops archiving, after a final attempt to upload the latest writes.</summary>
    internal async Task Finish(CancellationToken cancelled)
    {
        if (snapshots.Archive is not { } archive)
            return;
        if (archive.LastBaseMs > 0)
            await problems.RunStep(BackupActivity.Archive, () => archive.CatchUp(folder with { Cancelled = cancelled }));
        snapshots.EndArchive();
        snapshots.Uploader.EndUpload();
    }

    public void Dispose() => _reportLock.Dispose();

    /// <summary>Returns the interval between base snapshots, and between sweeps.</summary>
    private static long IntervalMs(BackupPolicy policy) =>
        policy.KeepMs == 0 ? BaseIntervalMsMax : Math.Clamp(policy.KeepMs / 4, IntervalMsMin, BaseIntervalMsMax);

    private static int TriesMaxAfter(Exception error) =>
        error is BackupException { IsTransient: true } ? TransientTriesMax : TriesMax;

    private NodeOutcome Outcome(SnapshotProgress progress) => NodeOutcome.Of(self, "") with
    {
        Bytes = progress.Bytes,
        SentBytes = progress.SentBytes,
        Damage = progress.Damage
    };

    private string OutcomeFile(BackupRequest request) => BackupFolder.FileOf(BackupFolder.OutcomesOf(snapshots.Node), request.Id);

    private async Task<bool> HasEnded(BackupRequest request)
    {
        try
        {
            return await folder.ReadIfExists<NodeOutcome>(OutcomeFile(request)) is { IsUnderWay: false };
        }
        catch (CorruptFileException)
        {
            return false;
        }
    }

    /// <summary>Writes the node's outcome file. A final outcome is never overwritten, even after a restart.</summary>
    private async Task ReportOutcome(BackupRequest request, NodeOutcome outcome)
    {
        await _reportLock.WaitAsync(folder.Cancelled);
        try
        {
            if (!await HasEnded(request))
                await folder.Write(OutcomeFile(request), outcome);
        }
        finally
        {
            _reportLock.Release();
        }
    }

    private async Task UploadSnapshot(BackupRequest request, BackupCatalog catalog, bool archives)
    {
        if (!await HasEnded(request))
        {
            CheckForGap();
            _tries = (request.Id, _tries.Id == request.Id ? _tries.Count + 1 : 1);
            if (_currentCut?.BackupId != request.Id)
                _currentCut = new BackupCut(request.Id, logs);
            try
            {
                NodeSnapshot snapshot = await snapshots.Take(folder, archives, catalog.DamageFoundMs, _currentCut);
                await folder.Write(BackupFolder.FileOf(BackupFolder.SnapshotsOf(snapshots.Node), request.Id), snapshot);
            }
            catch (Exception error)
                when (_tries.Count >= TriesMaxAfter(error) && !folder.Cancelled.IsCancellationRequested)
            {
                await ReportOutcome(request, NodeOutcome.Of(self, error.Message));
                throw;
            }
            await ReportOutcome(request, Outcome(snapshots.Progress));
        }
        _endedBackupIds.Add(request.Id);
    }

    private async Task MaintainArchive(BackupPolicy policy, ClusterView view)
    {
        CheckForGap();
        if (!policy.Archives)
        {
            await Finish(folder.Cancelled);
            problems.Clear(BackupActivity.ArchiveGap);
            return;
        }
        if (!view.ClockIsTrusted)
            throw new BackupException("this node's clock differs too much from the other nodes'");
        if (HostClock.Now.WallMs - (snapshots.Archive?.LastBaseMs ?? 0) > IntervalMs(policy))
            await snapshots.Take(folder, startArchive: true, verifyCutoffMs: null);
        problems.Clear(BackupActivity.ArchiveGap);
        await snapshots.KeepArchiving(folder);
    }

    private void CheckForGap()
    {
        if (snapshots.Archive is not { } archive || !(logs.Retained.HasLostSegments || archive.HasDroppedMarks))
            return;
        if (archive.LastBaseMs > 0)
            problems.RecordGap(archive.UploadedUntilMs);
        snapshots.EndArchive();
    }

    /// <summary>
    /// A sweep is due when the set of backups or the retention changes, and periodically as the retention window
    /// advances.
    /// </summary>
    private bool IsSweepDue(BackupCatalog catalog) =>
        _lastSweep.Backups != IdsOf(catalog) || _lastSweep.KeepMs != catalog.Policy.KeepMs || HostClock.Now.WallMs - _lastSweep.AtMs > IntervalMs(catalog.Policy);

    private static string IdsOf(BackupCatalog catalog) => $"{catalog.Backups.Count} {(catalog.Backups is [.., Manifest last] ? last.Id : "")}";

    /// <summary>
    /// Deletes the files that are no longer needed. After a failure, the sweep is retried within a minute.
    /// </summary>
    private async Task Sweep(BackupCatalog catalog, ClusterView view)
    {
        long nowMs = HostClock.Now.WallMs, oldestMs = catalog.Policy.KeepMs == 0 ? 0 : nowMs - catalog.Policy.KeepMs;
        _lastSweep = (IdsOf(catalog), catalog.Policy.KeepMs, Math.Min(nowMs, nowMs + SweepRetryMs - IntervalMs(catalog.Policy)));
        for (int shard = 0; snapshots.Archive is null && shard < logs.ShardCount; shard++)
            ledger.Prune(await logs.Capture(shard, underLock: null, folder.Cancelled));
        Task YieldToArchive() => problems.RunStep(BackupActivity.Archive, () => snapshots.KeepArchiving(folder));

        // Files that the archive uploads during the sweep are named after a later time, so they are kept.
        await new RetentionSweep(folder, snapshots.Node, YieldToArchive).Run(
            oldestMs, snapshots.Archive is not null, ledger.Pieces,
            snapshots.Archive is null ? long.MaxValue : snapshots.Archive.UploadedUntilMs);
        // The live member with the lowest ID also cleans up after former members.
        if (BackupScheduler.RankIn(view) == 0)
        {
            foreach (string node in (await folder.NodeFolders()).Where(node => IsOfFormerMember(node, view.Map!)))
                await new RetentionSweep(folder, node, YieldToArchive).Run(oldestMs, isArchiving: false, [], nowMs - FormerMemberGraceMs);
            if (folder.Destination is DirectoryDestination directory)
                await directory.RemoveUnfinished(folder.Cluster);
        }
        _lastSweep.AtMs = nowMs;
    }

    /// <summary>Tests a folder name of the form <c>node-ID-DIRECTORYID</c>.</summary>
    private static bool IsOfFormerMember(string node, ClusterMap map) =>
        node.Split('-') is [_, string digits, _] && ushort.TryParse(digits, out ushort id)
            && (map.NodeOf(id) is { } member ? BackupFolder.NameOf(member) != node : map.IsRemoved(id));
}
