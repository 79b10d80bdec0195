using Torc.Base;
using Torc.Platform.Encryption;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Tests.Storage;
using Torc.Tests.Storage.Large;

namespace Torc.Tests.Platform.Encryption;

/// <summary>Tests the storage engine on top of an encrypted disk.</summary>
public sealed class EncryptedStoreTests
{
    private const string PlaintextMarker = "secret";
    private static readonly StorageOptions Options = StoreHarness.Small() with { ReservedSegments = 1, ResidentBytesMax = 5 * 4096, EditedRowBytesMin = 64 };

    private readonly SeededRandom _random = new(21);
    private readonly PrefixModel _model = new();
    private CrashableDisk _rawDisk = new();
    private int _version;

    /// <summary>
    /// The store starts unencrypted. Encryption is then enabled, the key is rotated, and encryption is disabled, with
    /// writes during each phase.
    /// </summary>
    [Theory]
    [InlineData(512, CrashMode.KeepSubset)]
    [InlineData(4096, CrashMode.KeepPrefix)]
    public void A_crash_at_any_disk_operation_loses_no_durable_data_and_reports_no_corruption(int sectorBytes, CrashMode mode)
    {
        using var harness = new StoreHarness(_rawDisk, Options);
        Write(harness, 30);
        int images = 0;
        foreach (int[] keys in (int[][])[[1], [2, 1], [TestKeys.None, 2]])
        {
            harness.RunUntilIdle();
            _model.BecameDurable(harness.Store.DurableOffset);
            bool isOpen = false;
            _rawDisk.BeforeMutation = _ =>
            {
                if (isOpen)
                    _model.BecameDurable(harness.Store.DurableOffset);
                for (int image = 0; image < 2; image++, images++)
                {
                    var options = new CrashOptions { Mode = mode, SectorBytes = sectorBytes, TearSectors = image == 1 };
                    using var recovered = new StoreHarness(_rawDisk.CrashClone(_random, options).EncryptedWith(keys), Options);
                    recovered.Report.Damages.ShouldBeEmpty($"image {images}");
                    _model.IsPossible(recovered.ScanAll(1, 1, 100)).ShouldBeTrue($"image {images}");
                }
            };
            EncryptedDisk disk = Reopen(harness, keys);
            isOpen = true;
            Write(harness, 40);
            harness.RunUntilIdle();
            _rawDisk.BeforeMutation = null;
            disk.Outdated.ShouldBeEmpty();
        }
        images.ShouldBeGreaterThan(500);
    }

    [Fact]
    public void Old_data_stays_readable_and_is_rewritten_until_no_file_needs_a_previous_key()
    {
        using var harness = new StoreHarness(_rawDisk, Options with { LargeRows = new LargeText.Maker(), ResidentBytesMax = 1 << 20 });
        Write(harness, 100);
        harness.RunUntilIdle();
        PlaintextFiles().ShouldNotBeEmpty();
        foreach (int[] keys in (int[][])[[1], [2, 1], [3, 2]])
        {
            EditLargeRow(harness);
            EncryptedDisk disk = Reopen(harness, keys);
            disk.Outdated.ShouldNotBeEmpty();
            PrefixModel.IsSame(harness.ScanAll(1, 1, 100), _model.Current()).ShouldBeTrue();

            harness.RunUntilIdle();

            harness.Store.Statistics.LargeRows.ShouldBeGreaterThan(0);
            disk.Outdated.ShouldBeEmpty();
            PlaintextFiles().ShouldBeEmpty();
            _rawDisk.List().Where(static file => file.Length > 1_000).ShouldAllBe(file => file.Name.Contains(TestKeys.Id(keys[0])));
        }
        Reopen(harness, [3]);
        harness.Report.Damages.ShouldBeEmpty();
        PrefixModel.IsSame(harness.ScanAll(1, 1, 100), _model.Current()).ShouldBeTrue();
    }

    [Fact]
    public void A_flipped_bit_corrupts_only_one_record()
    {
        using var harness = new StoreHarness(_rawDisk.EncryptedWith(1), Options);
        for (int key = 0; key < 10; key++)
            harness.Put(new Name(0, 0, $"key{key}"), new Row(RecordFlags.None, 1, new string('v', 100)));
        harness.CloseClean();
        _rawDisk.FlipBits(_rawDisk.List().First(static file => file.Name.StartsWith("segment-", StringComparison.Ordinal)).Name, 400, 1, 1, _random);

        Reopen(harness, [1]);

        harness.Report.Damages.ShouldHaveSingleItem();
        harness.ScanAll(1, 1, 100).Count.ShouldBe(9);
    }

    [Fact]
    public void A_full_disk_loses_nothing_and_key_rotation_resumes_when_there_is_space()
    {
        _rawDisk = new CrashableDisk(12 * 4096);
        using var harness = new StoreHarness(_rawDisk.EncryptedWith(1), Options);
        int count = 0;
        while (harness.TryPut(new Name(0, 0, $"key{count}"), new Row(RecordFlags.None, 1, new string('v', 200)))
            is var outcome && outcome != PutOutcome.DiskFull)
        {
            count += outcome == PutOutcome.Done ? 1 : 0;
            harness.RunUntilIdle();
        }

        EncryptedDisk disk = Reopen(harness, [2, 1]);
        harness.RunUntilIdle();
        harness.ScanAll(1, 1, 100).Count.ShouldBe(count);
        _rawDisk.CapacityBytes *= 2;
        harness.RunUntilIdle();

        disk.Outdated.ShouldBeEmpty();
        Reopen(harness, [2]);
        harness.ScanAll(1, 1, 100).Count.ShouldBe(count);
    }

    private EncryptedDisk Reopen(StoreHarness harness, int[] keys)
    {
        EncryptedDisk disk = _rawDisk.EncryptedWith(keys);
        disk.CheckKeys();
        harness.Reopen(disk);
        disk.EraseOutdatedSpares();
        return disk;
    }

    /// <summary>
    /// Writes a large row and then an edit (a delta record) to it. Recovery needs both records, so the store must
    /// rewrite the row in full before it can delete their segments, which use the previous encryption key.
    /// </summary>
    private void EditLargeRow(StoreHarness harness)
    {
        var name = new Name(0, 0, "large");
        var row = new Row(RecordFlags.None, (UInt128)(++_version), PlaintextMarker + new string('l', 1_500));
        Row edited = row with { Version = (UInt128)(++_version), Bytes = row.Bytes + "e" };
        harness.Put(name, row);
        harness.Enlarge(name);
        harness.Put(name, edited);
        _model.Record(harness.Store.AppendedOffset, rows => rows[name] = edited);
        harness.Flush();
    }

    private IEnumerable<DiskFileInfo> PlaintextFiles() => _rawDisk.List().Where(file => _rawDisk.Content(file.Name).Contains(PlaintextMarker, StringComparison.Ordinal));

    private void Write(StoreHarness harness, int steps)
    {
        for (int step = 0; step < steps; step++)
        {
            var name = new Name(0, 0, PlaintextMarker + _random.Below(step % 3 == 0 ? 2 : 25));
            var row = new Row(RecordFlags.None, (UInt128)(++_version), $"{PlaintextMarker} {_version} {new string('y', 120 + _random.Below(300))}");
            harness.Put(name, row);
            _model.Record(harness.Store.AppendedOffset, rows => rows[name] = row);
            if (step % 20 == 19)
            {
                harness.Forget(name);
                _model.Record(harness.Store.AppendedOffset, rows => rows.Remove(name));
            }
            if (step % 3 == 0)
                harness.Flush();
            if (step % 5 == 0)
                harness.Maintain(3);
        }
    }
}
