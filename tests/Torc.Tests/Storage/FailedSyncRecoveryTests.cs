using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Tests.Platform.Encryption;

namespace Torc.Tests.Storage;

/// <summary>A sync fails, the process restarts with the same page cache, and the power fails later.</summary>
public sealed class FailedSyncRecoveryTests
{
    private const int SegmentBytes = 16 << 10;

    private readonly CrashableDisk _disk = new();
    private readonly PrefixModel _model = new();
    private int _written;

    [Theory]
    [InlineData(false, 1, 0)]
    [InlineData(false, 20, 0)]
    [InlineData(false, 35, 0)]
    [InlineData(false, 35, 1)]
    [InlineData(true, 20, 0)]
    [InlineData(true, 35, 0)]
    public void Whatever_a_restart_recovers_survives_a_power_loss(bool isEncrypted, int rows, int successfulSyncs)
    {
        using var harness = new StoreHarness(Disk(isEncrypted), StoreHarness.Small(SegmentBytes));
        WriteDurably(harness, 12);
        Write(harness, rows);

        _disk.FailNextSync(successfulSyncs);
        Should.Throw<DiskFailedException>(() => harness.Flush());

        RestartAndLosePower(harness, isEncrypted);
    }

    [Fact]
    public void A_shutdown_is_not_clean_if_syncing_its_marker_failed()
    {
        using var harness = new StoreHarness(_disk, StoreHarness.Small(SegmentBytes));
        WriteDurably(harness, 12);
        harness.Store.CloseClean().ShouldBe(PutOutcome.Done);

        _disk.FailNextSync(successesBefore: 1);
        Should.Throw<DiskFailedException>(() => harness.Flush());

        RestartAndLosePower(harness, isEncrypted: false).CleanStop.ShouldBeFalse();
    }

    [Fact]
    public void Unsynced_records_of_a_killed_process_are_kept_and_made_durable()
    {
        StorageOptions options = StoreHarness.Small(SegmentBytes) with { Durability = Durability.EverySecond };
        using var harness = new StoreHarness(_disk, options);
        WriteDurably(harness, 12);
        Write(harness, 10);
        harness.Store.BeginWrite()!.Run(_disk);
        _model.BecameDurable(long.MaxValue);

        RestartAndLosePower(harness, isEncrypted: false);
    }

    /// <summary>Returns the report of the first restart.</summary>
    private RecoveryReport RestartAndLosePower(StoreHarness harness, bool isEncrypted)
    {
        _disk.Restart();
        harness.Reopen(Disk(isEncrypted));
        RecoveryReport report = harness.Report;
        report.Damages.ShouldBeEmpty();
        SortedDictionary<Name, Row> recovered = harness.ScanAll(1, 1, 100);
        _model.IsPossible(recovered).ShouldBeTrue();
        _model.ResetTo(recovered);
        WriteDurably(harness, 5);

        _disk.Crash(new SeededRandom(1), new CrashOptions { Mode = CrashMode.DropUnsynced });
        harness.Reopen(Disk(isEncrypted));

        harness.Report.Damages.ShouldBeEmpty();
        harness.ScanAll(1, 1, 100).Keys.ShouldBe(_model.Current().Keys);
        return report;
    }

    private IDisk Disk(bool isEncrypted) => isEncrypted ? _disk.EncryptedWith(1) : _disk;

    private void WriteDurably(StoreHarness harness, int rows)
    {
        Write(harness, rows);
        harness.RunUntilIdle();
        _model.BecameDurable(harness.Store.DurableOffset);
    }

    private void Write(StoreHarness harness, int rows)
    {
        for (int i = 0; i < rows; i++)
        {
            var name = new Name(0, 0, $"key{++_written}");
            var row = new Row(RecordFlags.None, (UInt128)_written, new string('v', 400));
            harness.Put(name, row);
            _model.Record(harness.Store.AppendedOffset, all => all[name] = row);
            harness.Maintain();
        }
    }
}
