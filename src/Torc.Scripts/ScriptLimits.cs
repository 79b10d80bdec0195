namespace Torc.Scripts;

/// <summary>What one run of a script may take.</summary>
public sealed record ScriptLimits
{
    /// <summary>
    /// CPU time is estimated from steps, so that time spent waiting never counts. This is about the rate of the fastest
    /// loops, because aborting a script early does more harm than aborting it late.
    /// </summary>
    public const int StepsPerMs = 500_000;

    /// <summary>Steps until the machine pauses, so that others get their turn: about 1 ms.</summary>
    public int StepsInSlice { get; init; } = 100_000;

    /// <summary>Steps of a whole run.</summary>
    public long StepsMax { get; init; } = 5_000L * StepsPerMs;

    /// <summary>Bytes that a script may hold at once.</summary>
    public long MemoryBytesMax { get; init; } = 64 << 20;

    /// <summary>The error for a run that exceeds <see cref="StepsMax"/>.</summary>
    public string StepsError =>
        $"Script took too many steps: it needs more than {StepsMax / StepsPerMs} ms of CPU time (script-time-max-ms). "
        + "Split the work or raise the limit.";

    /// <summary>The error for a run that exceeds <see cref="MemoryBytesMax"/>.</summary>
    public string MemoryError =>
        $"not enough memory: the script needs more than {MemoryBytesMax} bytes (script-memory-max). "
        + "Hold less data or raise the limit.";
}
