namespace Torc.Scripts;

/// <summary>What one run of a script may take.</summary>
public sealed record ScriptLimits
{
    /// <summary>
    /// Converts the limit on CPU time into a limit on steps, which also holds where no clock is read. This is about the
    /// rate of the fastest loops, so the measured CPU time usually reaches its limit first.
    /// </summary>
    public const int StepsPerMs = 500_000;

    /// <summary>Steps until the machine pauses, so that others get their turn: about 1 ms.</summary>
    public int StepsInSlice { get; init; } = 100_000;

    /// <summary>Steps of a whole run.</summary>
    public long StepsMax { get; init; } = 5_000L * StepsPerMs;

    /// <summary>The CPU time of a whole run, which the caller measures.</summary>
    public long CpuMsMax => StepsMax / StepsPerMs;

    /// <summary>Bytes that a script may hold at once.</summary>
    public long MemoryBytesMax { get; init; } = 64 << 20;

    /// <summary>The error for a run that exceeds <see cref="StepsMax"/> or <see cref="CpuMsMax"/>.</summary>
    public string StepsError =>
        $"Script took too many steps: it needs more than {CpuMsMax} ms of CPU time (script-time-max-ms). "
        + "Split the work or raise the limit.";

    /// <summary>The error for a run that exceeds <see cref="MemoryBytesMax"/>.</summary>
    public string MemoryError =>
        $"not enough memory: the script needs more than {MemoryBytesMax} bytes (script-memory-max). "
        + "Hold less data or raise the limit.";
}
