using Torc.Hosting.Shards;

namespace Torc.Tests.Hosting.Shards;

/// <summary>Tests how much of <c>maxmemory</c> each shard's store may use.</summary>
public sealed class MemorySharesTests
{
    private const long Limit = 100_000;
    private readonly MemoryShares _shares = new();

    [Fact]
    public void Stores_share_the_memory_that_the_rest_of_the_process_does_not_use() => ComputeShare(other: 19_000, 40_000, 40_000).ShouldBe(40_000);

    [Fact]
    public void Memory_that_one_store_does_not_need_goes_to_the_other() => ComputeShare(other: 19_000, 70_000, 0).ShouldBeInRange(78_000, 80_000);

    [Fact]
    public void A_separate_limit_for_the_stores_also_applies() => _shares.Update(Limit, storesBytesMax: 10_000, 30_000, [5_000, 5_000]).ShouldBe(5_000);

    [Fact]
    public void Only_a_sustained_rise_in_other_memory_use_shrinks_the_share()
    {
        ComputeShare(other: 19_000, 80_000);
        ComputeShare(other: 49_000, 80_000).ShouldBe(80_000);
        ComputeShare(other: 49_000, 80_000).ShouldBe(80_000);
        ComputeShare(other: 49_000, 80_000).ShouldBe(50_000);
        ComputeShare(other: 19_000, 50_000).ShouldBeInRange(50_001, 55_000);
        Enumerable.Range(0, 2_000).Max(_ => ComputeShare(other: 19_000, 50_000)).ShouldBeInRange(79_500, 80_000);
    }

    [Fact]
    public void Stores_keep_a_minimum_share_if_the_limit_is_too_low()
    {
        ComputeShare(other: 2 * Limit, 0).ShouldBe(Limit / 8);
        _shares.IsLimitTooLow.ShouldBeTrue();
    }

    private long ComputeShare(long other, params long[] used) => _shares.Update(Limit, long.MaxValue, other + used.Sum(), used);
}
