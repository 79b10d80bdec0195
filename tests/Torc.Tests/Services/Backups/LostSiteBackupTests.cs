using Torc.Cli.Restore;
using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Services.Backups.Repository;
using Torc.Services.Backups.Scheduling;

namespace Torc.Tests.Services.Backups;

/// <summary>
/// Tests backups after a data center failover. Node 0 is the survivor. Node 1 was declared lost, but is only
/// partitioned away, and still writes to the backup destination.
/// </summary>
public sealed class LostSiteBackupTests : IDisposable
{
    private const long StartMs = 1_790_000_000_000;
    private static readonly BackupRequest Request = new("id", 1, false);
    private static readonly ClusterMap Before = Samples.Map(nodes: 2, dataCenters: 2);
    private static readonly NodeSnapshot Survivor = Samples.Snapshot(FailOver(), 0), Lost = Samples.Snapshot(Before, 1);

    private readonly TemporaryDirectory _directory = new();

    private BackupFolder Folder => field ??= Samples.FolderIn(_directory);

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task The_latest_point_in_time_comes_from_the_survivor_even_if_the_lost_site_archived_longer()
    {
        await Archive(Survivor, StartMs + 5_000);
        await Archive(Lost, StartMs + 6_000);

        ChosenBackup chosen =
            await BackupChoice.Of(null, null, BackupChoice.Latest).Find(Folder.Destination, Folder.Cancelled);
        RestorePoint later = await new RecoveryWindows(Folder).RestorePointAt(StartMs + 6_000);

        chosen.Point.Nodes.ShouldHaveSingleItem().Id.ShouldBe(Survivor.Id);
        later.IncompletePartitions.ShouldBe(Samples.AllPartitions);
    }

    [Fact]
    public async Task A_site_that_was_not_declared_lost_covers_the_time_after_the_other_has_stopped()
    {
        await Archive(Samples.Snapshot(Before, 0), StartMs + 5_000);
        await Archive(Lost, StartMs + 6_000);

        (await new RecoveryWindows(Folder).RestorePointAt(StartMs + 6_000)).IncompletePartitions.ShouldBeEmpty();
    }

    [Fact]
    public async Task The_lost_site_does_not_finish_a_backup_while_a_survivor_is_uploading()
    {
        await Upload(Lost);
        await Upload(Survivor, isInProgress: true);

        (await EvaluateOnLostNode()).ShouldBeNull();
    }

    [Fact]
    public async Task A_backup_that_the_lost_site_finishes_has_only_the_survivors_data()
    {
        await Upload(Lost);
        await Upload(Survivor);

        Manifest manifest = (await EvaluateOnLostNode()).ShouldNotBeNull();

        manifest.IsComplete.ShouldBeTrue();
        (await Folder.OpenRestorePoint(manifest)).Nodes.ShouldHaveSingleItem().Id.ShouldBe(Survivor.Id);
    }

    private static ClusterMap FailOver()
    {
        Dictionary<ushort, LiveMember> alive = new() { [0] = new(Before.Nodes[0].Birth, Before.Epoch, _ => true) };
        ClusterMap first = new FailoverPlanner(Before, "dc1", alive).Plan(isForced: false).FirstMap!;
        return ChangeSteps.Finish(ChangeSteps.Complete(first, Samples.AllPartitions));
    }

    private async Task Archive(NodeSnapshot node, long endMs)
    {
        var increment = new ArchiveRange(StartMs, endMs, [], [new ShardArchiveRange(0, [], node.Shards[0])]);
        await Folder.Write(new ArchiveFile(StartMs, StartMs).PathIn(node.Folder), node);
        await Folder.Write(new ArchiveFile(StartMs, endMs).PathIn(node.Folder), increment);
    }

    private async Task Upload(NodeSnapshot snapshot, bool isInProgress = false)
    {
        NodeOutcome outcome = NodeOutcome.Of(Before.Nodes[snapshot.Id], "") with { IsUnderWay = isInProgress };
        await Folder.Write(BackupFolder.FileOf(BackupFolder.SnapshotsOf(snapshot.Folder), Request.Id), snapshot);
        await Folder.Write(BackupFolder.FileOf(BackupFolder.OutcomesOf(snapshot.Folder), Request.Id), outcome);
    }

    private Task<Manifest?> EvaluateOnLostNode()
    {
        IEnumerable<PeerState> peers = Before.Nodes.Select(static node =>
            new PeerState(node, node.Id == Lost.Id, [], 0) { IsAlive = node.Id == Lost.Id });
        var view = new ClusterView(Lost.Id, Before, [.. peers], clockIsTrusted: true, MembershipState.Member);
        return new BackupEvaluator(Folder, Request).Evaluate(view, elapsedMs: 1_000, nowMs: 5);
    }
}
