using Torc.Platform.Runtime;

namespace Torc.Tests.Platform.Runtime;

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
    public void Memory_is_released_within_a_minute_of_a_burst_and_collections_then_stop()
    {
        Advance(seconds: 10, megabytesPerSecond: 100);
        _collectedAt.ShouldBeEmpty("the runtime collects by itself while the allocation rate is high");
        Advance(seconds: 60, megabytesPerSecond: 0);
        _collectedAt.Count.ShouldBe(2);
        Advance(seconds: 3_600, megabytesPerSecond: 0);
        _collectedAt.Count.ShouldBe(3);
    }

    [Fact]
    public void Slow_allocation_triggers_a_collection_only_after_a_threshold()
    {
        Advance(seconds: 30, megabytesPerSecond: 1);
        _collectedAt.ShouldBeEmpty();
        Advance(seconds: 10, megabytesPerSecond: 1);
        _collectedAt.Count.ShouldBe(1);
    }

    [Fact]
    public void An_overloaded_node_is_not_paused_for_a_garbage_collection()
    {
        Advance(seconds: 1, megabytesPerSecond: 100);
        Advance(seconds: 60, megabytesPerSecond: 0, waitsPerSecond: 1);
        _collectedAt.ShouldBeEmpty();
        Advance(seconds: 10, megabytesPerSecond: 0);
        _collectedAt.Count.ShouldBe(1);
    }

    private void Advance(int seconds, int megabytesPerSecond, int waitsPerSecond = 0)
    {
        for (int second = 0; second < seconds; second++)
        {
            _seconds++;
            _collector.Tick(_allocated += (long)megabytesPerSecond * MegaByte, _waits += waitsPerSecond);
        }
    }
}
