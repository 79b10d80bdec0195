using Torc.Node;
using Torc.Node.Clients.Monitoring;

namespace Torc.Tests.Node.Clients.Monitoring;

public sealed class LatencyMonitorTests
{
    private const long SecondMs = 1_000;

    [Fact]
    public void Nothing_is_recorded_while_the_monitor_is_off_or_below_its_threshold()
    {
        var monitor = new LatencyMonitor();
        monitor.Observe(LatencyEvent.Command, 5_000_000, SecondMs);
        monitor.ThresholdMs = 10;
        monitor.Observe(LatencyEvent.Command, 9_999, SecondMs);
        monitor.EventsWithSamples.ShouldBeEmpty();
    }

    [Fact]
    public void The_monitor_keeps_the_worst_sample_of_each_recent_second()
    {
        var monitor = new LatencyMonitor { ThresholdMs = 10 };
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
        monitor.EventsWithSamples.ShouldBe([LatencyEvent.LogSync]);
        monitor.Reset(LatencyEvent.LogSync).ShouldBeTrue();
        monitor.Reset(LatencyEvent.LogSync).ShouldBeFalse();
        monitor.EventsWithSamples.ShouldBeEmpty();
    }

    [Fact]
    public void Only_slow_commands_are_recorded()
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
        foreach (LatencyEvent latencyEvent in Enum.GetValues<LatencyEvent>())
            LatencyMonitor.Find(LatencyMonitor.NameOf(latencyEvent).ToUpperInvariant()).ShouldBe(latencyEvent);
        LatencyMonitor.Find("fork").ShouldBeNull();
    }
}
