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
    public void A_record_in_the_page_cache_is_read_without_blocking(int rowBytes)
    {
        ColdRead read = PrepareColdRead(rowBytes);
        read.TryRunInline().ShouldBeTrue();
        ResultOf(read).ShouldBe(new string('r', rowBytes));
    }

    [Fact]
    public void A_failed_nonblocking_read_falls_back_to_a_blocking_read()
    {
        ColdRead read = PrepareColdRead(rowBytes: 200);
        _disk.FailNextReads(1);
        read.TryRunInline().ShouldBeFalse();
        read.Run(_disk);
        ResultOf(read).ShouldBe(new string('r', 200));
    }

    [Fact]
    public void A_large_record_always_needs_a_blocking_read()
    {
        UseSegmentsOf(256 << 10);
        ColdRead read = PrepareColdRead(rowBytes: 70_000);
        read.TryRunInline().ShouldBeFalse();
        read.Run(_disk);
        ResultOf(read).ShouldBe(new string('r', 70_000));
    }

    [Fact]
    public void A_cold_read_whose_result_is_used_twice_is_counted_once()
    {
        ColdRead read = PrepareColdRead(rowBytes: 200);
        read.TryRunInline().ShouldBeTrue();
        ResultOf(read);
        ResultOf(read);
        _harness.Store.Statistics.ColdReadsTotal.ShouldBe(1);
    }

    [Fact]
    public void A_long_record_returns_to_memory_only_if_it_is_read_again_soon()
    {
        UseSegmentsOf(2 << 20);
        for (int key = 0; key < 2_000; key++)
            _harness.Put(new Name(0, 0, $"key{key}"), new Row(RecordFlags.None, 1, new string('r', 8_000)));
        _harness.RunUntilIdle();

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

    private ColdRead PrepareColdRead(int rowBytes)
    {
        for (int step = 0; step < Keys; step++)
            _harness.Put(new Name(0, 0, "key" + step), new Row(RecordFlags.None, 1, new string('r', rowBytes)));
        _harness.RunUntilIdle();
        _harness.Store.Find(new RecordKey(0, 0, "key0"u8), null, out _, out ColdRead? cold).ShouldBe(FindOutcome.Cold);
        return cold!;
    }

    private string ResultOf(ColdRead read)
    {
        _harness.Store.Find(new RecordKey(0, 0, "key0"u8), read, out RecordView view, out _).ShouldBe(FindOutcome.Found);
        return StoreHarness.Text(view.Row);
    }
}
