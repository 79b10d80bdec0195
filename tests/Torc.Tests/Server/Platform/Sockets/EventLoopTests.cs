using Torc.Server.Platform.Runtime;
using Torc.Server.Platform.Sockets;

namespace Torc.Tests.Server.Platform.Sockets;

public sealed class EventLoopTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Models a scan of all keys, where each step schedules the next step.</summary>
    [Fact]
    public void Turns_that_bring_turns_let_others_come_between()
    {
        Exception? failure = null;
        using var loop = new EventLoop(0, static () => HostClock.Now, ringBuffers: 0, error => failure = error);
        loop.Start();
        var walk = new EndlessWalk(loop);
        loop.Post(walk);
        walk.IsUnderWay.Wait(Patience).ShouldBeTrue();
        using var came = new ManualResetEventSlim();
        loop.Post(came.Set);
        bool hasCome = came.Wait(Patience);
        walk.IsOver = true;
        hasCome.ShouldBeTrue("other work was starved");
        failure.ShouldBeNull();
    }

    /// <summary>Each completed disk read posts its shard to the event loop, so duplicate posts are common.</summary>
    [Fact]
    public void Work_that_is_posted_repeatedly_runs_once_in_a_round()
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
        done.Wait(Patience).ShouldBeTrue();
        (first.Runs, second.Runs).ShouldBe((1, 2));
    }

    private sealed class CountedWork : IRoundWork
    {
        public int Runs { get; private set; }

        public void RunInRound() => Runs++;
    }

    private sealed class EndlessWalk(EventLoop loop) : IRoundWork
    {
        private int _turns;

        public ManualResetEventSlim IsUnderWay { get; } = new();

        public volatile bool IsOver;

        public void RunInRound()
        {
            if (++_turns == 100)
                IsUnderWay.Set();
            if (!IsOver)
                loop.RunTurnInRound(this, 1);
        }
    }
}
