using Torc.Server.Platform.Runtime;

namespace Torc.Tests.Server.Platform.Runtime;

public sealed class IdleMemoryTrimmerTests
{
    private const int MegaByte = 1 << 20;
    private readonly List<int> _collectedAt = [];
    private readonly IdleMemoryTrimmer _collector;
    private long _allocated;
    private long _waits;
    private int _seconds;

    public IdleMemoryTrimmerTests() => _collector = new IdleMemoryTrimmer(() => _collectedAt.Add(_seconds));

    [Fact]
    public void After_a_burst_memory_is_given_back_within_a_minute_and_then_there_is_rest()
    {
        Pass(seconds: 10, megaBytesEach: 100);
        _collectedAt.ShouldBeEmpty("the runtime collects by itself while the allocation rate is high");
        Pass(seconds: 60, megaBytesEach: 0);
        _collectedAt.Count.ShouldBe(2);
        Pass(seconds: 3_600, megaBytesEach: 0);
        _collectedAt.Count.ShouldBe(3);
    }

    [Fact]
    public void Little_by_little_it_takes_much_to_be_worth_it()
    {
        Pass(seconds: 30, megaBytesEach: 1);
        _collectedAt.ShouldBeEmpty();
        Pass(seconds: 10, megaBytesEach: 1);
        _collectedAt.Count.ShouldBe(1);
    }

    [Fact]
    public void An_overloaded_node_is_not_stopped_for_a_collection()
    {
        Pass(seconds: 1, megaBytesEach: 100);
        Pass(seconds: 60, megaBytesEach: 0, waitsEach: 1);
        _collectedAt.ShouldBeEmpty();
        Pass(seconds: 10, megaBytesEach: 0);
        _collectedAt.Count.ShouldBe(1);
    }

    private void Pass(int seconds, int megaBytesEach, int waitsEach = 0)
    {
        for (int second = 0; second < seconds; second++)
        {
            _seconds++;
            _collector.Look(_allocated += (long)megaBytesEach * MegaByte, _waits += waitsEach);
        }
    }
}
