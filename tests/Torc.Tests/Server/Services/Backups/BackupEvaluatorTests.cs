using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Cluster.Control;
using Torc.Server.Services.Backups.Destinations;
using Torc.Server.Services.Backups.Repository;
using Torc.Server.Services.Backups.Scheduling;

namespace Torc.Tests.Server.Services.Backups;

/// <summary>Tests when a backup is due, when it is finished, which partitions it covers, and when it expires.</summary>
public sealed class BackupEvaluatorTests
{
    private const long Hour = 3_600_000;
    private static readonly BackupRequest Asked = new("id", 1, false);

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
    public void Those_left_out_must_be_too_few_to_acknowledge_a_write(int nodes, int dataCentres, ConsistencyLevel level, string present, bool isCovered)
    {
        ClusterMap map = Samples.Map(nodes, level, dataCentres);
        Coverage.Uncovered([.. present.Select(node => Samples.Copy(map, node - '0'))], Samples.Partitions, 1).ShouldBe(isCovered ? [] : Samples.AllPartitions);
    }

    [Fact]
    public void A_copy_that_was_not_whole_counts_for_nothing()
    {
        ClusterMap map = Samples.Map(3);
        Coverage.Uncovered(
            [Samples.Copy(map, 0), Samples.Copy(map, 1, [0, 1, 2, 3]), Samples.Copy(map, 2, [3, 4, 5])],
            Samples.Partitions, 1).ShouldBe([6, 7]);
    }

    [Fact]
    public async Task A_node_that_is_down_is_not_waited_for_when_the_others_suffice()
    {
        using var directory = new TemporaryDirectory();
        (BackupFolder folder, ClusterMap map) = (Samples.FolderIn(directory), Samples.Map(3));
        var judge = new BackupEvaluator(folder, Asked);
        await GivePart(folder, map, 0);
        (await judge.Look(View(map, down: 2), 1_000, 5)).ShouldBeNull();

        await GivePart(folder, map, 1);
        Manifest manifest = (await judge.Look(View(map, down: 2), 0, 5)).ShouldNotBeNull();
        manifest.IsComplete.ShouldBeTrue();
        manifest.Nodes.Select(static node => node.Problem).ShouldBe(["", "", "it is down"]);
    }

    [Fact]
    public async Task A_node_that_is_cut_off_is_waited_for_while_it_writes_to_the_place()
    {
        using var directory = new TemporaryDirectory();
        (BackupFolder folder, ClusterMap map) = (Samples.FolderIn(directory), Samples.Map(3));
        var judge = new BackupEvaluator(folder, Asked);
        await GivePart(folder, map, 0);
        for (int poll = 1; poll <= 3; poll++)
        {
            await folder.Write(OutcomeOf(map, 1), NodeOutcome.Of(map.Nodes[1], "") with { IsUnderWay = true, ToldMs = poll });
            (await judge.Look(View(map, 1, 2), Hour, 5)).ShouldBeNull();
        }
        (await judge.Look(View(map, 1, 2), Hour, 5)).ShouldNotBeNull().Uncovered.ShouldBe(Samples.AllPartitions);
    }

    [Fact]
    public async Task A_node_with_another_place_is_named()
    {
        using var directory = new TemporaryDirectory();
        (BackupFolder folder, ClusterMap map) = (Samples.FolderIn(directory), Samples.Map(2));
        await GivePart(folder, map, 0);
        (await new BackupEvaluator(folder, Asked).Look(View(map), Hour, 5)).ShouldNotBeNull().Nodes[1].Problem.ShouldContain("set the same backup-place");
    }

    [Fact]
    public void The_schedule_goes_by_the_clock_and_tries_again_soon()
    {
        BackupCatalog daily = BackupCatalog.Empty with { Policy = new BackupPolicy(24 * Hour, 0, false) };
        BackupCatalog.Empty.NextMs.ShouldBeNull();
        daily.NextMs.ShouldBe(0);
        (daily with { Backups = [Backup(30)] }).NextMs.ShouldBe(48 * Hour);
        (daily with { Backups = [Backup(30, isComplete: false)] }).NextMs.ShouldBe((30 * Hour) + (Hour / 4));
    }

    [Fact]
    public void The_last_good_backup_never_expires()
    {
        BackupCatalog known = BackupCatalog.Empty with
        {
            Policy = new BackupPolicy(0, 10 * Hour, false),
            Backups = [Backup(1), Backup(2), Backup(3), Backup(4, isComplete: false), Backup(95, isComplete: false)],
            Verifications = new Dictionary<string, Verification> { ["3"] = new("3", 9, 0, ["damaged"]) },
        };
        known.Expired(100 * Hour).Select(static backup => backup.Id).ShouldBe(["1", "4"]);
        known.Expired(1_000 * Hour).Select(static backup => backup.Id).ShouldBe(["1", "4"]);
        (known with { Backups = [.. known.Backups, Backup(96)] }).Expired(100 * Hour).Count().ShouldBe(4);
        (known with { Policy = BackupPolicy.None }).Expired(100 * Hour).ShouldBeEmpty();
    }

    [Fact]
    public void A_backup_of_the_future_is_noticed()
    {
        BackupCatalog known = BackupCatalog.Empty with { Backups = [Backup(1), Backup(9)] };
        (known.FirstAhead(2 * Hour)?.Id, known.FirstAhead((9 * Hour) - 1_000)?.Id).ShouldBe(("9", null));
    }

    [Fact]
    public async Task Word_of_damage_outlives_its_backup()
    {
        using var directory = new TemporaryDirectory();
        BackupFolder folder = Samples.FolderIn(directory);
        using var catalogue = new BackupCatalogReader(folder);
        foreach (Verification found in (Verification[])[new("1", 5, 0, ["damaged"]), new("2", 6, 0, [])])
            await folder.Write(BackupFolder.FileOf(BackupFolder.Verifications, found.Id), found);

        await catalogue.Remove(["1", "2"], Hour);
        (catalogue.Now!.DoubtedMs, catalogue.Now.Verifications.Count).ShouldBe((5, 1));
        await catalogue.Remove([], BackupCatalog.VerifiedLifeMs + Hour);
        catalogue.Now.Verifications.ShouldBeEmpty();
    }

    [Fact]
    public async Task Backups_expire_in_a_place_that_is_full()
    {
        using var directory = new TemporaryDirectory();
        BackupFolder folder = Samples.FolderIn(directory);
        await folder.Write(BackupFolder.PolicyFile, new BackupPolicy(Hour, Hour, false));
        foreach (Manifest backup in (Manifest[])[Backup(1), Backup(2)])
            await folder.Write(BackupFolder.FileOf(BackupFolder.Backups, backup.Id), backup);
        using var full = new Faulty(folder.Place);
        using var catalogue = new BackupCatalogReader(folder with { Place = full });
        (var steward, BackupCatalog known, ClusterView view) = (new BackupScheduler(catalogue, static _ => { }), await catalogue.Read(), View(Samples.Map(1)));

        await Should.ThrowAsync<BackupException>(() => steward.Step(known, view, 1_000, 9 * Hour));
        await Should.ThrowAsync<BackupException>(() => steward.RemoveExpired(known, view, 9 * Hour));
        catalogue.Now!.Backups.Select(static backup => backup.Id).ShouldBe(["2"]);
    }

    [Fact]
    public async Task A_part_stays_when_a_listing_lacks_its_backup()
    {
        using var directory = new TemporaryDirectory();
        (BackupFolder folder, ClusterMap map) = (Samples.FolderIn(directory), Samples.Map(1));
        string node = BackupFolder.NameOf(map.Nodes[0]);
        await GivePart(folder, map, 0);
        await folder.Write(BackupFolder.FileOf(BackupFolder.Backups, Asked.Id), Backup(1));
        using var behind = new Faulty(folder.Place, unlisted: folder.PathOf(BackupFolder.Backups));

        await new RetentionSweep(folder with { Place = behind }, node, static () => Task.CompletedTask).Run(0, isArchiving: false, [], long.MaxValue);
        (await folder.Ids(BackupFolder.PartsOf(node))).ShouldBe([Asked.Id]);
    }

    [Fact]
    public async Task A_living_node_that_archives_nothing_is_named()
    {
        using var directory = new TemporaryDirectory();
        (BackupFolder folder, ClusterMap map, var absentees) = (Samples.FolderIn(directory), Samples.Map(3), new ArchiveGapDetector());
        await GivePart(folder, map, 0);
        for (int poll = 0; poll < 2 * ArchiveGapDetector.PollsPerLook; poll++)
        {
            absentees.Problem.ShouldBeEmpty();
            await absentees.Step(folder, new BackupPolicy(0, 0, Archives: true), View(map, down: 1));
        }
        absentees.Problem.ShouldStartWith("node 2 has written nothing");
        await absentees.Step(folder, BackupPolicy.None, View(map));
        absentees.Problem.ShouldBeEmpty();
    }

    /// <summary>The cut is the point in time at which all nodes take their snapshots.</summary>
    [Theory]
    [InlineData(5L, 5L, 5L, 5L)]
    [InlineData(9L, 5L, 5L, 5L)]
    [InlineData(5L, 8L, 9L, null)]
    [InlineData(5L, 5L, null, null)]
    public void A_common_cut_needs_enough_replicas_and_every_clock(long? first, long? second, long? third, long? cutMs)
    {
        ClusterMap map = Samples.Map(3);
        long?[] cuts = [first, second, third];
        NodeSnapshot[] nodes = [.. cuts.Select((ms, node) => Samples.Copy(map, node) with { CutMs = ms })];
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
        var evaluator = new BackupEvaluator(folder, Asked);

        await evaluator.Look(View(map), passedMs: 59_000, nowMs: 1);
        evaluator.ChooseCutMs(View(map)).ShouldBeNull();
        await evaluator.Look(View(map), passedMs: 1_000, nowMs: 1);
        evaluator.ChooseCutMs(View(map)).ShouldBe(30);
    }

    private static Manifest Backup(int hour, bool isComplete = true) => new($"{hour}", hour * Hour, hour * Hour, true, [], isComplete ? [] : [0]);

    private static string OutcomeOf(ClusterMap map, int node) => BackupFolder.FileOf(BackupFolder.OutcomesOf(BackupFolder.NameOf(map.Nodes[node])), Asked.Id);

    private static async Task GivePart(BackupFolder folder, ClusterMap map, int node)
    {
        NodeSnapshot part = Samples.Copy(map, node);
        await folder.Write(BackupFolder.FileOf(BackupFolder.PartsOf(part.Folder), Asked.Id), part);
        await folder.Write(OutcomeOf(map, node), NodeOutcome.Of(map.Nodes[node], ""));
    }

    private static ClusterView View(ClusterMap map, params int[] down) =>
        new(0, map,
            [.. map.Nodes.Select(node =>
            new PeerState(node, !down.Contains(node.Id), [], 0, 0) { IsAlive = !down.Contains(node.Id) })],
            clockIsTrusted: true, MembershipState.Member);

    /// <summary>
    /// A destination whose writes fail for lack of space. It lists the folder <c>unlisted</c> as empty.
    /// </summary>
    private sealed class Faulty(IBackupDestination place, string? unlisted = null) : IBackupDestination
    {
        public string Address => place.Address;

        public async Task<DestinationPage> ListPage(string folder, string after, CancellationToken cancelled) =>
            folder == unlisted ? DestinationPage.Empty : await place.ListPage(folder, after, cancelled);

        public Task<IReadOnlyList<string>> Folders(string folder, CancellationToken cancelled) => place.Folders(folder, cancelled);

        public Task<bool> Read(string name, Stream into, CancellationToken cancelled) => place.Read(name, into, cancelled);

        public Task Write(string name, ArraySegment<byte> content, CancellationToken cancelled) => throw new BackupException("no space left");

        public Task Delete(string name, CancellationToken cancelled) => place.Delete(name, cancelled);

        public void Dispose()
        {
        }
    }
}
