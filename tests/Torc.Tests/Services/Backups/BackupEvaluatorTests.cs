using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Services.Backups.Scheduling;

namespace Torc.Tests.Services.Backups;

/// <summary>Tests when a backup is due, when it is finished, which partitions it covers, and when it expires.</summary>
public sealed class BackupEvaluatorTests
{
    private const long Hour = 3_600_000;
    private static readonly BackupRequest Request = new("id", 1, false);

    [Theory]
    [InlineData(1, 1, ConsistencyLevel.Quorum, "0", true)]
    [InlineData(2, 1, ConsistencyLevel.Quorum, "1", true)]
    [InlineData(3, 1, ConsistencyLevel.Quorum, "02", true)]
    [InlineData(3, 1, ConsistencyLevel.Quorum, "1", false)]
    [InlineData(3, 1, ConsistencyLevel.All, "1", false)]
    [InlineData(3, 1, ConsistencyLevel.One, "02", false)]
    [InlineData(3, 1, ConsistencyLevel.One, "012", true)]
    [InlineData(6, 2, ConsistencyLevel.Quorum, "024", true)]
    [InlineData(6, 2, ConsistencyLevel.LocalQuorum, "0245", false)]
    [InlineData(6, 2, ConsistencyLevel.LocalQuorum, "0123", true)]
    public void A_backup_covers_a_partition_if_the_missing_replicas_cannot_form_a_write_quorum(int nodes, int dataCenters, ConsistencyLevel level, string present, bool isCovered)
    {
        ClusterMap map = Samples.Map(nodes, level, dataCenters);
        Coverage.UncoveredPartitions([.. present.Select(node => Samples.Snapshot(map, node - '0'))], Samples.Partitions, 1).ShouldBe(isCovered ? [] : Samples.AllPartitions);
    }

    [Fact]
    public void A_replica_that_was_not_in_sync_does_not_count_toward_coverage()
    {
        ClusterMap map = Samples.Map(3);
        Coverage.UncoveredPartitions(
            [Samples.Snapshot(map, 0), Samples.Snapshot(map, 1, [0, 1, 2, 3]), Samples.Snapshot(map, 2, [3, 4, 5])],
            Samples.Partitions, 1).ShouldBe([6, 7]);
    }

    [Fact]
    public async Task A_node_that_is_down_is_not_waited_for_when_the_others_suffice()
    {
        using var directory = new TemporaryDirectory();
        (BackupFolder folder, ClusterMap map) = (Samples.FolderIn(directory), Samples.Map(3));
        var evaluator = new BackupEvaluator(folder, Request);
        await UploadSnapshot(folder, map, 0);
        (await evaluator.Evaluate(View(map, down: 2), 1_000, 5)).ShouldBeNull();

        await UploadSnapshot(folder, map, 1);
        Manifest manifest = (await evaluator.Evaluate(View(map, down: 2), 0, 5)).ShouldNotBeNull();
        manifest.IsComplete.ShouldBeTrue();
        manifest.Nodes.Select(static node => node.Problem).ShouldBe(["", "", "it is down"]);
    }

    [Fact]
    public async Task An_unreachable_node_is_awaited_while_it_reports_progress_at_the_destination()
    {
        using var directory = new TemporaryDirectory();
        (BackupFolder folder, ClusterMap map) = (Samples.FolderIn(directory), Samples.Map(3));
        var evaluator = new BackupEvaluator(folder, Request);
        await UploadSnapshot(folder, map, 0);
        for (int poll = 1; poll <= 3; poll++)
        {
            await folder.Write(OutcomeOf(map, 1), NodeOutcome.Of(map.Nodes[1], "") with { IsUnderWay = true, ToldMs = poll });
            (await evaluator.Evaluate(View(map, 1, 2), Hour, 5)).ShouldBeNull();
        }
        (await evaluator.Evaluate(View(map, 1, 2), Hour, 5)).ShouldNotBeNull().Uncovered.ShouldBe(Samples.AllPartitions);
    }

    [Fact]
    public async Task A_node_with_a_different_backup_destination_is_reported()
    {
        using var directory = new TemporaryDirectory();
        (BackupFolder folder, ClusterMap map) = (Samples.FolderIn(directory), Samples.Map(2));
        await UploadSnapshot(folder, map, 0);
        (await new BackupEvaluator(folder, Request).Evaluate(View(map), Hour, 5)).ShouldNotBeNull()
            .Nodes[1].Problem.ShouldContain("set the same backup-destination");
    }

    [Fact]
    public void Backups_are_scheduled_at_fixed_times_and_an_incomplete_backup_is_retried_soon()
    {
        BackupCatalog daily = BackupCatalog.Empty with { Policy = new BackupPolicy(24 * Hour, 0, false) };
        BackupCatalog.Empty.NextBackupMs.ShouldBeNull();
        daily.NextBackupMs.ShouldBe(0);
        (daily with { Backups = [Backup(30)] }).NextBackupMs.ShouldBe(48 * Hour);
        (daily with { Backups = [Backup(30, isComplete: false)] }).NextBackupMs.ShouldBe((30 * Hour) + (Hour / 4));
    }

    [Fact]
    public void The_last_good_backup_never_expires()
    {
        BackupCatalog catalog = BackupCatalog.Empty with
        {
            Policy = new BackupPolicy(0, 10 * Hour, false),
            Backups = [Backup(1), Backup(2), Backup(3), Backup(4, isComplete: false), Backup(95, isComplete: false)],
            Verifications = new Dictionary<string, Verification> { ["3"] = new("3", 9, 0, ["damaged"]) },
        };
        catalog.Expired(100 * Hour).Select(static backup => backup.Id).ShouldBe(["1", "4"]);
        catalog.Expired(1_000 * Hour).Select(static backup => backup.Id).ShouldBe(["1", "4"]);
        (catalog with { Backups = [.. catalog.Backups, Backup(96)] }).Expired(100 * Hour).Count().ShouldBe(4);
        (catalog with { Policy = BackupPolicy.None }).Expired(100 * Hour).ShouldBeEmpty();
    }

    [Fact]
    public void A_backup_with_a_future_timestamp_is_detected()
    {
        BackupCatalog catalog = BackupCatalog.Empty with { Backups = [Backup(1), Backup(9)] };
        (catalog.FirstInFuture(2 * Hour)?.Id, catalog.FirstInFuture((9 * Hour) - 1_000)?.Id).ShouldBe(("9", null));
    }

    [Fact]
    public async Task A_failed_verification_is_kept_after_its_backup_is_removed()
    {
        using var directory = new TemporaryDirectory();
        BackupFolder folder = Samples.FolderIn(directory);
        using var reader = new BackupCatalogReader(folder);
        foreach (Verification found in (Verification[])[new("1", 5, 0, ["damaged"]), new("2", 6, 0, [])])
            await folder.Write(BackupFolder.FileOf(BackupFolder.Verifications, found.Id), found);

        await reader.Remove(["1", "2"], Hour);
        (reader.Current!.DamageFoundMs, reader.Current.Verifications.Count).ShouldBe((5, 1));
        await reader.Remove([], BackupCatalog.ReverifyAfterMs + Hour);
        reader.Current.Verifications.ShouldBeEmpty();
    }

    [Fact]
    public async Task Expired_backups_are_removed_even_if_the_destination_is_full()
    {
        using var directory = new TemporaryDirectory();
        BackupFolder folder = Samples.FolderIn(directory);
        await folder.Write(BackupFolder.PolicyFile, new BackupPolicy(Hour, Hour, false));
        foreach (Manifest backup in (Manifest[])[Backup(1), Backup(2)])
            await folder.Write(BackupFolder.FileOf(BackupFolder.Backups, backup.Id), backup);
        using var full = new FullDestination(folder.Destination);
        using var reader = new BackupCatalogReader(folder with { Destination = full });
        (var scheduler, BackupCatalog catalog, ClusterView view) = (new BackupScheduler(reader, static _ => { }), await reader.Read(), View(Samples.Map(1)));

        await Should.ThrowAsync<BackupException>(() => scheduler.Step(catalog, view, 1_000, 9 * Hour));
        await Should.ThrowAsync<BackupException>(() => scheduler.RemoveExpired(catalog, view, 9 * Hour));
        reader.Current!.Backups.Select(static backup => backup.Id).ShouldBe(["2"]);
    }

    [Fact]
    public async Task A_node_snapshot_is_kept_if_a_stale_listing_omits_its_backup()
    {
        using var directory = new TemporaryDirectory();
        (BackupFolder folder, ClusterMap map) = (Samples.FolderIn(directory), Samples.Map(1));
        string node = BackupFolder.NameOf(map.Nodes[0]);
        await UploadSnapshot(folder, map, 0);
        await folder.Write(BackupFolder.FileOf(BackupFolder.Backups, Request.Id), Backup(1));
        using var stale = new FullDestination(folder.Destination, unlisted: folder.PathOf(BackupFolder.Backups));

        await new RetentionSweep(folder with { Destination = stale }, node, static () => Task.CompletedTask).Run(0, isArchiving: false, [], long.MaxValue);
        (await folder.Ids(BackupFolder.SnapshotsOf(node))).ShouldBe([Request.Id]);
    }

    [Fact]
    public async Task A_live_node_that_archives_nothing_is_reported()
    {
        using var directory = new TemporaryDirectory();
        (BackupFolder folder, ClusterMap map, var detector) = (Samples.FolderIn(directory), Samples.Map(3), new ArchiveGapDetector());
        await UploadSnapshot(folder, map, 0);
        for (int poll = 0; poll < 2 * ArchiveGapDetector.PollsPerCheck; poll++)
        {
            detector.Problem.ShouldBeEmpty();
            await detector.Step(folder, new BackupPolicy(0, 0, Archives: true), View(map, down: 1));
        }
        detector.Problem.ShouldStartWith("node 2 has written nothing");
        await detector.Step(folder, BackupPolicy.None, View(map));
        detector.Problem.ShouldBeEmpty();
    }

    /// <summary>The cut is the point in time at which all nodes take their snapshots.</summary>
    [Theory]
    [InlineData(5L, 5L, 5L, 5L)]
    [InlineData(9L, 5L, 5L, 5L)]
    [InlineData(5L, 8L, 9L, null)]
    [InlineData(5L, 5L, null, null)]
    public void A_common_cut_needs_enough_replicas_that_agree_and_a_cut_time_from_every_node(long? first, long? second, long? third, long? cutMs)
    {
        ClusterMap map = Samples.Map(3);
        long?[] cuts = [first, second, third];
        NodeSnapshot[] nodes = [.. cuts.Select((ms, node) => Samples.Snapshot(map, node) with { CutMs = ms })];
        Coverage.CommonCutMs(nodes, Samples.Partitions, atMs: 1).ShouldBe(cutMs);
    }

    [Fact]
    public async Task The_cut_waits_a_limited_time_for_a_busy_node()
    {
        using var destination = new FakeDestination(pageFiles: 10);
        var folder = new BackupFolder(destination, BackupFolder.NameOf(7), TestContext.Current.CancellationToken);
        ClusterMap map = Samples.Map(3);
        foreach ((int node, long? ms) in new long?[] { 20, 30, null }.Index())
        {
            NodeOutcome outcome = NodeOutcome.Of(map.Nodes[node], "") with { IsUnderWay = true, EarliestCutMs = ms };
            await folder.Write(OutcomeOf(map, node), outcome);
        }
        var evaluator = new BackupEvaluator(folder, Request);

        await evaluator.Evaluate(View(map), elapsedMs: 59_000, nowMs: 1);
        evaluator.ChooseCutMs(View(map)).ShouldBeNull();
        await evaluator.Evaluate(View(map), elapsedMs: 1_000, nowMs: 1);
        evaluator.ChooseCutMs(View(map)).ShouldBe(30);
    }

    private static Manifest Backup(int hour, bool isComplete = true) => new($"{hour}", hour * Hour, hour * Hour, true, [], isComplete ? [] : [0]);

    private static string OutcomeOf(ClusterMap map, int node) => BackupFolder.FileOf(BackupFolder.OutcomesOf(BackupFolder.NameOf(map.Nodes[node])), Request.Id);

    private static async Task UploadSnapshot(BackupFolder folder, ClusterMap map, int node)
    {
        NodeSnapshot snapshot = Samples.Snapshot(map, node);
        await folder.Write(BackupFolder.FileOf(BackupFolder.SnapshotsOf(snapshot.Folder), Request.Id), snapshot);
        await folder.Write(OutcomeOf(map, node), NodeOutcome.Of(map.Nodes[node], ""));
    }

    private static ClusterView View(ClusterMap map, params int[] down) =>
        new(0, map,
            [.. map.Nodes.Select(node =>
            new PeerState(node, !down.Contains(node.Id), [], 0) { IsAlive = !down.Contains(node.Id) })],
            clockIsTrusted: true, MembershipState.Member);

    /// <summary>
    /// A destination whose writes fail for lack of space. It lists the folder <c>unlisted</c> as empty.
    /// </summary>
    private sealed class FullDestination(IBackupDestination inner, string? unlisted = null) : IBackupDestination
    {
        public string Address => inner.Address;

        public async Task<DestinationPage> ListPage(string folder, string after, CancellationToken cancelled) =>
            folder == unlisted ? DestinationPage.Empty : await inner.ListPage(folder, after, cancelled);

        public Task<IReadOnlyList<string>> Folders(string folder, CancellationToken cancelled) => inner.Folders(folder, cancelled);

        public Task<bool> Read(string name, Stream into, CancellationToken cancelled) => inner.Read(name, into, cancelled);

        public Task Write(string name, ArraySegment<byte> content, CancellationToken cancelled) => throw new BackupException("no space left");

        public Task Delete(string name, CancellationToken cancelled) => inner.Delete(name, cancelled);

        public void Dispose()
        {
        }
    }
}
