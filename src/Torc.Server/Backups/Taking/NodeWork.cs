using Torc.Core.Maps;
using Torc.Node.Control;
using Torc.Server.Backups.Keeping;
using Torc.Server.Backups.Places;
using Torc.Server.Hosting;

namespace Torc.Server.Backups.Taking;

/// <summary>
/// All that a node writes to its own folder, one thing after the other: its parts of backups, its archive, and the removal of what is no longer needed.
/// So nothing is removed that is about to be named.
/// </summary>
internal sealed class NodeWork(NodeInfo self, BackupFolder folder, Snapshots snapshots, NodeLogs logs, Ledger ledger, Troubles troubles) : IDisposable
{
    private const int TriesMax = 3;
    private const long BaseIntervalMsMax = 6 * 3_600_000L, IntervalMsMin = 1_000, SweepRetryMs = 60_000;

    /// <summary>This node's map may be behind: then a member that has come back with an empty disk looks like a former one.</summary>
    private const long ForeignPieceLifeMs = 86_400_000;

    private readonly SemaphoreSlim _telling = new(1);
    private readonly HashSet<string> _ended = [];
    private volatile string _taking = "";
    private (string Id, int Count) _tries = ("", 0);
    private (string Backups, long KeepMs, long AtMs) _swept = ("", 0, 0);

    internal Snapshots Snapshots => snapshots;

    internal async Task Step(Catalogue known, ClusterView view)
    {
        _ended.IntersectWith(known.Orders.Select(static order => order.Id));
        bool archives = known.Policy.Archives;
        if (known.Orders.FirstOrDefault(order => !_ended.Contains(order.Id)) is { } order)
            await troubles.Watch(Duty.Backup, () => TakePart(order, known, archives && view.ClockIsTrusted));
        else if (known.Orders.Count == 0)
            troubles.Clear(Duty.Backup);
        await troubles.Watch(Duty.Archive, () => KeepArchive(known.Policy, view));
        if (view.ClockIsTrusted && IsSweepDue(known))
            await troubles.Watch(Duty.Removal, () => Sweep(known, view));
    }

    /// <summary>From another task, with each poll: tells the judges that this node is at work on each backup that it has not ended.</summary>
    internal async Task TellProgress(Catalogue known)
    {
        foreach (Order order in known.Orders)
        {
            SnapshotProgress progress = _taking == order.Id ? snapshots.Progress : new SnapshotProgress(0, 0, 0, "");
            await Tell(order, Outcome(progress) with { IsUnderWay = true, DoneBytes = progress.DoneBytes, ToldMs = HostClock.Now.WallMs });
        }
    }

    /// <summary>Ends the archive, which gets the last writes if the place takes them.</summary>
    internal async Task Finish(CancellationToken cancelled)
    {
        if (snapshots.Archive is not { } archive)
            return;
        if (archive.BaseMs > 0)
            await troubles.Watch(Duty.Archive, () => archive.CatchUp(folder with { Cancelled = cancelled }));
        snapshots.EndArchive();
        snapshots.Sender.Rest();
    }

    public void Dispose() => _telling.Dispose();

    private static long IntervalMs(Policy policy) => policy.KeepMs == 0 ? BaseIntervalMsMax : Math.Clamp(policy.KeepMs / 4, IntervalMsMin, BaseIntervalMsMax);

    private NodeOutcome Outcome(SnapshotProgress progress) => NodeOutcome.Of(self, "") with { Bytes = progress.Bytes, SentBytes = progress.SentBytes, Damage = progress.Damage };

    private string OutcomeFile(Order order) => BackupFolder.FileOf(BackupFolder.OutcomesOf(snapshots.Node), order.Id);

    private async Task<bool> HasEnded(Order order)
    {
        try
        {
            return await folder.Find<NodeOutcome>(OutcomeFile(order)) is { IsUnderWay: false };
        }
        catch (SpoiltFileException)
        {
            return false;
        }
    }

    /// <summary>The last word, also one of an earlier run, is never replaced.</summary>
    private async Task Tell(Order order, NodeOutcome outcome)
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

    private async Task TakePart(Order order, Catalogue known, bool archives)
    {
        if (!await HasEnded(order))
        {
            NoteGap();
            (_taking, _tries) = (order.Id, (order.Id, _tries.Id == order.Id ? _tries.Count + 1 : 1));
            try
            {
                await folder.Write(BackupFolder.FileOf(BackupFolder.PartsOf(snapshots.Node), order.Id), await snapshots.Take(folder, archives, known.DoubtedMs));
            }
            catch (Exception error) when (_tries.Count >= TriesMax && !folder.Cancelled.IsCancellationRequested)
            {
                await Tell(order, NodeOutcome.Of(self, error.Message));
                throw;
            }
            await Tell(order, Outcome(snapshots.Progress));
        }
        _ended.Add(order.Id);
    }

    private async Task KeepArchive(Policy policy, ClusterView view)
    {
        NoteGap();
        if (!policy.Archives)
        {
            await Finish(folder.Cancelled);
            troubles.Clear(Duty.Gap);
            return;
        }
        if (!view.ClockIsTrusted)
            throw new BackupException("this node's clock is far from those of the others");
        if (HostClock.Now.WallMs - (snapshots.Archive?.BaseMs ?? 0) > IntervalMs(policy))
            await snapshots.Take(folder, archives: true, doubtedMs: null);
        troubles.Clear(Duty.Gap);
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

    /// <summary>When a backup has gone, and as the moments that are kept move on.</summary>
    private bool IsSweepDue(Catalogue known) =>
        _swept.Backups != IdsOf(known) || _swept.KeepMs != known.Policy.KeepMs || HostClock.Now.WallMs - _swept.AtMs > IntervalMs(known.Policy);

    private static string IdsOf(Catalogue known) => $"{known.Backups.Count} {(known.Backups is [.., Manifest last] ? last.Id : "")}";

    /// <summary>One that fails is due again soon.</summary>
    private async Task Sweep(Catalogue known, ClusterView view)
    {
        long nowMs = HostClock.Now.WallMs, oldestMs = known.Policy.KeepMs == 0 ? 0 : nowMs - known.Policy.KeepMs;
        _swept = (IdsOf(known), known.Policy.KeepMs, Math.Min(nowMs, nowMs + SweepRetryMs - IntervalMs(known.Policy)));
        for (int shard = 0; snapshots.Archive is null && shard < logs.Count; shard++)
            ledger.Compare(await logs.Look(shard, meanwhile: null, folder.Cancelled));
        Task Between() => troubles.Watch(Duty.Archive, () => snapshots.KeepArchiving(folder));

        // Pieces of stretches that are sent meanwhile are not in the sweep's list.
        await new Sweep(folder, snapshots.Node, Between).Run(oldestMs, snapshots.Archive is not null, ledger.Pieces, snapshots.Archive is null ? long.MaxValue : snapshots.Archive.SentMs);
        if (Steward.RankIn(view) == 0)
        {
            foreach (string node in (await folder.NodeFolders()).Where(node => IsOfFormerMember(node, view.Map!)))
                await new Sweep(folder, node, Between).Run(oldestMs, isArchiving: false, [], nowMs - ForeignPieceLifeMs);
            if (folder.Place is DirectoryPlace directory)
                await directory.RemoveUnfinished(folder.Cluster);
        }
        _swept.AtMs = nowMs;
    }

    private static bool IsOfFormerMember(string node, ClusterMap map) =>
        node.Split('-') is [_, string digits, _] && ushort.TryParse(digits, out ushort id) && (map.NodeOf(id) is { } member ? BackupFolder.NameOf(member) != node : map.IsRemoved(id));
}
