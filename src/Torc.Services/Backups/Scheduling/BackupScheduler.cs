using Torc.Node.Cluster.Control;
using Torc.Services.Backups.Repository;

namespace Torc.Services.Backups.Scheduling;

/// <summary>
/// Does the cluster-wide backup work: it requests scheduled backups, writes the manifests of finished backups, and
/// removes expired ones. Every node runs a scheduler, which delays its actions in proportion to the number of live
/// members with a lower ID. No election is needed, because duplicate actions are harmless.
/// </summary>
internal sealed class BackupScheduler(BackupCatalogReader reader, Action<Manifest> onFinished)
{
    /// <summary>The delay, in polls, for each live member with a lower ID.</summary>
    private const int PollsPerRank = 5;

    private BackupEvaluator? _evaluator;
    private int _duePolls, _expiredPolls, _pollsSinceCheck;

    /// <summary>Returns the number of live members with a lower ID.</summary>
    internal static int RankIn(ClusterView view) => view.Map!.Nodes.Count(member => member.Id < view.Self && view.IsAlive(member.Id));

    /// <summary>
    /// Evaluates the backup in progress, or requests one that is due. Called after each successful poll.
    /// </summary>
    internal async Task Step(BackupCatalog catalog, ClusterView view, int pollMs, long nowMs)
    {
        int delayPolls = PollsPerRank * RankIn(view);
        if (catalog.Requests is [BackupRequest request, ..] && ++_pollsSinceCheck > delayPolls)
            await Evaluate(request, view, pollMs, nowMs);
        _duePolls = view.ClockIsTrusted && IsBackupDue(catalog, nowMs) ? _duePolls + 1 : 0;
        if (_duePolls <= delayPolls)
            return;
        _duePolls = 0;
        catalog = await reader.Read();
        if (IsBackupDue(catalog, nowMs))
            await reader.RequestBackup(catalog, nowMs, isScheduled: true);
    }

    /// <summary>
    /// Removes expired backups. It is separate from <see cref="Step"/>, so that it can free space when a full
    /// destination makes that method's writes fail.
    /// </summary>
    internal async Task RemoveExpired(BackupCatalog catalog, ClusterView view, long nowMs)
    {
        _expiredPolls = view.IsClockConfirmed && catalog.Expired(nowMs).Any() ? _expiredPolls + 1 : 0;
        if (_expiredPolls <= PollsPerRank * RankIn(view))
            return;
        if ((await reader.Read()).Expired(nowMs).Select(static backup => backup.Id).ToArray() is [_, ..] expired)
            await reader.Remove(expired, nowMs);
    }

    private static bool IsBackupDue(BackupCatalog catalog, long nowMs) => catalog.Requests.Count == 0 && catalog.NextBackupMs <= nowMs;

    private async Task Evaluate(BackupRequest request, ClusterView view, int pollMs, long nowMs)
    {
        long elapsedMs = (long)_pollsSinceCheck * pollMs;
        _pollsSinceCheck = 0;
        if (_evaluator?.Request.Id != request.Id)
            (_evaluator, elapsedMs) = (new BackupEvaluator(reader.Folder, request), 0);
        if (await _evaluator.Evaluate(view, elapsedMs, nowMs) is not { } manifest)
        {
            // Once all nodes are ready, publish the cut: the common time at which they end their logs for this backup.
            if (request.CutMs is null && _evaluator.ChooseCutMs(view) is { } cutMs)
                await reader.SetCut(request, cutMs);
            return;
        }
        if (!(await reader.Read()).Requests.Any(open => open.Id == request.Id))
            return;
        await reader.Folder.Write(BackupFolder.FileOf(BackupFolder.Backups, request.Id), manifest);
        await reader.NotifyChanged();
        _evaluator = null;
        onFinished(manifest);
    }
}
