using Torc.Node;
using Torc.Node.Clients.Monitoring;

namespace Torc.Tests.Node.Clients.Monitoring;

public sealed class LatencyMonitorTests
{
    private const long SecondMs = 1_000;

    [Fact]
    public void Nothing_is_kept_while_it_is_off_or_below_the_threshold()
    {
        var monitor = new LatencyMonitor();
        monitor.Observe(LatencyEvent.Command, 5_000_000, SecondMs);
        monitor.FromMs = 10;
        monitor.Observe(LatencyEvent.Command, 9_999, SecondMs);
        monitor.Seen.ShouldBeEmpty();
    }

    [Fact]
    public void A_second_has_one_sample_and_the_newest_seconds_are_kept()
    {
        var monitor = new LatencyMonitor { FromMs = 10 };
        monitor.Observe(LatencyEvent.LogSync, 900_000, 0);
        for (int second = 1; second <= LatencyMonitor.SamplesMax + 5; second++)
        {
            monitor.Observe(LatencyEvent.LogSync, 20_000, second * SecondMs);
            monitor.Observe(LatencyEvent.LogSync, 30_000, second * SecondMs + 500);
            monitor.Observe(LatencyEvent.LogSync, 10_000, second * SecondMs + 900);
        }
        LatencySeries series = monitor[LatencyEvent.LogSync];
        series.Samples.Length.ShouldBe(LatencyMonitor.SamplesMax);
        series.Samples.ShouldAllBe(static sample => sample.Milliseconds == 30);
        series.Samples[0].UnixSeconds.ShouldBe(6);
        series.MillisecondsMax.ShouldBe(900);
        monitor.Seen.ShouldBe([LatencyEvent.LogSync]);
        monitor.Reset(LatencyEvent.LogSync).ShouldBeTrue();
        monitor.Reset(LatencyEvent.LogSync).ShouldBeFalse();
        monitor.Seen.ShouldBeEmpty();
    }

    [Fact]
    public void A_command_that_takes_long_is_noted_and_one_that_does_not_is_not()
    {
        var cluster = new LoopCluster(nodes: 3, options: new NodeOptions { LatencyMonitorFromMs = 100 });
        cluster[0].Call("SET", "key", "value").ShouldBe("+OK");
        cluster[0].Call("LATENCY", "LATEST").ShouldBe("*0");
        cluster.Cut(1, 0);
        cluster.Cut(2, 0);
        cluster[0].Send("SET", "key", "value").ShouldBe("", "the replicas' replies are delayed");
        cluster.Elapse(200);
        cluster.Heal(1, 0);
        cluster.Heal(2, 0);
        cluster.Run();
        cluster[0].TakeOutput().ShouldBe("+OK");
        cluster[0].Call("LATENCY", "LATEST").ShouldMatch(@"^\*1 \*4 \$7 command :\d+ :200 :200$");
    }

    [Fact]
    public void Every_event_is_found_by_its_name()
    {
        foreach (LatencyEvent happened in Enum.GetValues<LatencyEvent>())
            LatencyMonitor.Find(LatencyMonitor.NameOf(happened).ToUpperInvariant()).ShouldBe(happened);
        LatencyMonitor.Find("fork").ShouldBeNull();
    }
}
