using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Storage.Segments;

namespace Torc.Tests.Storage;

/// <summary>Fails bursts of reads at every point of a recovery, on a disk whose data is intact.</summary>
public sealed class RecoveryReadErrorTests
{
    private const int Keys = 12;

    private static readonly StorageOptions Options = StoreHarness.Small(16_384) with { SupportsEditRecords = true };

    public static TheoryData<int> Bursts => [1, 2, 6, int.MaxValue];

    [Theory]
    [MemberData(nameof(Bursts))]
    public void The_only_replica_opens_with_all_its_data_or_not_at_all(int burst)
    {
        StorageOptions options = Options with { HasOnlyReplica = true };
        int refusals = 0;
        foreach (CrashableDisk disk in FailingDisks(burst))
        {
            StoreHarness? opened = null;
            try
            {
                opened = new StoreHarness(disk, options);
            }
            catch (UnreadableLogException refusal)
            {
                refusal.Message.ShouldMatch(@"^shard 0: segment-\w+\.torc cannot be read");
                refusals++;
            }
            disk.HealReads();
            using StoreHarness store = opened ?? new StoreHarness(disk, options);
            HasAllRows(store).ShouldBeTrue();
        }
        refusals.ShouldBePositive();
    }

    [Theory]
    [MemberData(nameof(Bursts))]
    public void A_replica_that_skips_unreadable_records_is_not_proved_complete(int burst)
    {
        int opened = 0;
        foreach (CrashableDisk disk in FailingDisks(burst))
        {
            OpenOutcome outcome =
                ShardStore.Open(disk, Options, default, out ShardStore? store, out RecoveryReport first);
            store?.Dispose();
            if (outcome == OpenOutcome.Unreadable)
                continue;
            opened++;
            if (first.LogProvedComplete)
                first.Records.ShouldBe(Keys);
            disk.HealReads();
            using var reopened = new StoreHarness(disk, Options);
            if (!HasAllRows(reopened))
                (first.LogProvedComplete, reopened.Report.LogProvedComplete).ShouldBe((false, false));
        }
        opened.ShouldBePositive();
    }

    [Fact]
    public void A_segment_whose_header_a_rescue_tool_has_zeroed_keeps_its_records()
    {
        CrashableDisk disk = DiskAfterPowerLoss();
        ZeroHeaders(disk, segments: 1);
        using var store = new StoreHarness(disk, Options with { HasOnlyReplica = true });
        HasAllRows(store).ShouldBeTrue();
        store.Report.LogProvedComplete.ShouldBeFalse();
    }

    [Fact]
    public void A_log_whose_headers_are_all_zeroed_is_not_mistaken_for_a_new_log()
    {
        var disk = new CrashableDisk();
        var store = new StoreHarness(disk, Options);
        store.Put(NameOf(0), RowOf(version: 1));
        store.CloseClean();
        ZeroHeaders(disk, segments: int.MaxValue);
        ShardStore.Open(disk, Options, default, out _, out _).ShouldBe(OpenOutcome.Unreadable);
    }

    private static void ZeroHeaders(CrashableDisk disk, int segments)
    {
        foreach (DiskFileInfo segment in disk.List()
            .Where(static file => FileNames.Parse(file.Name, out _) == FileRole.Segment).Take(segments))
        {
            using IDiskFile file = disk.Open(segment.Name);
            file.Write(0, new byte[SegmentHeader.Bytes]).ShouldBe(DiskOutcome.Done);
        }
    }

    /// <summary>Returns a disk for each read of an undisturbed recovery, whose burst starts at that read.</summary>
    private static IEnumerable<CrashableDisk> FailingDisks(int burst)
    {
        CrashableDisk undisturbed = DiskAfterPowerLoss();
        long readsBefore = undisturbed.Calls.Reads;
        new StoreHarness(undisturbed, Options).Dispose();
        for (int successes = 0; successes < undisturbed.Calls.Reads - readsBefore; successes++)
        {
            CrashableDisk disk = DiskAfterPowerLoss();
            disk.FailNextReads(burst, successes);
            yield return disk;
        }
    }

    /// <summary>Writes and edits rows, and loses the durable offset's file, which is never synced.</summary>
    private static CrashableDisk DiskAfterPowerLoss()
    {
        var disk = new CrashableDisk();
        using (var store = new StoreHarness(disk, Options))
        {
            for (int key = 0; key < Keys; key++)
            {
                store.Put(NameOf(key), RowOf(version: 1));
                store.Put(NameOf(key), RowOf(version: 2));
                store.RunUntilIdle();
            }
        }
        disk.Delete(DurableOffsetFile.FileName);
        return disk;
    }

    private static bool HasAllRows(StoreHarness store) =>
        Enumerable.Range(0, Keys).All(key => store.Get(NameOf(key)) == RowOf(version: 2));

    private static Name NameOf(int key) => new(0, 0, $"key{key}");

    private static Row RowOf(uint version) => new(default, version, new string('x', 1_500) + version);
}
