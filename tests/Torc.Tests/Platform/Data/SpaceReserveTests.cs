using System.IO.Compression;
using Torc.Platform.Data;
using Torc.Simulator.Disks;
using Torc.Storage.Disk;

namespace Torc.Tests.Platform.Data;

public sealed class SpaceReserveTests
{
    private const int FileBytes = 20_000;
    private readonly CrashableDisk _disk = new();

    [Fact]
    public void Files_can_be_replaced_repeatedly_on_a_full_disk()
    {
        using var reserve = new SpaceReserve(_disk);
        Replace(reserve, 0).ShouldBe(DiskOutcome.Done);
        reserve.IsFullyReserved.ShouldBeTrue();
        FillDisk();
        for (byte version = 1; version < 200; version++)
        {
            Replace(reserve, version).ShouldBe(DiskOutcome.Done);
            Content().ShouldBe(Version(version));
        }
        reserve.IsFullyReserved.ShouldBeTrue("the space of the old file returns to the reserve");
    }

    [Fact]
    public void A_later_run_refills_the_reserve_as_soon_as_there_is_space()
    {
        using (var reserve = new SpaceReserve(_disk))
        {
            FillDisk();
            Replace(reserve, 1).ShouldBe(DiskOutcome.Full, "the disk filled up before any space was reserved");
            reserve.IsFullyReserved.ShouldBeFalse();
        }
        using var later = new SpaceReserve(_disk);
        later.TryFill();
        later.IsFullyReserved.ShouldBeFalse();
        _disk.CapacityBytes = long.MaxValue;
        later.TryFill();
        later.IsFullyReserved.ShouldBeTrue();
        FillDisk();
        Replace(later, 2).ShouldBe(DiskOutcome.Done);
    }

    [Fact]
    public void The_reserve_takes_its_full_size_on_a_file_system_that_compresses()
    {
        using (var reserve = new SpaceReserve(_disk))
            reserve.TryFill();
        byte[] content = new byte[SpaceReserve.Bytes], compressed = new byte[2 * SpaceReserve.Bytes];
        using IDiskFile file = _disk.Open(SpaceReserve.FileName);
        file.Read(0, content).ShouldBe(DiskOutcome.Done);

        BrotliEncoder.TryCompress(content, compressed, out int compressedBytes, quality: 5, window: 22).ShouldBeTrue();
        compressedBytes.ShouldBeGreaterThanOrEqualTo(SpaceReserve.Bytes);
    }

    private static byte[] Version(byte version) => [.. Enumerable.Repeat(version, FileBytes)];

    private static DiskOutcome Replace(SpaceReserve reserve, byte version) => reserve.Write("MAP", Version(version));

    private byte[]? Content() => ReplacedFile.Read(_disk, "MAP", FileBytes, out _);

    private long UsedBytes() => _disk.List().Sum(static file => file.Length);

    private void FillDisk() => _disk.CapacityBytes = UsedBytes();
}
