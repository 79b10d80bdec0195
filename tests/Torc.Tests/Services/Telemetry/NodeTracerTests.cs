using System.Diagnostics;
using Torc.Base;
using Torc.Commands;
using Torc.Node.Clients.Monitoring;
using Torc.Node.Replication.Contracts;
using Torc.Services.Telemetry;

namespace Torc.Tests.Services.Telemetry;

public sealed class NodeTracerTests : IDisposable
{
    private static readonly CommandSpec Get = CommandFamilies.CreateTable().Find("get")!;
    private readonly ActivitySource _source = new(nameof(NodeTracerTests));
    private readonly List<Activity> _spans = [];
    private readonly ActivityListener _listener;

    public NodeTracerTests()
    {
        _listener = new ActivityListener
        {
            ShouldListenTo = source => source == _source,
            Sample = static (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = _spans.Add
        };
        ActivitySource.AddActivityListener(_listener);
    }

    public void Dispose()
    {
        _listener.Dispose();
        _source.Dispose();
    }

    [Theory]
    [InlineData(25_000, 250_000)]
    [InlineData(0, 1)]
    public void A_span_lasts_from_arrival_to_reply(long micros, long ticks)
    {
        new NodeTracer(_source, 1).Answered(Command(micros, isSlow: false), "$1\r\nx\r\n"u8);
        Activity span = _spans.ShouldHaveSingleItem();
        (span.DisplayName, span.StartTimeUtc, span.Duration.Ticks, span.Status).ShouldBe(
            ("GET", DateTime.UnixEpoch.AddSeconds(100).AddMicroseconds(-micros), ticks, ActivityStatusCode.Unset));
    }

    [Fact]
    public void A_command_that_is_neither_slow_nor_sampled_allocates_nothing()
    {
        var tracer = new NodeTracer(_source, 0);
        tracer.Answered(Command(50, isSlow: false), "+OK\r\n"u8);
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 0; i < 1_000; i++)
            tracer.Answered(Command(50, isSlow: false), "+OK\r\n"u8);
        (GC.GetAllocatedBytesForCurrentThread() - before, _spans.Count).ShouldBe((0, 0));
    }

    [Fact]
    public void Spans_of_slow_commands_are_rate_limited_without_displacing_sampled_spans()
    {
        var tracer = new NodeTracer(_source, 1);
        for (int i = 0; i < 2 * NodeTracer.SpansPerSecondMax; i++)
            tracer.Answered(Command(20_000, isSlow: true), "+OK\r\n"u8);
        tracer.Answered(Command(50, isSlow: false), "+OK\r\n"u8);
        tracer.Answered(Command(20_000, isSlow: true, second: 101), "+OK\r\n"u8);
        _spans.Count.ShouldBe(NodeTracer.SpansPerSecondMax + 2);
    }

    [Fact]
    public void A_span_records_only_a_known_error_code_and_never_the_message()
    {
        var tracer = new NodeTracer(_source, 1);
        tracer.Answered(Command(50, isSlow: false), "-TIMEOUT of user:1\r\n"u8);
        tracer.Answered(Command(50, isSlow: false), "-VALUE that a script has read\r\n"u8);
        _spans.Select(static span => (span.GetTagItem("error.type"), span.Status, span.StatusDescription))
            .ShouldBe([("TIMEOUT", ActivityStatusCode.Error, null), ("ERR", ActivityStatusCode.Error, null)]);
    }

    private static AnsweredCommand Command(long micros, bool isSlow, int second = 100) =>
        new(Get, micros, new Instant(second * 1_000_000L, second * 1_000L), isSlow, 0, "10.0.0.1:5");
}
