using Torc.Hosting.Shards;

namespace Torc.Tests.Hosting.Shards;

/// <summary>
/// Tests how much of the managed heap large rows and indexes may use. Sizes are in megabytes. The limit is 1,000, of
/// which a tenth is reserved. <c>Measure</c> returns true to request a garbage collection (GC).
/// </summary>
public sealed class HeapBudgetTests
{
    private readonly HeapBudget _budget = new(1_000L << 20);

    [Fact]
    public void Other_heap_growth_lowers_the_large_row_budget_only_if_it_survives_a_GC()
    {
        Measure(heap: 650, large: 600, collection: 1).ShouldBeFalse();

        Measure(heap: 800, large: 600, collection: 1).ShouldBeTrue();
        (_budget.LargeBytesMax >> 20).ShouldBe(850);

        Measure(heap: 700, large: 600, collection: 2).ShouldBeFalse();
        (_budget.LargeBytesMax >> 20).ShouldBe(800);
    }

    [Fact]
    public void A_full_node_requests_a_GC_periodically_to_find_released_memory()
    {
        Measure(heap: 900, large: 500, collection: 1, second: 1).ShouldBeFalse();
        Measure(heap: 900, large: 500, collection: 1, second: 20).ShouldBeFalse();
        Measure(heap: 900, large: 500, collection: 1, second: 40).ShouldBeTrue();

        Measure(heap: 550, large: 500, collection: 2, second: 41);

        Measure(heap: 550, large: 500, collection: 2, second: 400).ShouldBeFalse();
    }

    [Fact]
    public void Garbage_is_collected_long_before_the_heap_has_doubled()
    {
        Measure(heap: 280, large: 250, collection: 1, second: 100).ShouldBeFalse();

        Measure(heap: 340, large: 250, collection: 1, second: 105).ShouldBeFalse("the last collection is too recent");
        Measure(heap: 310, large: 250, collection: 1, second: 120).ShouldBeFalse("there is little garbage");
        Measure(heap: 600, large: 570, collection: 1, second: 130).ShouldBeFalse("the data has grown");
        Measure(heap: 340, large: 250, collection: 1, second: 135).ShouldBeTrue();
    }

    [Fact]
    public void Indexes_get_the_memory_that_large_rows_do_not_use()
    {
        Measure(heap: 750, large: 700, collection: 1);

        (_budget.IndexBytesMax >> 20).ShouldBe(200);
    }

    private bool Measure(long heap, long large, long collection, long second = 0) =>
        _budget.Measure(heap << 20, large << 20, collection, second * 1_000_000);
}
