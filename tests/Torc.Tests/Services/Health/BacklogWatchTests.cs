using Torc.Base;
using Torc.Services.Health;
using Torc.Storage;

namespace Torc.Tests.Services.Health;

public sealed class BacklogWatchTests
{
    private static readonly Backlogs None = new(0, 0, 0);
    private readonly BacklogWatch _watch = new();
    private long _seconds;

    [Fact]
    public void Each_backlog_is_reported_by_itself_after_a_minute_above_its_limit()
    {
        After(60, expiryLagMs: 11_000).ShouldBe(None);
        After(1, expiryLagMs: 12_000).ShouldBe(new Backlogs(12, 0, 0));
        After(60, collectionLagMs: 61_000).ShouldBe(None);
        After(1, collectionLagMs: 62_000).ShouldBe(new Backlogs(0, 62, 0));
        After(60, compactionBytes: 300 << 20).ShouldBe(None);
        After(1, compactionBytes: 300 << 20).ShouldBe(new Backlogs(0, 0, 300 << 20));
        After(1).ShouldBe(None);
    }

    [Fact]
    public void Large_backlogs_that_keep_being_cleared_are_not_reported()
    {
        for (int burst = 0; burst < 3; burst++)
        {
            After(50, 3_600_000, 3_600_000, 10L << 30).ShouldBe(None);
            After(1);
        }
    }

    [Fact]
    public void Backlogs_within_their_limits_are_not_reported() =>
        After(600, 10_000, 60_000, 256 << 20).ShouldBe(None);

    /// <summary>Samples once a second. The compaction backlog is that of a shard with 1 GiB of live data.</summary>
    private Backlogs After(int samples, long expiryLagMs = 0, long collectionLagMs = 0, long compactionBytes = 0)
    {
        StoreStatistics[] shards =
        [
            new() { LiveBytes = 1 << 30, CompactionBacklogBytes = compactionBytes },
            new() { CompactionBacklogBytes = 1 << 20 },
        ];
        for (int sample = 0; sample < samples; sample++, _seconds++)
            _watch.Sample(expiryLagMs, collectionLagMs, shards, new Instant(_seconds * 1_000_000, _seconds * 1_000));
        return _watch.Current;
    }
}
