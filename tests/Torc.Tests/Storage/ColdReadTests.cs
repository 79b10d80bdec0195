using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Storage;

/// <summary>
/// Tests cold reads, which fetch records that are only on disk. The caller first tries a nonblocking read from the page
/// cache, and falls back to a blocking read, which the server runs on another thread.
/// </summary>
public sealed class ColdReadTests : IDisposable
{
    private const int Keys = 400;
    private CrashableDisk _disk = new();
    private StoreHarness _harness;

    public ColdReadTests() => _harness = new StoreHarness(
        _disk, StoreHarness.Small(16 << 10) with { ResidentBytesMax = 4 * (16 << 10), CompactionLiveRatioMax = 0 });

    public void Dispose() => _harness.Dispose();

    [Theory]
    [InlineData(200)]
    [InlineData(2_000)]
    [InlineData(5_000)]
    public void What_the_system_has_in_memory_is_read_at_once(int rowBytes)
    {
        ColdRead read = ReadOfFirst(rowBytes);
        read.TryRunAtOnce().ShouldBeTrue();
        RowOfFirst(read).ShouldBe(new string('r', rowBytes));
    }

    [Fact]
    public void A_record_that_cannot_be_had_at_once_is_read_later()
    {
        ColdRead read = ReadOfFirst(rowBytes: 200);
        _disk.FailNextReads(1);
        read.TryRunAtOnce().ShouldBeFalse();
        read.Run(_disk);
        RowOfFirst(read).ShouldBe(new string('r', 200));
    }

    [Fact]
    public void A_large_record_is_read_later()
    {
        UseSegmentsOf(256 << 10);
        ColdRead read = ReadOfFirst(rowBytes: 70_000);
        read.TryRunAtOnce().ShouldBeFalse();
        read.Run(_disk);
        RowOfFirst(read).ShouldBe(new string('r', 70_000));
    }

    [Fact]
    public void A_read_that_is_looked_at_twice_counts_once()
    {
        ColdRead read = ReadOfFirst(rowBytes: 200);
        read.TryRunAtOnce().ShouldBeTrue();
        RowOfFirst(read);
        RowOfFirst(read);
        _harness.Store.Statistics.ColdReadsTotal.ShouldBe(1);
    }

    [Fact]
    public void A_long_record_returns_to_memory_only_if_it_is_read_again_soon()
    {
        UseSegmentsOf(2 << 20);
        for (int key = 0; key < 2_000; key++)
            _harness.Put(new Name(0, 0, $"key{key}"), new Row(RecordFlags.None, 1, new string('r', 8_000)));
        _harness.Settle();

        for (int read = 0; read < 1_000; read++)
            _harness.Get(new Name(0, 0, $"key{read % 500}")).ShouldNotBeNull();
        Enumerable.Range(0, 500).Count(IsResident).ShouldBeLessThan(50);

        _harness.Get(new Name(0, 0, "key600"));
        _harness.Get(new Name(0, 0, "key600"));
        IsResident(600).ShouldBeTrue();

        bool IsResident(int key) =>
            _harness.Store.Find(new RecordKey(0, 0, StoreHarness.Bytes($"key{key}")), null, out _, out _)
                == FindOutcome.Found;
    }

    private void UseSegmentsOf(int bytes)
    {
        _harness.Dispose();
        _disk = new CrashableDisk();
        _harness = new StoreHarness(_disk, StoreHarness.Small(bytes) with { ResidentBytesMax = 4L * bytes });
    }

    private ColdRead ReadOfFirst(int rowBytes)
    {
        for (int step = 0; step < Keys; step++)
            _harness.Put(new Name(0, 0, "key" + step), new Row(RecordFlags.None, 1, new string('r', rowBytes)));
        _harness.Settle();
        _harness.Store.Find(new RecordKey(0, 0, "key0"u8), null, out _, out ColdRead? cold).ShouldBe(FindOutcome.Cold);
        return cold!;
    }

    private string RowOfFirst(ColdRead read)
    {
        _harness.Store.Find(new RecordKey(0, 0, "key0"u8), read, out RecordView view, out _).ShouldBe(FindOutcome.Found);
        return StoreHarness.Text(view.Row);
    }
}
