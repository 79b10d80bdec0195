using Torc.Base;
using Torc.Commands;
using Torc.Node.Clients.Monitoring;
using Torc.Node.Replication.Contracts;
using Torc.Server.Services.Health;

namespace Torc.Tests.Server.Services.Health;

public sealed class LoadHistoryTests
{
    private static readonly CommandTable Commands = CommandFamilies.CreateTable();
    private readonly NodeMetrics _metrics = new(Commands);
    private readonly LoadHistory _history;

    public LoadHistoryTests() => _history = new LoadHistory(counts => counts.Read(Commands, _metrics));

    [Fact]
    public void A_point_has_only_what_came_in_its_step_and_no_time_of_what_is_made_to_wait()
    {
        Complete("get", 900_000, 1_000);
        Look(10);
        Complete("get", 100, 95);
        Complete("set", 5_000, 5);
        Complete("blpop", 30_000_000, 20);
        Complete("ping", 0, 500);
        Look(11);
        _history.Recent.ShouldBeNull();
        Look(12);

        LoadPoint point = _history.Last(300).ShouldHaveSingleItem();
        (point.AtMs, point.Requests).ShouldBe((12_000, 60));
        point.P50Micros.ShouldBeInRange(100, 113);
        point.P99Micros.ShouldBeInRange(5_000, 5_625);
    }

    [Fact]
    public void The_recent_load_is_of_ten_seconds_and_an_hour_is_kept()
    {
        for (int step = 1; step <= 2_000; step++)
        {
            Complete("get", 100, step > 1_998 ? 100 : 0);
            Look(2 * step);
        }
        _history.Recent!.Requests.ShouldBe(20);
        _history.Last(4).Select(static point => (point.AtMs, point.Requests))
            .ShouldBe([(3_998_000, 50), (4_000_000, 50)]);
        (_history.Last(0).Length, _history.Last(int.MaxValue).Length).ShouldBe((0, 1_800));
        _history.Last(3_600)[0].AtMs.ShouldBe(402_000);
    }

    [Fact]
    public void A_point_has_the_memory_at_its_end()
    {
        var memory = new Queue<long>([500, 700, 600]);
        var history = new LoadHistory(counts => counts.MemoryBytes = memory.Dequeue());
        for (int second = 2; second <= 6; second += 2)
            history.Look(new Instant(second * 1_000_000L, second * 1_000L));
        history.Last(60).Select(static point => point.MemoryBytes).ShouldBe([700, 600]);
    }

    [Fact]
    public void Counters_that_were_reset_give_no_load_below_nothing()
    {
        Complete("get", 100, 50);
        Look(2);
        _metrics.Commands[Commands.Find("get")!.Number].Reset();
        Look(4);
        _history.Recent.ShouldBe(new LoadPoint(4_000, 0, 0, 0, 0, 0));
    }

    private void Complete(string command, long micros, int calls) => _metrics.Completed(Commands.Find(command)!, micros, calls);

    private void Look(int second) => _history.Look(new Instant(second * 1_000_000L, second * 1_000L));
}
