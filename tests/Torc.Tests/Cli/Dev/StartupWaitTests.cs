using Torc.Cli.Dev;

namespace Torc.Tests.Cli.Dev;

public sealed class StartupWaitTests
{
    [Fact]
    public async Task A_slow_start_is_reported_once_and_waited_for()
    {
        int polls = 0;
        int notices = 0;

        await StartupWait.Until(
            () => Task.FromResult(++polls == 3), () => notices++, new HourPerReading(), CancellationToken.None);

        (polls, notices).ShouldBe((3, 1));
    }

    [Fact]
    public async Task The_wait_can_be_canceled_while_a_node_does_not_respond()
    {
        using var stop = new CancellationTokenSource();
        var silent = new TaskCompletionSource<bool>();
        Task wait = StartupWait.Until(() => silent.Task, static () => { }, TimeProvider.System, stop.Token);

        await stop.CancelAsync();

        await Should.ThrowAsync<OperationCanceledException>(wait);
    }

    /// <summary>A clock that advances by one hour each time it is read.</summary>
    private sealed class HourPerReading : TimeProvider
    {
        private long _seconds;

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => _seconds += 3600;
    }
}
