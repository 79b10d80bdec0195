using Torc.Cli.Client;
using Torc.Cli.Migration.Target;

namespace Torc.Tests.Cli.Migration;

public sealed class EvictionCountsTests
{
    [Theory]
    [InlineData(3_600, 500, false, 0)]
    [InlineData(3_600, 0, true, 0)]
    [InlineData(4, 500, true, 500)]
    public void A_process_without_a_baseline_counts_all_evictions_only_if_it_started_during_the_import(
        int uptimeSeconds, int counter, bool isCertain, long evicted)
    {
        var counts = new EvictionCounts();
        counts.TryAdd(Info("first", 3_600, 70), importSeconds: null).ShouldBeTrue();

        counts.TryAdd(Info("late", uptimeSeconds, counter), importSeconds: 10).ShouldBe(isCertain);

        counts.Evicted.ShouldBe(evicted);
        counts.TryAdd(Info("late", uptimeSeconds + 1, counter + 3), importSeconds: 11).ShouldBeTrue();
        counts.TryAdd(Info("first", 3_611, 72), importSeconds: 11).ShouldBeTrue();
        counts.Evicted.ShouldBe(evicted + 5);
    }

    private static InfoFields Info(string process, int uptimeSeconds, int counter) =>
        new($"run_id:{process}\r\nuptime_in_seconds:{uptimeSeconds}\r\nevicted_keys:{counter}");
}
