using Torc.Base;
using Torc.Node.Replication.Repair;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>Tests the token bucket that limits the bytes per second of replica repair.</summary>
public sealed class RepairBudgetTests
{
    private const long Rate = 1_000_000;

    [Fact]
    public void Throughput_stays_close_to_the_configured_rate()
    {
        var budget = new RepairBudget(Rate);
        budget.Refill(default);
        long taken = 0;
        const int rowBytes = 3_000;
        for (int millis = 0; millis < 1_000; millis += 20)
        {
            budget.Refill(At(millis));
            for (; budget.HasRoom; taken += rowBytes)
                budget.Take(rowBytes);
        }
        taken.ShouldBeInRange(Rate * 9 / 10, Rate * 12 / 10);
    }

    [Fact]
    public void A_large_row_delays_later_rows_in_proportion_to_its_size()
    {
        var budget = new RepairBudget(Rate);
        budget.Take((int)Rate * 2);
        int millis = 0;
        for (; !budget.HasRoom; millis += 20)
            budget.Refill(At(millis));
        millis.ShouldBeInRange(1_800, 2_200);
    }

    [Fact]
    public void Idle_time_allows_only_a_small_burst()
    {
        var budget = new RepairBudget(Rate);
        budget.Refill(At(100_000));
        budget.Take((int)Rate / 5);
        budget.HasRoom.ShouldBeFalse();
    }

    private static Instant At(long millis) => new(millis * Instant.MicrosPerMs, 0);
}
