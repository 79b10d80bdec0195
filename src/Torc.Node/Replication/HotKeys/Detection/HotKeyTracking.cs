namespace Torc.Node.Replication.HotKeys.Detection;

/// <summary>The options of HOTKEYS START.</summary>
internal sealed record TrackingRequest
{
    public bool HasCpu { get; init; } = true;

    public bool HasBytes { get; init; } = true;

    /// <summary>The number of keys to report for each metric.</summary>
    public int Count { get; init; } = 10;

    /// <summary>The duration of the measurement, or 0 to run until HOTKEYS STOP.</summary>
    public long Seconds { get; init; }

    /// <summary>At least one in this many requests is sampled.</summary>
    public int SampleRatio { get; init; } = 1;

    /// <summary>The hash slots to track, in ascending order. An empty array selects all slots.</summary>
    public ushort[] Slots { get; init; } = [];
}

/// <summary>A point in time during a measurement, with the CPU time that the process had used until then.</summary>
internal sealed record TrackingMark(Instant Now, double UserSeconds, double SystemSeconds)
{
    public static TrackingMark Of(Instant now, INodeHost host)
    {
        ProcessDescription process = host.Process;
        return new TrackingMark(now, process.UserSeconds, process.SystemSeconds);
    }
}

/// <summary>
/// One measurement from HOTKEYS START to HOTKEYS STOP. It has its own sketches, whose figures do not decay. Each shard
/// writes its own sketch, and any thread may read them. A sketch is a fixed-size table of the keys with the highest
/// load.
/// </summary>
internal sealed class HotKeyTracking(TrackingRequest request, int shards, TrackingMark start)
{
    private const long MsPerSecond = 1_000;
    private TrackingMark? _end;

    public TrackingRequest Request => request;

    public TrackingMark Start => start;

    /// <summary>The end of the measurement, or null while it is running.</summary>
    public TrackingMark? End => Volatile.Read(ref _end);

    /// <summary>One sketch per shard, for the keys in the requested slots.</summary>
    public KeySketch[] Selected { get; } = [.. Enumerable.Range(0, shards).Select(static _ => new KeySketch())];

    /// <summary>One sketch per shard, for the keys in all other slots.</summary>
    public KeySketch[] Others { get; } =
        [.. Enumerable.Range(0, request.Slots.Length == 0 ? 0 : shards).Select(static _ => new KeySketch())];

    public KeySketch SketchOf(int shard, int slot) =>
        request.Slots.Length == 0 || request.Slots.AsSpan().BinarySearch((ushort)slot) >= 0 ? Selected[shard] : Others[shard];

    /// <summary>Ends the measurement. Returns false if it had already ended.</summary>
    public bool TryEnd(Instant now, INodeHost host) =>
        End is null && Interlocked.CompareExchange(ref _end, TrackingMark.Of(now, host), null) is null;

    public void EndIfDue(Instant now, INodeHost host)
    {
        if (request.Seconds > 0 && now.MsSince(start.Now) >= request.Seconds * MsPerSecond)
            TryEnd(now, host);
    }
}
