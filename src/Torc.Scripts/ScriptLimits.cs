namespace Torc.Scripts;

/// <summary>
/// The resource limits of one script run. A step is one Lua instruction, or an equivalent amount of library work.
/// </summary>
public sealed record ScriptLimits
{
    /// <summary>
    /// Converts the limit on CPU time into a limit on steps, which can be enforced without a clock. This is about the
    /// rate of the fastest loops, so the measured CPU time usually reaches its limit first.
    /// </summary>
    public const int StepsPerMs = 500_000;

    /// <summary>
    /// The number of steps after which a script pauses to let other work run. The default takes about 1 ms.
    /// </summary>
    public int StepsPerSlice { get; init; } = 100_000;

    /// <summary>The maximum number of steps in a run.</summary>
    public long StepsMax { get; init; } = 5_000L * StepsPerMs;

    /// <summary>The maximum CPU time of a run. The caller measures and enforces it.</summary>
    public long CpuMsMax => StepsMax / StepsPerMs;

    /// <summary>The maximum live memory of a script.</summary>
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
