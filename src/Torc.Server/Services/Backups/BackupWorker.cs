using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Server.Platform.Runtime;
using Torc.Server.Services.Backups.Destinations;
using Torc.Server.Services.Backups.Repository;
using Torc.Server.Services.Backups.Scheduling;
using Torc.Server.Services.Backups.Uploads;

namespace Torc.Server.Services.Backups;

/// <summary>
/// Maintains a node's own folder in the backup destination: it uploads the node's snapshot for each backup, continues
/// the log archive, and deletes obsolete files. These steps run in sequence, so a file is never deleted just before a
/// new snapshot refers to it.
/// </summary>
internal sealed class BackupWorker(
    NodeInfo self, BackupFolder folder, Snapshots snapshots, NodeLogs logs, UploadLedger ledger,
    BackupProblems troubles) : IDisposable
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
    private const long ForeignPieceLifeMs = 86_400_000;

    private readonly SemaphoreSlim _telling = new(1);
    private readonly HashSet<string> _ended = [];
    private volatile BackupCut? _taking;
    private (string Id, int Count) _tries = ("", 0);
    private (string Backups, long KeepMs, long AtMs) _swept = ("", 0, 0);

    internal Snapshots Snapshots => snapshots;

    internal async Task Step(BackupCatalog known, ClusterView view)
    {
        _ended.IntersectWith(known.Orders.Select(static order => order.Id));
        bool archives = known.Policy.Archives;
        if (known.Orders.FirstOrDefault(order => !_ended.Contains(order.Id)) is { } order)
            await troubles.Watch(BackupActivity.Backup, () => TakePart(order, known, archives && view.ClockIsTrusted));
        else if (known.Orders.Count == 0)
            troubles.Clear(BackupActivity.Backup);
        await troubles.Watch(BackupActivity.Archive, () => KeepArchive(known.Policy, view));
        if (view.ClockIsTrusted && IsSweepDue(known))
            await troubles.Watch(BackupActivity.Removal, () => Sweep(known, view));
    }

    /// <summary>
    /// Reports this node's progress on each unfinished backup, so that the evaluating nodes keep waiting for it. The
    /// polling task calls it, concurrently with <see cref="Step"/>.
    /// </summary>
    internal async Task TellProgress(BackupCatalog known)
    {
        foreach (BackupRequest order in known.Orders)
        {
            BackupCut? cut = _taking is { } taking && taking.BackupId == order.Id ? taking : null;
            SnapshotProgress progress = cut is not null ? snapshots.Progress : new SnapshotProgress(0, 0, 0, "");
            await Tell(order, Outcome(progress) with
            {
                IsUnderWay = true,
                DoneBytes = progress.DoneBytes,
                ToldMs = HostClock.Now.WallMs,
                EarliestCutMs = cut?.EarliestMs,
            });
        }
    }

    /// <summary>Stops archiving, after a final attempt to upload the latest writes.</summary>
    internal async Task Finish(CancellationToken cancelled)
    {
        if (snapshots.Archive is not { } archive)
            return;
        if (archive.BaseMs > 0)
            await troubles.Watch(BackupActivity.Archive, () => archive.CatchUp(folder with { Cancelled = cancelled }));
        snapshots.EndArchive();
        snapshots.Sender.Rest();
    }

    public void Dispose() => _telling.Dispose();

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

    private string OutcomeFile(BackupRequest order) => BackupFolder.FileOf(BackupFolder.OutcomesOf(snapshots.Node), order.Id);

    private async Task<bool> HasEnded(BackupRequest order)
    {
        try
        {
            return await folder.Find<NodeOutcome>(OutcomeFile(order)) is { IsUnderWay: false };
        }
        catch (CorruptFileException)
        {
            return false;
        }
    }

    /// <summary>Writes the node's outcome file. A final outcome is never overwritten, even after a restart.</summary>
    private async Task Tell(BackupRequest order, NodeOutcome outcome)
    {
        await _telling.WaitAsync(folder.Cancelled);
        try
        {
            if (!await HasEnded(order))
                await folder.Write(OutcomeFile(order), outcome);
        }
        finally
        {
            _telling.Release();
        }
    }

    private async Task TakePart(BackupRequest order, BackupCatalog known, bool archives)
    {
        if (!await HasEnded(order))
        {
            NoteGap();
            _tries = (order.Id, _tries.Id == order.Id ? _tries.Count + 1 : 1);
            if (_taking?.BackupId != order.Id)
                _taking = new BackupCut(order.Id, logs);
            try
            {
                NodeSnapshot part = await snapshots.Take(folder, archives, known.DoubtedMs, _taking);
                await folder.Write(BackupFolder.FileOf(BackupFolder.PartsOf(snapshots.Node), order.Id), part);
            }
            catch (Exception error)
                when (_tries.Count >= TriesMaxAfter(error) && !folder.Cancelled.IsCancellationRequested)
            {
                await Tell(order, NodeOutcome.Of(self, error.Message));
                throw;
            }
            await Tell(order, Outcome(snapshots.Progress));
        }
        _ended.Add(order.Id);
    }

    private async Task KeepArchive(BackupPolicy policy, ClusterView view)
    {
        NoteGap();
        if (!policy.Archives)
        {
            await Finish(folder.Cancelled);
            troubles.Clear(BackupActivity.Gap);
            return;
        }
        if (!view.ClockIsTrusted)
            throw new BackupException("this node's clock differs too much from the other nodes'");
        if (HostClock.Now.WallMs - (snapshots.Archive?.BaseMs ?? 0) > IntervalMs(policy))
            await snapshots.Take(folder, archives: true, doubtedMs: null);
        troubles.Clear(BackupActivity.Gap);
        await snapshots.KeepArchiving(folder);
    }

    private void NoteGap()
    {
        if (snapshots.Archive is not { } archive || !(logs.Held.IsLost || archive.IsOverrun))
            return;
        if (archive.BaseMs > 0)
            troubles.Gap(archive.SentMs);
        snapshots.EndArchive();
    }

    /// <summary>
    /// A sweep is due when the set of backups or the retention changes, and periodically as the retention window
    /// advances.
    /// </summary>
    private bool IsSweepDue(BackupCatalog known) =>
        _swept.Backups != IdsOf(known) || _swept.KeepMs != known.Policy.KeepMs || HostClock.Now.WallMs - _swept.AtMs > IntervalMs(known.Policy);

    private static string IdsOf(BackupCatalog known) => $"{known.Backups.Count} {(known.Backups is [.., Manifest last] ? last.Id : "")}";

    /// <summary>
    /// Deletes the files that are no longer needed. After a failure, the sweep is retried within a minute.
    /// </summary>
    private async Task Sweep(BackupCatalog known, ClusterView view)
    {
        long nowMs = HostClock.Now.WallMs, oldestMs = known.Policy.KeepMs == 0 ? 0 : nowMs - known.Policy.KeepMs;
        _swept = (IdsOf(known), known.Policy.KeepMs, Math.Min(nowMs, nowMs + SweepRetryMs - IntervalMs(known.Policy)));
        for (int shard = 0; snapshots.Archive is null && shard < logs.Count; shard++)
            ledger.Compare(await logs.Look(shard, underLock: null, folder.Cancelled));
        Task Between() => troubles.Watch(BackupActivity.Archive, () => snapshots.KeepArchiving(folder));

        // Files that the archive uploads during the sweep have a time after SentMs in their names, so they are kept.
        await new RetentionSweep(folder, snapshots.Node, Between).Run(
            oldestMs, snapshots.Archive is not null, ledger.Pieces,
            snapshots.Archive is null ? long.MaxValue : snapshots.Archive.SentMs);
        if (BackupScheduler.RankIn(view) == 0)
        {
            foreach (string node in (await folder.NodeFolders()).Where(node => IsOfFormerMember(node, view.Map!)))
                await new RetentionSweep(folder, node, Between).Run(oldestMs, isArchiving: false, [], nowMs - ForeignPieceLifeMs);
            if (folder.Place is DirectoryDestination directory)
                await directory.RemoveUnfinished(folder.Cluster);
        }
        _swept.AtMs = nowMs;
    }

    private static bool IsOfFormerMember(string node, ClusterMap map) =>
        node.Split('-') is [_, string digits, _] && ushort.TryParse(digits, out ushort id)
            && (map.NodeOf(id) is { } member ? BackupFolder.NameOf(member) != node : map.IsRemoved(id));
}
