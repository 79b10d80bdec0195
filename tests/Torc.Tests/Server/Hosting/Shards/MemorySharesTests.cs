using Torc.Server.Hosting.Shards;

namespace Torc.Tests.Server.Hosting.Shards;

/// <summary>Tests how much of <c>maxmemory</c> each shard's store may use.</summary>
public sealed class MemorySharesTests
{
    private const long Limit = 100_000;
    private readonly MemoryShares _shares = new();

    [Fact]
    public void They_get_what_all_else_leaves() => Look(other: 19_000, 40_000, 40_000).ShouldBe(40_000);

    [Fact]
    public void What_one_does_not_need_goes_to_the_other() => Look(other: 19_000, 70_000, 0).ShouldBeInRange(78_000, 80_000);

    [Fact]
    public void A_limit_of_their_own_counts_too() => _shares.Look(Limit, storesBytesMax: 10_000, 30_000, [5_000, 5_000]).ShouldBe(5_000);

    [Fact]
    public void What_is_there_for_a_moment_evicts_nothing_and_what_stays_does()
    {
        Look(other: 19_000, 80_000);
        Look(other: 49_000, 80_000).ShouldBe(80_000);
        Look(other: 49_000, 80_000).ShouldBe(80_000);
        Look(other: 49_000, 80_000).ShouldBe(50_000);
        Look(other: 19_000, 50_000).ShouldBeInRange(50_001, 55_000);
        Enumerable.Range(0, 2_000).Max(_ => Look(other: 19_000, 50_000)).ShouldBeInRange(79_500, 80_000);
    }

    [Fact]
    public void They_keep_a_part_of_a_limit_that_is_too_low()
    {
        Look(other: 2 * Limit, 0).ShouldBe(Limit / 8);
        _shares.IsTooLow.ShouldBeTrue();
    }

    private long Look(long other, params long[] used) => _shares.Look(Limit, long.MaxValue, other + used.Sum(), used);
}
