using Torc.Platform.Runtime;
using Torc.Platform.Sockets;

namespace Torc.Tests.Platform.Sockets;

public sealed class EventLoopTests
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    /// <summary>Models a scan of all keys, where each step schedules the next step.</summary>
    [Fact]
    public void Work_that_keeps_rescheduling_itself_does_not_starve_other_work()
    {
        Exception? failure = null;
        using var loop = new EventLoop(0, static () => HostClock.Now, ringBuffers: 0, error => failure = error);
        loop.Start();
        var scan = new EndlessScan(loop);
        loop.Post(scan);
        scan.Started.Wait(MaxWait).ShouldBeTrue();
        using var otherWorkRan = new ManualResetEventSlim();
        loop.Post(otherWorkRan.Set);
        bool hasRun = otherWorkRan.Wait(MaxWait);
        scan.IsStopped = true;
        hasRun.ShouldBeTrue("other work was starved");
        failure.ShouldBeNull();
    }

    /// <summary>
    /// Duplicate posts are common in the server, where every completed disk read posts the same work item to resume its
    /// shard.
    /// </summary>
    [Fact]
    public void Work_that_is_posted_repeatedly_runs_once_per_loop_iteration()
    {
        using var loop = new EventLoop(0, static () => HostClock.Now, ringBuffers: 0, static error => throw error);
        loop.Start();
        CountedWork first = new(), second = new();
        using var done = new ManualResetEventSlim();
        loop.Post(() =>
        {
            for (int read = 0; read < 100; read++)
                loop.Post(read % 2 == 0 ? first : second);
            loop.Post(() =>
            {
                loop.Post(second);
                loop.Post(done.Set);
            });
        });
        done.Wait(MaxWait).ShouldBeTrue();
        (first.Runs, second.Runs).ShouldBe((1, 2));
    }

    private sealed class CountedWork : IRoundWork
    {
        public int Runs { get; private set; }

        public void RunInRound() => Runs++;
    }

    private sealed class EndlessScan(EventLoop loop) : IRoundWork
    {
        private int _turns;

        public ManualResetEventSlim Started { get; } = new();

        public volatile bool IsStopped;

        public void RunInRound()
        {
            if (++_turns == 100)
                Started.Set();
            if (!IsStopped)
                loop.RunTurnInRound(this, 1);
        }
    }
}
