using Torc.Node.Cluster.Control;
using Torc.Server.Services.Backups.Repository;

namespace Torc.Server.Services.Backups.Scheduling;

/// <summary>
/// Does the cluster-wide backup work: it requests scheduled backups, writes the manifests of finished backups, and
/// removes expired ones. Every node runs a scheduler, which delays its actions in proportion to the number of live
/// members with a lower ID. No election is needed, because duplicate actions are harmless.
/// </summary>
internal sealed class BackupScheduler(BackupCatalogReader catalogue, Action<Manifest> ended)
{
    /// <summary>The delay, in polls, for each live member with a lower ID.</summary>
    private const int PollsBehind = 5;

    private BackupEvaluator? _judge;
    private int _duePolls, _expiredPolls, _pollsSinceLook;

    /// <summary>Returns the number of live members with a lower ID.</summary>
    internal static int RankIn(ClusterView view) => view.Map!.Nodes.Count(member => member.Id < view.Self && view.IsAlive(member.Id));

    /// <summary>
    /// Evaluates the backup in progress, or requests one that is due. Called after each successful poll.
    /// </summary>
    internal async Task Step(BackupCatalog known, ClusterView view, int pollMs, long nowMs)
    {
        int patience = PollsBehind * RankIn(view);
        if (known.Orders is [BackupRequest order, ..] && ++_pollsSinceLook > patience)
            await Look(order, view, pollMs, nowMs);
        _duePolls = view.ClockIsTrusted && IsBackupDue(known, nowMs) ? _duePolls + 1 : 0;
        if (_duePolls <= patience)
            return;
        _duePolls = 0;
        known = await catalogue.Read();
        if (IsBackupDue(known, nowMs))
            await catalogue.Order(known, nowMs, isScheduled: true);
    }

    /// <summary>
    /// Removes expired backups. It is separate from <see cref="Step"/>, so that it can free space when a full
    /// destination makes that method's writes fail.
    /// </summary>
    internal async Task RemoveExpired(BackupCatalog known, ClusterView view, long nowMs)
    {
        _expiredPolls = view.ClockIsTrusted && known.Expired(nowMs).Any() ? _expiredPolls + 1 : 0;
        if (_expiredPolls <= PollsBehind * RankIn(view))
            return;
        if ((await catalogue.Read()).Expired(nowMs).Select(static backup => backup.Id).ToArray() is [_, ..] expired)
            await catalogue.Remove(expired, nowMs);
    }

    private static bool IsBackupDue(BackupCatalog known, long nowMs) => known.Orders.Count == 0 && known.NextMs <= nowMs;

    private async Task Look(BackupRequest order, ClusterView view, int pollMs, long nowMs)
    {
        long passedMs = (long)_pollsSinceLook * pollMs;
        _pollsSinceLook = 0;
        if (_judge?.Order.Id != order.Id)
            (_judge, passedMs) = (new BackupEvaluator(catalogue.Folder, order), 0);
        if (await _judge.Look(view, passedMs, nowMs) is not { } manifest)
        {
            if (order.CutMs is null && _judge.ChooseCutMs(view) is { } cutMs)
                await catalogue.SetCut(order, cutMs);
            return;
        }
        if (!(await catalogue.Read()).Orders.Any(open => open.Id == order.Id))
            return;
        await catalogue.Folder.Write(BackupFolder.FileOf(BackupFolder.Backups, order.Id), manifest);
        await catalogue.Ring();
        _judge = null;
        ended(manifest);
    }
}
