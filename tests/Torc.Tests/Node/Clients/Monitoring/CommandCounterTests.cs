using Torc.Node.Clients.Monitoring;

namespace Torc.Tests.Node.Clients.Monitoring;

public sealed class CommandCounterTests
{
    [Fact]
    public void A_striped_counter_sums_and_resets_correctly_with_more_threads_than_stripes()
    {
        const int threads = 40, rounds = 1_000;
        var counter = new CommandCounter("get");
        Thread[] counting = [.. Enumerable.Range(0, threads).Select(number => new Thread(() =>
        {
            for (int round = 0; round < rounds; round++)
                counter.Count(micros: number == 0 ? 1_023 : 3, calls: 2);
        }))];

        Array.ForEach(counting, static thread => thread.Start());
        Array.ForEach(counting, static thread => thread.Join());

        counter.Calls.ShouldBe(threads * rounds * 2);
        counter.Micros.ShouldBe((1_023 + ((threads - 1) * 3)) * rounds * 2);
        counter.InBucket(10).ShouldBe(rounds * 2);
        counter.Percentile(0.5).ShouldBe(3);
        counter.Percentile(0.99).ShouldBe(1_023);
        counter.Reset();
        (counter.Calls, counter.Micros).ShouldBe((0, 0));
    }
}
