using System.Diagnostics;
using Torc.Cli.Bench.Driving;

namespace Torc.Tests.Cli.Bench.Driving;

/// <summary>
/// Tests when the load generator sends requests and when it ends a run. The tests pass the time as an argument, so they
/// never sleep.
/// </summary>
public sealed class PacingTests
{
    private static readonly long Second = Stopwatch.Frequency;

    [Fact]
    public void With_a_target_rate_operations_are_due_at_even_intervals()
    {
        var schedule = new Schedule(10, beganAt: 5 * Second);
        schedule.Due(5 * Second - 1, 100).ShouldBe(0);
        schedule.Due(5 * Second, 100).ShouldBe(1);
        schedule.Take(5 * Second).ShouldBe(5 * Second);
        schedule.NextDueAt.ShouldBe(5 * Second + Second / 10);
        schedule.Due(5 * Second + Second / 20, 100).ShouldBe(0);
    }

    [Fact]
    public void The_latency_of_a_delayed_operation_is_measured_from_its_due_time()
    {
        var schedule = new Schedule(10, beganAt: 0);
        schedule.Due(Second, 4).ShouldBe(4);
        schedule.Due(Second, 100).ShouldBe(11);
        Enumerable.Range(0, 11).Select(_ => schedule.Take(Second)).ShouldBe(Enumerable.Range(0, 11).Select(static i => i * Second / 10));
        schedule.Due(Second, 100).ShouldBe(0);
    }

    [Fact]
    public void Without_a_target_rate_operations_are_always_due_and_timed_from_now()
    {
        var schedule = new Schedule(0, beganAt: 0);
        schedule.HasRate.ShouldBeFalse();
        schedule.Due(7, 16).ShouldBe(16);
        schedule.Take(7).ShouldBe(7);
    }

    [Fact]
    public void The_request_limit_is_exact_and_excludes_the_warm_up()
    {
        var phase = new Phase(measureFrom: 100, measureUntil: 200, requests: 50);
        phase.ReserveOperations(99, 16).ShouldBe(16);
        Enumerable.Range(0, 5).Select(_ => phase.ReserveOperations(1_000, 16)).ShouldBe([16, 16, 16, 2, 0]);
    }

    [Fact]
    public void Without_a_request_limit_the_run_ends_at_the_time_limit()
    {
        var phase = new Phase(measureFrom: 100, measureUntil: 200, requests: 0);
        phase.IsMeasured(99).ShouldBeFalse();
        phase.IsMeasured(100).ShouldBeTrue();
        phase.ReserveOperations(199, 16).ShouldBe(16);
        phase.ReserveOperations(200, 16).ShouldBe(0);
    }

    [Fact]
    public void A_canceled_run_allows_no_more_requests()
    {
        var phase = new Phase(measureFrom: 0, measureUntil: 200, requests: 100);
        phase.Cancel();
        phase.ReserveOperations(10, 16).ShouldBe(0);
    }
}
