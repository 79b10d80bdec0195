using Torc.Core.Maps;
using Torc.Services.Backups.Repository;
using Torc.Services.Backups.Scheduling;

namespace Torc.Tests.Services.Backups;

/// <summary>
/// Counts the object store requests that operations make on one node's 30-day backup archive. The archive has an
/// increment and a log chunk every five seconds, a base snapshot every six hours, and a gap on the tenth day. Listing
/// either of its two folders in full would take 519 requests.
/// </summary>
public sealed class LongArchiveTests(ITestOutputHelper output)
{
    private const long StartMs = 1_790_000_000_000, StepMs = 5_000, BaseMs = 6 * 3_600_000, DayMs = 86_400_000;
    private const long GapMs = StartMs + (10 * DayMs), EndMs = StartMs + (30 * DayMs);
    private const int StepsPerBase = (int)(BaseMs / StepMs);

    private static readonly ClusterMap Map = Samples.Map(1);
    private static readonly NodeSnapshot Snapshot = Samples.Snapshot(Map, 0);
    private static readonly string Node = Snapshot.Folder;

    [Fact]
    public async Task No_operation_lists_the_whole_archive()
    {
        using var destination = new FakeDestination { Generate = Content };
        var folder = new BackupFolder(destination, BackupFolder.NameOf(7), TestContext.Current.CancellationToken);
        Append(destination, folder, StartMs, EndMs - BaseMs);
        await Sweep(folder, oldestMs: 0);
        Append(destination, folder, EndMs - BaseMs, EndMs);

        await Measure(destination, "status", listsMax: 12, getsMax: 1, async () =>
            (await new RecoveryWindows(folder).Periods())[Node]
                .ShouldBe([new Period(StartMs, GapMs - StepMs), new Period(GapMs, EndMs)]));

        destination.MustOverlap = static request => request.StartsWith("GET", StringComparison.Ordinal)
            && request.Contains("/archive/", StringComparison.Ordinal)
                && !request.Contains("base", StringComparison.Ordinal);
        await Measure(destination, "two points in time", listsMax: 22, getsMax: StepsPerBase + 5, async () =>
        {
            var archive = new RecoveryWindows(folder);
            foreach (long ms in (long[])[StartMs + (20 * DayMs) - 1, StartMs + (20 * DayMs) - StepMs])
                (await archive.RestorePointAt(ms)).Nodes.ShouldHaveSingleItem().TakenMs.ShouldBe(ms);
        });

        SegmentPiece lost = ChunkAt(GapMs);
        SegmentPiece[] uploaded =
            [lost, ChunkAt(StartMs + StepMs),
                .. Enumerable.Range(1, StepsPerBase).Select(static step => ChunkAt(EndMs - (step * StepMs)))];
        await Measure(destination, "a snapshot", listsMax: 7, getsMax: 0, async () =>
            (await folder.MissingPieces(Node, uploaded)).ShouldBe([lost]));

        await Measure(destination, "a sweep that keeps all", listsMax: 16, getsMax: 1, () => Sweep(folder, oldestMs: 0));
        destination.Count("DELETE").ShouldBe(0);

        const int bases = 120;
        await Measure(destination, "a sweep of six hours", listsMax: 22, getsMax: bases + 1,
            () => Sweep(folder, StartMs + BaseMs));
        destination.Count("DELETE").ShouldBe((2 * StepsPerBase) - 1);
        (await new RecoveryWindows(folder).Periods())[Node][0].FromMs.ShouldBe(StartMs + BaseMs);
    }

    [Fact]
    public async Task A_retention_sweep_keeps_the_base_snapshot_that_precedes_a_lost_one()
    {
        using var destination = new FakeDestination { Generate = Content };
        var folder = new BackupFolder(destination, BackupFolder.NameOf(7), TestContext.Current.CancellationToken);
        const long lostMs = StartMs + BaseMs;
        Append(destination, folder, StartMs, lostMs + BaseMs + StepMs);
        await Sweep(folder, oldestMs: 0);
        await folder.Delete(new ArchiveFile(lostMs, lostMs).PathIn(Node));

        await Sweep(folder, oldestMs: lostMs + StepMs);

        (await new RecoveryWindows(folder).RestorePointAt(lostMs + (2 * StepMs))).Nodes.ShouldHaveSingleItem();
    }

    private static Task Sweep(BackupFolder folder, long oldestMs) =>
        new RetentionSweep(folder, Node, static () => Task.CompletedTask).Run(oldestMs, isArchiving: true, [], EndMs);

    private static SegmentPiece ChunkAt(long ms) => new($"{ArchiveFile.FormatTime(ms)}-00", 0, 1);

    private static void Append(FakeDestination destination, BackupFolder folder, long fromMs, long toMs)
    {
        for (long ms = fromMs; ms < toMs; ms += StepMs)
        {
            if ((ms - StartMs) % BaseMs == 0)
                destination.AddName(folder.PathOf(new ArchiveFile(ms, ms).PathIn(Node)));
            if (ms + StepMs == GapMs)
                continue;
            destination.AddName(folder.PathOf(new ArchiveFile(ms, ms + StepMs).PathIn(Node)));
            destination.AddName(folder.PathOf($"{BackupFolder.PiecesOf(Node)}/{ChunkAt(ms + StepMs).Name}"));
        }
    }

    private static byte[] Content(string name) => name.Contains("base", StringComparison.Ordinal)
        ? ChecksummedJson.Encode(Snapshot)
        : ChecksummedJson.Encode(new ArchiveRange(0, 0, [], [new ShardArchiveRange(0, [], Snapshot.Shards[0])]));

    private async Task Measure(FakeDestination destination, string operation, int listsMax, int getsMax, Func<Task> run)
    {
        destination.Requests.Clear();
        await run();
        output.WriteLine(
            $"{operation}: {destination.Count("LIST")} LIST, {destination.Count("GET")} GET, {destination.Count("DELETE")} DELETE");
        destination.Count("LIST").ShouldBeLessThanOrEqualTo(listsMax, operation);
        destination.Count("GET").ShouldBeLessThanOrEqualTo(getsMax, operation);
    }
}
