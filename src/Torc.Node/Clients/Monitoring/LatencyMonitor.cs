using System.Collections.Immutable;

namespace Torc.Node.Clients.Monitoring;

/// <summary>The events that the latency monitor records, with Redis's names where Redis has the same event.</summary>
public enum LatencyEvent
{
    /// <summary>A command, from its arrival to its reply.</summary>
    Command,

    /// <summary>Like <see cref="Command"/>, for a command that has the "fast" flag in COMMAND INFO.</summary>
    FastCommand,

    /// <summary>The removal of expired keys in one tick.</summary>
    ExpireCycle,

    /// <summary>A write of the append-only data log into the OS page cache.</summary>
    LogWrite,

    /// <summary>A sync of the log that replies waited for.</summary>
    LogSync,

    /// <summary>A sync of the log that no reply waited for.</summary>
    BackgroundSync,
}

/// <summary>The highest latency of an event within one second.</summary>
public readonly record struct LatencySample(long UnixSeconds, long Milliseconds);

/// <summary>The newest samples of an event, oldest first.</summary>
public sealed record LatencySeries(ImmutableArray<LatencySample> Samples, long MillisecondsMax)
{
    public static readonly LatencySeries Empty = new([], 0);
}

/// <summary>
/// Records the events that took at least <see cref="ThresholdMs"/>, for the LATENCY commands. Each series is immutable and
/// is replaced atomically, so any thread may add and read samples. The copying is cheap because slow events are rare.
/// </summary>
public sealed class LatencyMonitor
{
    /// <summary>The maximum number of samples per event.</summary>
    public const int SamplesMax = 160;

    private static readonly string[] Names =
        ["command", "fast-command", "expire-cycle", "aof-write", "aof-fsync-always", "aof-fsync-everysec"];
    private readonly LatencySeries[] _series = [.. Names.Select(static _ => LatencySeries.Empty)];

    /// <summary>The minimum latency that is recorded. 0 disables the monitor.</summary>
    public long ThresholdMs { get; internal set; }

    public bool IsOn => ThresholdMs > 0;

    public static string NameOf(LatencyEvent kind) => Names[(int)kind];

    /// <summary>Returns the event with the given name, or null.</summary>
    public static LatencyEvent? Find(string name) =>
        Array.IndexOf(Names, name.ToLowerInvariant()) is >= 0 and int index ? (LatencyEvent)index : null;

    public LatencySeries this[LatencyEvent kind] => Volatile.Read(ref _series[(int)kind]);

    /// <summary>The events that have samples.</summary>
    public IEnumerable<LatencyEvent> EventsWithSamples =>
        Enum.GetValues<LatencyEvent>().Where(kind => this[kind].Samples.Length > 0);

    /// <summary>Records an event's duration if it reaches the threshold.</summary>
    public void Observe(LatencyEvent kind, long micros, long wallMs)
    {
        if (!IsOn || micros < ThresholdMs * Instant.MicrosPerMs)
            return;
        var sample = new LatencySample(wallMs / 1_000, micros / Instant.MicrosPerMs);
        ref LatencySeries slot = ref _series[(int)kind];
        LatencySeries before;
        do
        {
            before = Volatile.Read(ref slot);
        }
        while (Interlocked.CompareExchange(ref slot, With(before, sample), before) != before);
    }

    /// <summary>Discards the samples of an event, and returns whether there were any.</summary>
    public bool Reset(LatencyEvent kind) => Interlocked.Exchange(ref _series[(int)kind], LatencySeries.Empty).Samples.Length > 0;

    private static LatencySeries With(LatencySeries series, LatencySample sample)
    {
        ImmutableArray<LatencySample> samples = series.Samples;
        if (samples is [.., var last] && last.UnixSeconds == sample.UnixSeconds)
            samples = samples.SetItem(
                samples.Length - 1, last with { Milliseconds = Math.Max(last.Milliseconds, sample.Milliseconds) });
        else
            samples = (samples.Length < SamplesMax ? samples : samples.RemoveAt(0)).Add(sample);
        return new LatencySeries(samples, Math.Max(series.MillisecondsMax, sample.Milliseconds));
    }
}
