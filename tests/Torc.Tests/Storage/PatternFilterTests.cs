using Torc.Storage;
using Torc.Storage.Log;
using Torc.Storage.Segments;

namespace Torc.Tests.Storage;

public sealed class PatternFilterTests
{
    [Fact]
    public void The_cache_levels_off_while_compaction_replaces_the_segments()
    {
        const int liveSegments = 5, segmentsWritten = 200;
        using var segments = new SegmentTable(StorageOptions.SegmentBytesMin, memorySlotsMax: 1);
        var filter = new PatternFilter(segments, logId: 1, new NoKey());
        int cachedMax = 0;

        for (int sequence = 1; sequence <= segmentsWritten; sequence++)
        {
            segments.Add(sequence).HasHintFile = true;
            if (segments.InLogOrder.Count > liveSegments)
                segments.Remove(segments.InLogOrder[0]);
            foreach (Segment segment in segments.InLogOrder)
                filter.OnReading(segment, new ColdRead(logId: 1, earlier: null));
            cachedMax = Math.Max(cachedMax, filter.CachedSegments);
        }

        cachedMax.ShouldBeInRange(liveSegments, (2 * liveSegments) + 1);
    }

    private sealed class NoKey : IKeyPattern
    {
        public bool Matches(ReadOnlySpan<byte> key) => false;

        public bool IsSameAs(IKeyPattern other) => other is NoKey;
    }
}
