using Torc.Base;
using Torc.Commands;
using Torc.Node.Clients.Monitoring;
using Torc.Node.Replication.Contracts;
using Torc.Services.Health;

namespace Torc.Tests.Services.Health;

public sealed class LoadHistoryTests
{
    private static readonly CommandTable Commands = CommandFamilies.CreateTable();
    private readonly NodeMetrics _metrics = new(Commands);
    private readonly LoadHistory _history;

    public LoadHistoryTests() => _history = new LoadHistory(counts => counts.Read(Commands, _metrics));

    [Fact]
    public void A_point_covers_only_its_interval_and_excludes_blocking_commands_from_latency()
    {
        Complete("get", 900_000, 1_000);
        Sample(10);
        Complete("get", 100, 95);
        Complete("set", 5_000, 5);
        Complete("blpop", 30_000_000, 20);
        Complete("ping", 0, 500);
        Sample(11);
        _history.Recent.ShouldBeNull();
        Sample(12);

        LoadPoint point = _history.Last(300).ShouldHaveSingleItem();
        (point.AtMs, point.Requests).ShouldBe((12_000, 60));
        point.P50Micros.ShouldBeInRange(100, 113);
        point.P99Micros.ShouldBeInRange(5_000, 5_625);
    }

    [Fact]
    public void Recent_load_covers_ten_seconds_and_the_history_covers_one_hour()
    {
        for (int step = 1; step <= 2_000; step++)
        {
            Complete("get", 100, step > 1_998 ? 100 : 0);
            Sample(2 * step);
        }
        _history.Recent!.Requests.ShouldBe(20);
        _history.Last(4).Select(static point => (point.AtMs, point.Requests))
            .ShouldBe([(3_998_000, 50), (4_000_000, 50)]);
        (_history.Last(0).Length, _history.Last(int.MaxValue).Length).ShouldBe((0, 1_800));
        _history.Last(3_600)[0].AtMs.ShouldBe(402_000);
    }

    [Fact]
    public void A_point_records_the_memory_use_at_the_end_of_its_interval()
    {
        var memory = new Queue<long>([500, 700, 600]);
        var history = new LoadHistory(counts => counts.MemoryBytes = memory.Dequeue());
        for (int second = 2; second <= 6; second += 2)
            history.Sample(new Instant(second * 1_000_000L, second * 1_000L));
        history.Last(60).Select(static point => point.MemoryBytes).ShouldBe([700, 600]);
    }

    [Fact]
    public void A_counter_reset_does_not_give_a_negative_load()
    {
        Complete("get", 100, 50);
        Sample(2);
        _metrics.Commands[Commands.Find("get")!.Number].Reset();
        Sample(4);
        _history.Recent.ShouldBe(new LoadPoint(4_000, 0, 0, 0, 0, 0));
    }

    [Fact]
    public void Only_OOM_and_DISKFULL_count_as_refusals_for_lack_of_space()
    {
        Sample(2);
        foreach (string code in (string[])["OOM", "DISKFULL", "TIMEOUT", "WRONGTYPE"])
            _metrics.Errors.Add(System.Text.Encoding.ASCII.GetBytes($"-{code} text\r\n"));
        Sample(4);
        (_history.Recent!.SpaceRefusals, _history.Recent.Failures).ShouldBe((1, 1.5));
    }

    private void Complete(string command, long micros, int calls) => _metrics.Completed(Commands.Find(command)!, micros, calls);

    private void Sample(int second) => _history.Sample(new Instant(second * 1_000_000L, second * 1_000L));
}
