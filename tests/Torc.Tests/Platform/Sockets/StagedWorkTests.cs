using System.Collections.Concurrent;
using Torc.Platform.Runtime;
using Torc.Platform.Sockets;

namespace Torc.Tests.Platform.Sockets;

/// <summary>
/// Tests staged work, which an event loop postpones for a limited time while another thread blocks it.
/// </summary>
public sealed class StagedWorkTests : IDisposable
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);
    private readonly BlockingCollection<string> _ran = [];
    private readonly EventLoop _loop;

    public StagedWorkTests()
    {
        _loop = new EventLoop(0, static () => HostClock.Now, ringBuffers: 0, error => _ran.Add(error.ToString()));
        _loop.Start();
    }

    public void Dispose()
    {
        _loop.Dispose();
        _ran.Dispose();
    }

    [Fact]
    public void Unblocked_work_runs_before_blocked_work()
    {
        Stage(new Work("blocked", _ran, blockedChecks: 1), new Work("free", _ran, blockedChecks: 0));

        Next().ShouldBe("free");
        Next().ShouldBe("blocked");
    }

    [Fact]
    public void Work_that_stays_blocked_eventually_runs_exactly_once()
    {
        var work = new Work("stuck", _ran, long.MaxValue);
        Stage(work, work);

        Next().ShouldBe("stuck");
        Stage(new Work("later", _ran, blockedChecks: 0));
        Next().ShouldBe("later");
    }

    private void Stage(params Work[] works) =>
        _loop.Post(() => Array.ForEach(works, work => _loop.StageInRound(work, commands: 1)));

    private string? Next() => _ran.TryTake(out string? name, MaxWait) ? name : null;

    private sealed class Work(string name, BlockingCollection<string> ran, long blockedChecks) : IStagedWork
    {
        private long _checks;

        public bool IsBlocked => _checks++ < blockedChecks;

        public void RunInRound() => ran.Add(name);
    }
}
